package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A fake member that passes every request to the test. The test responds to lock requests, to streams and to
 * the methods that it intercepts. The member rejects the other probes, and accepts all other calls.
 */
final class ScriptedMember implements AutoCloseable {
    /** The token with which the member accepts a downgrade. */
    static final long SHARED_TOKEN = 8;

    /** The name under which the member passes on renewals without leases. */
    static final String PROBE = "probe";

    record Request(Json body, HttpExchange exchange) {
        void respond(int status, Json response) throws IOException {
            FakeMember.respond(exchange, status, new String(response.encode(), UTF_8));
        }

        void reject(int status, String code) throws IOException {
            respond(status, Json.object().put("error", Json.object().put("code", code)));
        }

        /** Responds to a lock request at revision 10, and returns the claim. A token of 0 queues it. */
        Json grant(long token) throws IOException {
            respond(200, Json.object().put("token", token).put("revision", 10));
            return body.get("acquire");
        }

        /** The long heartbeat interval keeps the client from leaving a silent stream. */
        Request start() throws IOException {
            exchange.sendResponseHeaders(200, 0);
            emit("started", Json.object().put("heartbeatMs", 60_000));
            for (Json watch : body.list("watches")) {
                emit("watching", Json.object().put("id", watch.get("id")).put("startRevision", 1));
            }
            return this;
        }

        void emit(String event, Json data) throws IOException {
            String text = "event: " + event + "\ndata: " + new String(data.encode(), UTF_8) + "\n\n";
            exchange.getResponseBody().write(text.getBytes(UTF_8));
            exchange.getResponseBody().flush();
        }
    }

    private final Map<String, BlockingQueue<Request>> requests = new ConcurrentHashMap<>();
    private final Set<String> intercepted = ConcurrentHashMap.newKeySet();
    private final AtomicLong leases = new AtomicLong();
    private final FakeMember http;
    private volatile Json verdict = Json.object();

    ScriptedMember() throws IOException {
        http = new FakeMember(exchange -> {
            String path = exchange.getRequestURI().getPath().substring("/v1/".length());
            var request = read(exchange);
            Json body = request.body();
            String method = path.equals("leases/keepAlive") && body.list("leases").isEmpty() ? PROBE : path;
            if (method.equals(PROBE) && !intercepted.contains(PROBE)) {
                request.reject(503, "unavailable");
            } else if (!body.has("acquire") && !body.has("watches") && !intercepted.contains(method)) {
                accept(request);
            }
            queue(method).add(request);
        });
    }

    void intercept(String method) {
        intercepted.add(method);
    }

    void resume(String method) {
        intercepted.remove(method);
    }

    /** Sets the verdict on every claim in later renewals. */
    void judge(String status, long token) {
        verdict = Json.object().put("status", status).put("token", token);
    }

    /** Responds with success. A renewal reports the sequence number 1 for each lease. */
    void accept(Request request) throws IOException {
        Json body = request.body();
        Json response = Json.object();
        if (body.has("leases")) {
            int count = body.list("leases").size();
            List<Json> verdicts = body.list("claims").stream()
                    .map(claim -> claim.has("attempt") ? verdict : Json.object()).toList();
            boolean isLost = verdicts.stream().anyMatch(one -> one.text("status").equals("lost"));
            response.put("ttlMs", Collections.nCopies(count, isLost ? 0 : 1)).put("claims", verdicts)
                    .put("sequences", Collections.nCopies(count, 1));
        } else if (body.has("ttlMs")) {
            response.put("lease", leases.incrementAndGet()).put("ttlMs", body.get("ttlMs"))
                    .put("featureLevel", 14);
        } else if (body.has("token")) {
            response.put("token", SHARED_TOKEN);
        }
        request.respond(200, response);
    }

    static Request read(HttpExchange exchange) throws IOException {
        return new Request(Json.parse(exchange.getRequestBody().readAllBytes()), exchange);
    }

    String endpoint() {
        return http.endpoint();
    }

    ClientBuilder builder() {
        return ServerTestBase.builder(endpoint());
    }

    HoldfastClient client() {
        return builder().build();
    }

    Request next(String method) throws InterruptedException {
        Request request = queue(method).poll(ServerTestBase.LIMIT.toSeconds(), TimeUnit.SECONDS);
        return Objects.requireNonNull(request, "the client did not call " + method);
    }

    boolean hasPending(String method) {
        return !queue(method).isEmpty();
    }

    private BlockingQueue<Request> queue(String method) {
        return requests.computeIfAbsent(method, unused -> new LinkedBlockingQueue<>());
    }

    @Override
    public void close() {
        http.close();
    }
}
