package io.github.rondelproject.servlet;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Sends requests about sessions to the first agent that responds. */
final class Agents implements AutoCloseable {
    private static final Duration TOTAL_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration TRY_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration AVOID_TIME = Duration.ofSeconds(30); // after a failure of the first agent
    private static final Duration RETRY_PAUSE = Duration.ofMillis(50);
    private static final Set<Integer> UNAVAILABLE = Set.of(502, 503, 504);

    private final HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).connectTimeout(TRY_TIMEOUT).build();
    private final List<URI> agents = new ArrayList<>();
    private volatile int current; // the agent that responded last
    private volatile long failed; // when the first agent did not respond, in the time of System.nanoTime

    /** Takes addresses like host:port or https://host:port, separated by commas. */
    Agents(String addresses) {
        for (String address : addresses.split("[,\\s]+")) {
            URI uri;
            try {
                uri = URI.create((address.contains("://") ? address : "http://" + address) + "/").resolve("/v1/sessions");
            } catch (IllegalArgumentException e) {
                uri = null;
            }
            if (uri == null || uri.getHost() == null || !Set.of("http", "https").contains(uri.getScheme())) {
                throw new IllegalArgumentException("\"" + address + "\" is not the address of an agent: in rondel.addresses or"
                    + " RONDEL_HTTP_ADDR, write host:port, http://host:port or https://host:port, and commas between several");
            }
            agents.add(uri);
        }
    }

    /** An agent's response; its fields are JSON. */
    record Response(int status, Map<String, String> fields) {
        /** Reports whether the agent knows that there is no such session. */
        boolean isMissing() {
            return text("Code").equals("unknown_session");
        }

        /** Reports whether this change happened before, with other contents. */
        boolean isRepeated() {
            return text("Code").equals("idempotency_key_reused");
        }

        String text(String field) {
            return fields.containsKey(field) ? (String) Json.read(fields.get(field)) : "";
        }
    }

    /**
     * Sends a request. All attempts have the same key, so a change happens once.
     *
     * @throws UncheckedIOException if no agent responds, or the agent refuses the request
     */
    Response send(String method, String path, String body, String key) {
        long start = System.nanoTime();
        if (current != 0 && start - failed > AVOID_TIME.toNanos()) {
            current = 0; // it is the one on this machine
        }
        for (int attempt = 1;; attempt++) {
            int agent = current;
            URI uri = agents.get(agent);
            String problem;
            try {
                HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(uri + path)).timeout(TRY_TIMEOUT)
                    .method(method, HttpRequest.BodyPublishers.ofString(body == null ? "" : body));
                if (key != null) {
                    request.header("Idempotency-Key", key);
                }
                HttpResponse<String> response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
                if (!UNAVAILABLE.contains(response.statusCode())) {
                    return read(response);
                }
                problem = "status " + response.statusCode() + ", " + response.body();
            } catch (IOException e) {
                problem = e.toString();
            } catch (InterruptedException e) {
                throw interrupted();
            }
            if (System.nanoTime() - start > TOTAL_TIMEOUT.toNanos()) {
                throw new UncheckedIOException(new IOException("no agent responded within " + TOTAL_TIMEOUT.toSeconds()
                    + " s, so the session is not known; the last one was " + uri.getAuthority() + ": " + problem
                    + "; see whether it runs, and whether rondel.addresses or RONDEL_HTTP_ADDR names it"));
            }
            current = (agent + 1) % agents.size();
            if (agent == 0) {
                failed = System.nanoTime();
            }
            if (attempt % agents.size() == 0) {
                try {
                    Thread.sleep(RETRY_PAUSE.toMillis());
                } catch (InterruptedException e) {
                    throw interrupted();
                }
            }
        }
    }

    private static Response read(HttpResponse<String> http) {
        Response response;
        try {
            response = new Response(http.statusCode(), Json.fields(http.body()));
        } catch (IllegalArgumentException e) {
            throw new UncheckedIOException(new IOException(http.uri().getAuthority()
                + " is not the HTTP API of an agent: it responded with status " + http.statusCode(), e));
        }
        boolean patch = http.request().method().equals("PATCH");
        if (response.status < 300 || response.isMissing() || patch && response.isRepeated()) {
            return response;
        }
        throw new UncheckedIOException(new IOException("the agent refused a request about the session: " + response.text("Error")));
    }

    private static UncheckedIOException interrupted() {
        Thread.currentThread().interrupt();
        return new UncheckedIOException(new InterruptedIOException("interrupted while waiting for the agent"));
    }

    /** Ends the client's threads. Before Java 21 they end by themselves when the client is no longer used. */
    @Override
    public void close() {
        if ((Object) http instanceof AutoCloseable closeable) {
            try {
                closeable.close();
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        }
    }
}
