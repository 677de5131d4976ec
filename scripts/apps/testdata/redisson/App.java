import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.redisson.Redisson;
import org.redisson.api.RAtomicLong;
import org.redisson.api.RLock;
import org.redisson.api.RRateLimiter;
import org.redisson.api.RateType;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Redisson's lock and rate limiter. */
public final class App {
    private static RedissonClient redis;

    private App() {}

    /** Serves until the process is killed. */
    public static void main(String[] args) throws IOException {
        Config config = new Config();
        config.useSingleServer().setAddress("redis://" + System.getenv("REDIS")).setTimeout(15000);
        redis = Redisson.create(config);
        InetSocketAddress address = new InetSocketAddress(System.getenv("HOST"), Integer.parseInt(System.getenv("PORT")));
        HttpServer server = HttpServer.create(address, 0);
        server.createContext("/", App::serve);
        server.start();
    }

    private static void serve(HttpExchange x) throws IOException {
        String path = x.getRequestURI().getPath();
        String cookies = String.valueOf(x.getRequestHeaders().getFirst("Cookie"));
        String name = redis.<String>getBucket(cookies.replaceAll(".*(app=[^;]*).*", "$1")).get();
        if (path.equals("/login")) {
            String cookie = "app=" + UUID.randomUUID();
            name = new String(x.getRequestBody().readAllBytes(), StandardCharsets.UTF_8).substring("name=".length());
            redis.getBucket(cookie).set(name);
            x.getResponseHeaders().set("Set-Cookie", cookie);
            respond(x, 200, name);
        } else if (name == null) {
            respond(x, 401, "log in");
        } else if (path.equals("/limited")) {
            RRateLimiter limiter = redis.getRateLimiter("limit:" + name);
            limiter.trySetRate(RateType.OVERALL, 10, Duration.ofHours(1));
            respond(x, limiter.tryAcquire() ? 200 : 429, name);
        } else {
            Stream.generate(() -> CompletableFuture.runAsync(App::count, task -> new Thread(task).start()))
                    .limit(4).toList().forEach(CompletableFuture::join);
            respond(x, 200, String.valueOf(redis.getAtomicLong("count").get()));
        }
    }

    /** Loses counts unless the lock has one holder. */
    private static void count() {
        RLock lock = redis.getLock("lock");
        RAtomicLong count = redis.getAtomicLong("count");
        lock.lock();
        try {
            count.set(count.get() + 1);
        } finally {
            lock.unlock();
        }
    }

    private static void respond(HttpExchange x, int status, String text) throws IOException {
        byte[] body = text.getBytes(StandardCharsets.UTF_8);
        x.sendResponseHeaders(status, body.length);
        x.getResponseBody().write(body);
        x.close();
    }
}
