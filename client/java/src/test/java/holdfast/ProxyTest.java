package holdfast;

import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Errors that come from a reverse proxy in front of the members. */
class ProxyTest extends ServerTestBase {
    @Test
    void aRequestAboveTheBodyLimitOfAProxyNamesTheSetting() throws Exception {
        try (var proxy = new FakeMember(exchange -> FakeMember.respond(exchange, 413, "<html></html>"));
                var proxied = builder(proxy.endpoint()).timeout(Duration.ofSeconds(1)).build()) {
            // On a loaded machine, the last attempt of a call can time out before the response arrives.
            eventually("the error names the setting", () -> assertThrows(HoldfastException.class,
                    () -> proxied.get(name)).getMessage().contains("client_max_body_size"));
        }
    }
}
