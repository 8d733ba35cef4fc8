package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.ProxySelector;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Requests go only to the configured members, and secrets appear in no message. */
class PrivacyTest extends ServerTestBase {
    private static final String SECRET = "hunter2";

    @Test
    void aProxyIsUsedOnlyOnRequest() throws Exception {
        ProxySelector original = ProxySelector.getDefault();
        try (var proxy = new FakeMember(exchange -> FakeMember.forward(exchange, server.endpoint()))) {
            ProxySelector.setDefault(ProxySelector.of(proxy.address()));
            try (var direct = server.client()) {
                direct.put(name, "v");
                assertEquals(0, proxy.requests());
            }
            try (var proxied = builder(server.endpoint()).proxy(ProxySelector.getDefault()).build()) {
                assertEquals("v", proxied.get(name).orElseThrow().text());
                assertNotEquals(0, proxy.requests());
            }
        } finally {
            ProxySelector.setDefault(original);
        }
    }

    @Test
    void aRedirectDoesNotReceiveTheToken() throws Exception {
        var redirects = new AtomicInteger();
        try (var target = new FakeMember(exchange -> FakeMember.forward(exchange, server.endpoint()));
                var member = new FakeMember(exchange -> {
                    exchange.getResponseHeaders().set("Location", "http://" + target.endpoint() + "/");
                    FakeMember.respond(exchange, redirects.getAndIncrement() < 2 ? 307 : 200, "{}");
                });
                var redirected = builder(member.endpoint()).token(SECRET).build()) {
            redirected.get(name);
            assertEquals(0, target.requests());
        }
    }

    @Test
    void secretFilesCanHaveAByteOrderMarkAndCrLf(@TempDir Path directory) throws Exception {
        Path file = Files.writeString(directory.resolve("secret"), "\uFEFF" + SECRET + "\r\n");
        List<String> received = new CopyOnWriteArrayList<>();
        try (var member = new FakeMember(exchange -> {
            if (exchange.getRequestURI().getPath().endsWith("logIn")) {
                received.add(Json.parse(exchange.getRequestBody().readAllBytes()).text("password"));
                FakeMember.respond(exchange, 200, "{\"token\": \"issued\"}");
            } else {
                received.add(exchange.getRequestHeaders().getFirst("Authorization"));
                FakeMember.forward(exchange, server.endpoint());
            }
        })) {
            for (ClientBuilder builder : List.of(builder(member.endpoint()).tokenFile(file),
                    builder(member.endpoint()).user("app").passwordFile(file))) {
                try (var authenticated = builder.build()) {
                    authenticated.get(name);
                    assertNoSecret(builder + " " + authenticated);
                }
            }
        }
        assertEquals(List.of("Bearer " + SECRET, SECRET, "Bearer issued"), received);
    }

    @Test
    void anInvalidOptionDoesNotRevealItsSecret() {
        assertNoSecret(assertThrows(IllegalArgumentException.class,
                () -> builder(server.endpoint()).token(SECRET + "\nx").build()));
        assertNoSecret(assertThrows(IllegalArgumentException.class,
                () -> builder("http://app:" + SECRET + "@127.0.0.1:1").build()));
    }

    @Test
    void aMalformedLoginResponseIsNotQuoted() throws Exception {
        String truncated = "{\"token\": \"" + SECRET;
        try (var member = new FakeMember(exchange -> FakeMember.respond(exchange, 200, truncated))) {
            // A call usually times out just before its login does, so ask the transport for the failure.
            var transport = new Transport(Tls.off(), Route.Pool.CALLS, () -> 0);
            Route route = routeTo(member.address());
            assertNoSecret(assertThrows(Failure.class,
                    () -> transport.post(route, "auth/logIn", Json.object(), "", limit())));
            route.close();
        }
    }

    private static void assertNoSecret(Throwable error) {
        var trace = new StringWriter();
        error.printStackTrace(new PrintWriter(trace));
        assertNoSecret(trace.toString());
    }

    private static void assertNoSecret(String text) {
        assertFalse(text.contains(SECRET), text);
    }
}
