package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** A fake member that passes each lock request and each stream to the test, and accepts all other calls. */
final class ScriptedMember implements AutoCloseable {
    record Request(Json body, HttpExchange exchange) {
        void respond(int status, Json response) throws IOException {
            FakeMember.respond(exchange, status, new String(response.encode(), UTF_8));
        }

        void reject(int status, String code) throws IOException {
            respond(status, Json.object().put("error", Json.object().put("code", code)));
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
    private final AtomicLong leases = new AtomicLong();
    private final FakeMember http;

    ScriptedMember() throws IOException {
        http = new FakeMember(exchange -> {
            String method = exchange.getRequestURI().getPath().substring("/v1/".length());
            var request = read(exchange);
            if (request.body().has("acquire") || request.body().has("watches")) {
                queue(method).add(request);
            } else {
                request.respond(200, request.body().put("lease", leases.incrementAndGet()));
            }
        });
    }

    static Request read(HttpExchange exchange) throws IOException {
        return new Request(Json.parse(exchange.getRequestBody().readAllBytes()), exchange);
    }

    HoldfastClient client() {
        return ServerTestBase.builder(http.endpoint()).build();
    }

    Request next(String method) throws InterruptedException {
        Request request = queue(method).poll(ServerTestBase.LIMIT.toSeconds(), TimeUnit.SECONDS);
        return Objects.requireNonNull(request, "the client did not call " + method);
    }

    private BlockingQueue<Request> queue(String method) {
        return requests.computeIfAbsent(method, unused -> new LinkedBlockingQueue<>());
    }

    @Override
    public void close() {
        http.close();
    }
}
