package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.URI;
import java.net.URL;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;

/** An HTTP server on loopback whose responses a test controls. */
final class FakeMember implements AutoCloseable {
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final AtomicInteger requests = new AtomicInteger();
    private final HttpServer http;

    FakeMember(HttpHandler handler) throws IOException {
        http = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 256);
        http.setExecutor(threads);
        http.createContext("/", exchange -> {
            requests.incrementAndGet();
            handler.handle(exchange);
        });
        http.start();
    }

    static void respond(HttpExchange exchange, int status, String body) throws IOException {
        try (exchange) {
            exchange.getRequestBody().readAllBytes();
            exchange.sendResponseHeaders(status, 0);
            exchange.getResponseBody().write(body.getBytes(UTF_8));
        }
    }

    /** Forwards the path and the body of a request that succeeds, but not its headers. */
    static void forward(HttpExchange exchange, String endpoint) throws IOException {
        String path = exchange.getRequestURI().getPath();
        byte[] body = post(endpoint, path, exchange.getRequestBody().readAllBytes());
        respond(exchange, 200, new String(body, UTF_8));
    }

    static byte[] post(String endpoint, String path, byte[] body) throws IOException {
        URL url = URI.create("http://" + endpoint + path).toURL();
        var connection = (HttpURLConnection) url.openConnection(Proxy.NO_PROXY);
        try {
            connection.setRequestProperty("Content-Type", "application/json");
            connection.setDoOutput(true);
            connection.getOutputStream().write(body);
            return connection.getInputStream().readAllBytes();
        } finally {
            connection.disconnect();
        }
    }

    InetSocketAddress address() {
        return http.getAddress();
    }

    String endpoint() {
        return "127.0.0.1:" + address().getPort();
    }

    int requests() {
        return requests.get();
    }

    @Override
    public void close() {
        http.stop(0);
        threads.shutdownNow();
    }
}
