import com.sun.net.httpserver.*;
import java.io.IOException;
import java.net.*;
import java.net.http.*;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Executors;
import java.util.regex.*;

/** The demo's shop: java -cp . Shop.java HOST:PORT NAME MEMBER URL... */
public final class Shop {
    private static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private static final Pattern CHANGE = Pattern.compile("/(add|remove)\\?item=(\\w+)");

    record Response(int status, String json) {}

    /** Sends a request to the first agent that can process it. With its key, a repeated change counts once. */
    static Response session(List<String> agents, Headers request, String method, String path) throws InterruptedException {
        String key = Objects.requireNonNullElse(request.getFirst("Idempotency-Key"), request.getFirst("Rondel-Request-Id"));
        for (String agent : agents) {
            URI uri = URI.create(agent + "/v1/sessions/" + request.getFirst("Rondel-Session") + path);
            try {
                HttpResponse<String> response = HTTP.send(
                    HttpRequest.newBuilder(uri).timeout(Duration.ofMillis(2500)).header("Idempotency-Key", key)
                        .method(method, HttpRequest.BodyPublishers.noBody()).build(),
                    HttpResponse.BodyHandlers.ofString());
                int status = response.statusCode();
                if (status < 300) {
                    return new Response(200, response.body());
                }
                if (status == 404 && !method.equals("POST")) {
                    return new Response(200, "{\"ID\":\"\"}"); // the cart is empty
                }
                if (status != 503 && status != 504) {
                    return new Response(502, response.body());
                }
            } catch (IOException e) {
                // This agent is down.
            }
        }
        return new Response(503, "{\"Error\":\"no agent can process the request now\"}");
    }

    static Response handle(List<String> agents, HttpExchange exchange) throws InterruptedException {
        Headers request = exchange.getRequestHeaders();
        String url = exchange.getRequestURI().toString();
        if (!request.containsKey("Rondel-Session")) {
            return new Response(400, "{\"Error\":\"this request did not come through a Rondel proxy\"}");
        }
        if (url.equals("/cart.json")) {
            return session(agents, request, "GET", "");
        }
        Matcher change = CHANGE.matcher(url);
        if (!exchange.getRequestMethod().equals("POST") || !change.matches()) {
            return new Response(404, "{\"Error\":\"the request names no product, as in /add?item=tea\"}");
        }
        String attribute = "/attributes/" + change.group(2);
        return change.group(1).equals("add")
            ? session(agents, request, "POST", attribute + "/incr")
            : session(agents, request, "DELETE", attribute);
    }

    static void send(HttpExchange exchange, int status, String type, byte[] body) throws IOException {
        exchange.getResponseHeaders().set("Content-Type", type);
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    public static void main(String[] args) throws IOException {
        URI listen = URI.create("http://" + args[0]);
        List<String> agents = List.of(args).subList(3, args.length);
        byte[] page = ClassLoader.getSystemResourceAsStream("page.html").readAllBytes();
        HttpServer server = HttpServer.create(new InetSocketAddress(listen.getHost(), listen.getPort()), 128);
        server.setExecutor(Executors.newCachedThreadPool());
        server.createContext("/", exchange -> {
            String path = exchange.getRequestURI().getPath();
            if (path.equals("/") || path.equals("/health")) {
                send(exchange, 200, "text/html; charset=utf-8", page);
                return;
            }
            try {
                Response response = handle(agents, exchange);
                String id = Objects.requireNonNullElse(exchange.getRequestHeaders().getFirst("Rondel-Session"), "");
                String json = response.json().replaceFirst("\"ID\": *\"[^\"]*\"", String.format(
                    "\"ID\":\"%s\",\"Instance\":\"%s\",\"Member\":\"%s\",\"PID\":%d",
                    id, args[1], args[2], ProcessHandle.current().pid()));
                send(exchange, response.status(), "application/json", json.getBytes(StandardCharsets.UTF_8));
            } catch (InterruptedException e) {
                throw new IOException(e);
            }
        });
        server.start();
    }
}
