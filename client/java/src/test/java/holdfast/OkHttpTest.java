package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import okhttp3.Cache;
import okhttp3.ConnectionPool;
import okhttp3.Cookie;
import okhttp3.CookieJar;
import okhttp3.HttpUrl;
import okhttp3.MediaType;
import okhttp3.OkHttpClient;
import okhttp3.Request;
import okhttp3.RequestBody;
import okhttp3.Response;
import okhttp3.internal.http2.ConnectionShutdownException;
import okhttp3.internal.http2.ErrorCode;
import okhttp3.internal.http2.StreamResetException;
import okio.BufferedSink;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The parts of the transport that are specific to OkHttp. tests/sdk/calls_test.py covers the policy. */
class OkHttpTest extends ServerTestBase {
    private static final RequestBody EMPTY = RequestBody.create(new byte[0]);

    @FunctionalInterface
    private interface Responder {
        void respond(String head, Socket socket) throws IOException;
    }

    private final String service = name + "pay_v2";
    private final String url = "http://" + service + ".service.holdfast/";
    private final List<RawServer> servers = new ArrayList<>();
    private final List<String> received = new CopyOnWriteArrayList<>();

    @AfterEach
    void stopServers() throws IOException {
        for (RawServer each : servers) {
            each.close();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {408, 503})
    void aRequestWithAResponseIsNotRepeated(int status) throws Exception {
        serve(service, "a", (head, socket) -> reply(socket, status, "Retry-After: 0\r\n", "busy"));
        Request request = new Request.Builder().url(url).post(EMPTY).build();
        try (Response response = http().newCall(request).execute()) {
            assertEquals(status, response.code());
            assertEquals(status, response.networkResponse().code());
            assertEquals(url + " busy", response.request().url() + " " + response.body().string());
        }
        assertEquals(1, received.size());
    }

    @Test
    void redirectsAndCookiesUseTheOriginalUrl() throws Exception {
        serve(name + "other", "b", (head, socket) -> reply(socket, 200, "", "done"));
        String other = "http://" + name + "other.service.holdfast/last";
        serve(service, "a", (head, socket) -> reply(socket, 302,
                "Set-Cookie: k=v\r\nLocation: " + (head.startsWith("POST") ? "/next" : other) + "\r\n", ""));
        Request request = new Request.Builder().url(url).header("Authorization", "secret")
                .post(EMPTY).build();
        try (Response response = install(new OkHttpClient.Builder().cookieJar(new Jar())).newCall(request)
                .execute()) {
            assertEquals(other + " done", response.request().url() + " " + response.body().string());
        }
        List.of("GET /next ", "Cookie: k=v", "secret").forEach(part -> assertContains(received.get(1), part));
        assertContains(received.get(2), "Host: " + name + "other.service.holdfast\r\n");
        assertTrue(!received.get(2).contains("secret") && !received.get(2).contains("k=v"), received.get(2));
        try (Response response = install(new OkHttpClient.Builder().followRedirects(false)).newCall(request)
                .execute()) {
            assertEquals("302 /next", response.code() + " " + response.header("Location"));
        }
    }

    @Test
    void onlyOtherHostsUseTheProxy() throws Exception {
        RawServer proxy = listen((head, socket) -> reply(socket, 200, "", "proxy"));
        serve(service, "a", (head, socket) -> reply(socket, 200, "", "instance"));
        OkHttpClient http = install(new OkHttpClient.Builder()
                .proxy(new Proxy(Proxy.Type.HTTP, proxy.address())));
        assertEquals("instance", get(http, "http://" + service + ".Service.HOLDFAST./"));
        assertEquals("proxy", get(http, "http://other.test/"));
    }

    @Test
    void instancesWithTheSamePortHaveTheirOwnConnections() throws Exception {
        RawServer shared = listen((head, socket) -> reply(socket, 200, "", "" + socket.getPort()));
        for (String host : List.of("pay_1", "pay_2")) {
            client.register(service, Instance.of(host, host, shared.address().getPort()));
        }
        OkHttpClient http = install(new OkHttpClient.Builder()
                .dns(host -> List.of(InetAddress.getByName("127.0.0.1"))));
        assertEquals(2, responses(http).size());
    }

    @Test
    void aRetryKeepsTheDeadlineOfTheCall() throws Exception {
        serve(service, "a", (head, socket) -> {
            if (head.startsWith("GET /warm")) {
                reply(socket, 200, "", "");
            } else if (received.size() == 2) {
                socket.close();
            }
        });
        OkHttpClient http = install(new OkHttpClient.Builder().readTimeout(Duration.ZERO));
        get(http, url + "warm");
        assertThrows(InterruptedIOException.class,
                () -> get(http.newBuilder().callTimeout(Duration.ofSeconds(2)).build(), url));
        assertEquals(3, received.size());
    }

    @Test
    void anUnreadableRequestBodyExcludesNoInstance() throws Exception {
        for (String id : List.of("a", "b")) {
            serve(service, id, (head, socket) -> reply(socket, 200, "", id));
        }
        OkHttpClient http = http();
        Request request = new Request.Builder().url(url).post(new RequestBody() {
            @Override
            public MediaType contentType() {
                return null;
            }

            @Override
            public void writeTo(BufferedSink sink) throws IOException {
                throw new IOException("no such file");
            }
        }).build();
        for (int i = 0; i < 12; i++) {
            assertEquals("no such file", assertThrows(IOException.class, http.newCall(request)::execute)
                    .getMessage());
        }
        assertEquals(Set.of("a", "b"), responses(http));
    }

    @Test
    void brokenResponseBodiesExcludeAnInstance() throws Exception {
        serve(service, "a", (head, socket) -> reply(socket, 200, "", "a"));
        serve(service, "b", (head, socket) -> {
            RawServer.write(socket, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nb");
            socket.close();
        });
        OkHttpClient http = http();
        for (int failures = 0; failures < 3;) {
            try {
                get(http, url);
            } catch (IOException e) {
                failures++;
            }
        }
        assertEquals(Set.of("a"), responses(http));
    }

    @ParameterizedTest
    @ValueSource(strings = {"response", "cancellation", "error", "exception"})
    void anInstanceIsBusyFromConnectingUntilTheAttemptEnds(String end) throws Exception {
        serve(service, "a", (head, socket) -> reply(socket, 200, "", "a"));
        RawServer slow = listen((head, socket) -> reply(socket, 200, "", "b"));
        client.register(service, Instance.of("b", "slow", slow.address().getPort()));
        var isConnecting = new CompletableFuture<Void>();
        var mayConnect = new CompletableFuture<Void>();
        OkHttpClient http = install(new OkHttpClient.Builder().dns(host -> {
            if (host.equals("slow") && isConnecting.complete(null)) {
                mayConnect.join();
            }
            return List.of(slow.address().getAddress());
        }).addNetworkInterceptor(chain -> {
            if (chain.request().url().encodedPath().equals("/error") && isConnecting.isDone()) {
                throw new IOException("broken");
            } else if (chain.request().url().encodedPath().equals("/exception") && isConnecting.isDone()) {
                throw new IllegalStateException("a bug in an interceptor");
            }
            return chain.proceed(chain.request());
        }));
        okhttp3.Call call;
        FutureTask<Response> result;
        do {
            call = http.newCall(new Request.Builder().url(url + end).post(EMPTY).build());
            var started = new FutureTask<>(call::execute);
            result = started;
            new Thread(started).start();
            eventually("the call ends or hangs", () -> started.isDone() || isConnecting.isDone());
            if (!isConnecting.isDone()) {
                await(started).close();
            }
        } while (!isConnecting.isDone());
        assertEquals(Set.of("a"), responses(http));

        if (end.equals("cancellation")) {
            call.cancel();
        }
        mayConnect.complete(null);
        if (end.equals("response")) {
            try (Response unread = await(result)) {
                assertEquals(200, unread.code());
                assertEquals(Set.of("a"), responses(http));
            }
        } else {
            assertFails(Exception.class, result);
        }
        assertEquals(Set.of("a", "b"), responses(http));
    }

    @ParameterizedTest
    @CsvSource({"HEAD, 200, 9", "GET, 204, 0", "GET, 304, 9", "GET, 200, 0"})
    void aResponseWithoutABodyNeedsNoClose(String method, int status, int length) throws Exception {
        serve(service, "a", (head, socket) -> reply(socket, 200, "", "a"));
        serve(service, "b", (head, socket) -> {
            if (head.contains(" /empty ")) {
                RawServer.write(socket, "HTTP/1.1 " + status + " b\r\nConnection: close\r\nContent-Length: "
                        + length + "\r\n\r\n");
            } else {
                reply(socket, 200, "", "b");
            }
        });
        OkHttpClient http = http();
        Request request = new Request.Builder().url(url + "empty").method(method, null).build();
        Response response = http.newCall(request).execute();
        while (!response.message().equals("b")) {
            response.close();
            response = http.newCall(request).execute();
        }
        assertEquals(Set.of("a", "b"), responses(http));
        response.close();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void timeoutsInResponseBodiesExcludeAnInstance(boolean limitsWholeCall) throws Exception {
        serve(service, "a", (head, socket) -> reply(socket, 200, "", "a"));
        serve(service, "b",
                (head, socket) -> RawServer.write(socket, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nb"));
        OkHttpClient http = http();
        Duration limit = Duration.ofMillis(500);
        OkHttpClient impatient = (limitsWholeCall ? http.newBuilder().callTimeout(limit)
                : http.newBuilder().readTimeout(limit)).build();
        eventually("the instance has hung three times", () -> {
            try {
                get(impatient, url);
            } catch (IOException e) {
                // Each call to the hung instance has its own connection.
            }
            return servers.get(1).connections().size() >= 3;
        });
        assertEquals(Set.of("a"), responses(http));
    }

    /**
     * The near instance has failed twice. A failure excludes it, a success resets its count, and without an
     * outcome only the next failure excludes it.
     */
    @ParameterizedTest
    @CsvSource({"hung, text/plain, cancel, failure", "hung, text/event-stream; charset=utf-8, cancel, none",
        "hung, text/event-stream, deadline, failure", "hung, text/event-stream, readTimeout, failure",
        "flowing, text/plain, cancel, none", "flowing, text/plain, deadline, none",
        "hung, text/plain, cancelBeforeRead, none", "hung, text/plain, close, success"})
    void theOutcomeOfABodyThatTheCallerEnds(String body, String type, String end, String outcome)
            throws Exception {
        RawServer near = listen((head, socket) -> {
            if (!head.startsWith("GET /body ")) {
                reply(socket, head.startsWith("GET /fail ") ? 500 : 200, "", "near");
                return;
            }
            RawServer.write(socket, "HTTP/1.1 200 OK\r\nContent-Type: " + type + "\r\n\r\n");
            while (body.equals("flowing")) {
                RawServer.write(socket, "data");
                LockSupport.parkNanos(150_000_000);
            }
        });
        client.register(service, Instance.of("near", "127.0.0.1", near.address().getPort()).withZone("near"));
        serve(service, "far", (head, socket) -> reply(socket, 200, "", "far"));
        OkHttpClient http = installNear(new OkHttpClient.Builder());
        assertEquals("near near", get(http, url + "fail") + " " + get(http, url + "fail"));

        endBody(http, end);
        assertEquals(outcome.equals("failure") ? "far" : "near", get(http, url + "fail"));
        assertEquals(outcome.equals("success") ? "near" : "far", get(http, url));
    }

    private void endBody(OkHttpClient http, String end) throws IOException {
        Duration limit = Duration.ofSeconds(1);
        okhttp3.Call call = http.newBuilder().callTimeout(end.equals("deadline") ? limit : Duration.ZERO)
                .readTimeout(end.equals("readTimeout") ? limit : LIMIT).build()
                .newCall(new Request.Builder().url(url + "body").build());
        try (Response response = call.execute()) {
            if (end.equals("cancel")) {
                CompletableFuture.delayedExecutor(limit.toMillis(), TimeUnit.MILLISECONDS)
                        .execute(call::cancel);
            } else if (end.equals("cancelBeforeRead")) {
                call.cancel();
            }
            if (!end.equals("close")) {
                assertThrows(IOException.class, response.body()::string);
            }
        }
    }

    @Test
    void errorsNameTheirCause() throws Exception {
        assertContains(assertThrows(UnknownHostException.class, () -> get(http(), url)).getMessage(),
                service + " has no available instance");
        RawServer closed = serve(service, "a", (head, socket) -> socket.close());
        closed.close();
        assertContains(assertThrows(ConnectException.class, () -> get(http(), url)).getMessage(),
                "127.0.0.1 port " + closed.address().getPort());
        assertInvalid("already has a Holdfast transport", () -> install(http().newBuilder()));
    }

    @Test
    void closedIdleConnectionsAreNotFailuresOfTheInstance() throws Exception {
        RawServer local = serveNearAndFar();
        OkHttpClient http = installNear(new OkHttpClient.Builder()
                .connectionPool(new ConnectionPool(20, 1, TimeUnit.MINUTES)));
        List<Response> open = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            open.add(http.newCall(new Request.Builder().url(url).build()).execute());
        }
        for (Response response : open) {
            assertEquals("near", response.body().string());
        }
        for (Socket socket : local.connections()) {
            socket.close();
        }
        assertEquals(Set.of("near"), responses(http));
    }

    @Test
    void aPostIsNotRepeatedWhenAReusedConnectionBreaks() throws Exception {
        serve(service, "a", (head, socket) -> {
            if (head.startsWith("POST")) {
                socket.close();
            } else {
                reply(socket, 200, "", "");
            }
        });
        OkHttpClient http = http();
        get(http, url);
        assertThrows(IOException.class, () -> post(http));
        assertEquals(2, received.size());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anUnprocessedPostIsRepeatedWithinALimit(boolean isShutdown) throws Exception {
        serveNearAndFar();
        IOException error = isShutdown ? new ConnectionShutdownException()
                : new StreamResetException(ErrorCode.REFUSED_STREAM);
        var refusals = new AtomicInteger(5);
        OkHttpClient http = installNear(new OkHttpClient.Builder().addNetworkInterceptor(chain -> {
            if (refusals.getAndDecrement() > 0) {
                throw error;
            }
            return chain.proceed(chain.request());
        }));
        assertEquals("near near", post(http) + " " + post(http));
        refusals.set(20);
        assertEquals(error, assertThrows(IOException.class, () -> post(http)));
        assertEquals(2, received.size());
    }

    @Test
    void aCertificateMatchesAnAbbreviatedIpv6Address(@TempDir Path directory) throws Exception {
        Programs.run(directory, Path.of(System.getProperty("java.home"), "bin", "keytool").toString(),
                "-genkeypair", "-keyalg", "EC", "-dname", "O=test", "-ext", "san=ip:::1",
                "-keystore", "keys.p12", "-storepass", "secret");
        var store = KeyStore.getInstance(directory.resolve("keys.p12").toFile(), "secret".toCharArray());
        var keys = KeyManagerFactory.getInstance("PKIX");
        keys.init(store, "secret".toCharArray());
        var trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(store);
        var context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
        var instance = new RawServer(socket -> {
            Socket secured = context.getSocketFactory().createSocket(socket, null, true);
            RawServer.readThrough(secured, "\r\n\r\n");
            reply(secured, 200, "", "verified");
        });
        servers.add(instance);
        client.register(name + "six", Instance.of("a", "::1", instance.address().getPort()));
        OkHttpClient http = install(new OkHttpClient.Builder()
                .dns(host -> List.of(instance.address().getAddress())) // The test does not need IPv6.
                .sslSocketFactory(context.getSocketFactory(),
                        (X509TrustManager) trust.getTrustManagers()[0]));
        assertEquals("verified", get(http, "https://" + name + "six.service.holdfast/"));
    }

    @Test
    void onlyOtherHostsUseTheCache(@TempDir Path directory) throws Exception {
        RawServer instance = serve(service, "a",
                (head, socket) -> reply(socket, 200, "Cache-Control: max-age=600\r\n", "" + received.size()));
        try (var cache = new Cache(directory.toFile(), 1 << 20)) {
            OkHttpClient http = install(new OkHttpClient.Builder().cache(cache));
            assertEquals("1 2", get(http, url) + " " + get(http, url));
            assertTrue(!received.get(0).contains("Cache-Control"), received.get(0));
            String direct = "http://127.0.0.1:" + instance.address().getPort();
            assertEquals("3 3", get(http, direct) + " " + get(http, direct));
            http.newCall(new Request.Builder().url(url).header("Cache-Control", "max-age=7").build())
                    .execute().close();
            assertContains(received.get(3), "Cache-Control: max-age=7\r\n");
        }
    }

    @Test
    void aServiceWithCapitalLettersMustBeNamed() throws Exception {
        String exact = name + "Pay";
        String target = "http://" + exact + ".service.holdfast/";
        serve(exact, "a", (head, socket) -> reply(socket, 200, "", "a"));
        assertContains(assertThrows(UnknownHostException.class, () -> get(http(), target)).getMessage(),
                "OkHttpTransport.serviceNames");
        OkHttpTransport transport = OkHttpTransport.of(client).serviceNames(exact);
        assertEquals("a", get(transport.install(new OkHttpClient.Builder()).build(), target));
        assertInvalid("the same host name", () -> transport.serviceNames(name + "PAY"));
    }

    /** Returns the near instance. */
    private RawServer serveNearAndFar() throws Exception {
        for (String zone : List.of("near", "far")) {
            RawServer instance = listen((head, socket) -> reply(socket, 200, "", zone));
            int port = instance.address().getPort();
            client.register(service, Instance.of(zone, "127.0.0.1", port).withZone(zone));
        }
        return servers.get(0);
    }

    private OkHttpClient installNear(OkHttpClient.Builder builder) {
        return OkHttpTransport.of(client).resolverOptions(any -> ResolverOptions.defaults().near("near"))
                .install(builder).build();
    }

    private String post(OkHttpClient http) throws IOException {
        try (Response response = http.newCall(new Request.Builder().url(url).post(EMPTY).build()).execute()) {
            return response.body().string();
        }
    }

    private OkHttpClient http() {
        return install(new OkHttpClient.Builder());
    }

    private OkHttpClient install(OkHttpClient.Builder builder) {
        return OkHttpTransport.of(client).install(builder).build();
    }

    private Set<String> responses(OkHttpClient http) throws IOException {
        Set<String> bodies = new HashSet<>();
        for (int i = 0; i < 8; i++) {
            bodies.add(get(http, url));
        }
        return bodies;
    }

    private static String get(OkHttpClient http, String target) throws IOException {
        try (Response response = http.newCall(new Request.Builder().url(target).build()).execute()) {
            return response.body().string();
        }
    }

    private RawServer serve(String serviceName, String id, Responder responder) throws Exception {
        RawServer instance = listen(responder);
        client.register(serviceName, Instance.of(id, "127.0.0.1", instance.address().getPort()));
        return instance;
    }

    private RawServer listen(Responder responder) throws IOException {
        var listener = new RawServer(socket -> {
            while (true) {
                String head = RawServer.readThrough(socket, "\r\n\r\n");
                received.add(head);
                responder.respond(head, socket);
            }
        });
        servers.add(listener);
        return listener;
    }

    private static void reply(Socket socket, int status, String headers, String body) throws IOException {
        RawServer.write(socket, "HTTP/1.1 " + status + " Status\r\n" + headers + "Content-Length: "
                + body.length() + "\r\n\r\n" + body);
    }

    private static final class Jar implements CookieJar {
        private List<Cookie> saved = List.of();

        @Override
        public void saveFromResponse(HttpUrl origin, List<Cookie> cookies) {
            saved = cookies;
        }

        @Override
        public List<Cookie> loadForRequest(HttpUrl target) {
            return saved.stream().filter(cookie -> cookie.matches(target)).toList();
        }
    }
}
