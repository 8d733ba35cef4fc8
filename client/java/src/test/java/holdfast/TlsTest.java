package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import holdfast.testing.TestServer;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.ProxySelector;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import javax.net.ssl.ExtendedSSLSession;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** PEM files in the formats that people have, against a member that requires client certificates. */
class TlsTest extends ServerTestBase {
    @TempDir
    static Path certs;
    private static TestServer secured;

    @TempDir
    Path directory;

    @BeforeAll
    static void startSecuredServer() throws Exception {
        openssl(certs, "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca"
                + " -keyout ca-key.pem -out ca.pem");
        issue(certs, "ec -pkeyopt ec_paramgen_curve:P-256");
        secured = TestServer.start("--require-client-cert", "--client-ca", certs + "/ca.pem",
                "--cert", certs + "/cert.pem", "--key", certs + "/key.pem");
    }

    @AfterAll
    static void stopSecuredServer() {
        secured.close();
    }

    @ParameterizedTest
    @CsvSource({
        "rsa:2048, RSA",
        "ec -pkeyopt ec_paramgen_curve:P-256, EC",
        "ec -pkeyopt ec_paramgen_curve:P-384, EC",
    })
    void keysCanBePkcs8OrInTheFormatOfTheirAlgorithm(String algorithm, String label) throws Exception {
        issue(directory, algorithm);
        assertConnects(withKey("key.pem"));
        openssl(directory, "pkey -in key.pem -traditional -out traditional.pem");
        assertContains(Files.readString(directory.resolve("traditional.pem")), "BEGIN " + label + " PRIVATE");
        assertConnects(withKey("traditional.pem"));
    }

    @Test
    void oneFileCanContainEverythingAndComeFromWindows() throws Exception {
        issue(directory, "ed25519");
        String text = Files.readString(directory.resolve("key.pem")) + "a comment\n"
                + Files.readString(directory.resolve("cert.pem"));
        Path file = Files.writeString(directory.resolve("cert.pem"), "\uFEFF" + text.replace("\n", "\r\n"));
        assertConnects(withKey(file.toString()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"\n", "\r\n", " \n", "\n    ", " "})
    void aBundleYieldsAllItsCertificatesInOrder(String lineEnd) throws Exception {
        Path ca = certs.resolve("ca.pem");
        Path cert = certs.resolve("cert.pem");
        String text = "0 s:CN=test\n" + Files.readString(cert) + "----- the key -----\n"
                + Files.readString(certs.resolve("key.pem")) + Files.readString(ca).strip();
        Path file = Files.writeString(directory.resolve("bundle.pem"), text.replace("\n", lineEnd));
        assertEquals(List.of("CN=test", "CN=ca"), Pem.certificates("CA", file).stream()
                .map(one -> ((X509Certificate) one).getSubjectX500Principal().getName()).toList());
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "AAAA\n", "MIIB\n", "not base64!\n"})
    void aDamagedBlockIsNotSkipped(String content) throws Exception {
        String block = "-----BEGIN %1$s-----\n" + content + "-----END %1$s-----\n";
        Path file = Files.writeString(directory.resolve("ca.pem"), Files.readString(certs.resolve("ca.pem"))
                + block.formatted("CERTIFICATE") + block.formatted("X509 CRL"));
        assertInvalid("is damaged", () -> Pem.certificates("CA", file));
        assertInvalid("is damaged", () -> Pem.revocationLists(file));
    }

    @Test
    void aCertificateWithTrustSettingsIsAccepted() throws Exception {
        Files.copy(certs.resolve("ca.pem"), directory.resolve("ca.pem"));
        openssl(directory, "x509 -in ca.pem -addtrust serverAuth -trustout -out trusted.pem");
        assertEquals(Pem.certificates("CA", certs.resolve("ca.pem")),
                Pem.certificates("CA", directory.resolve("trusted.pem")));
    }

    @Test
    void unusableFilesAreExplained() throws Exception {
        assertInvalid("holdfast cert", builder(secured.endpoint()).certs(directory)::build);
        issue(directory, "ec -pkeyopt ec_paramgen_curve:P-256");
        assertInvalid("contains no private key", withKey("cert.pem")::build);
        assertInvalid("does not contain the key of", withKey(certs + "/key.pem")::build);
        for (String format : List.of("", " -traditional")) {
            openssl(directory, "pkey -in key.pem -aes128 -passout pass:secret -out encrypted.pem" + format);
            assertInvalid("is encrypted", withKey("encrypted.pem")::build);
        }
        openssl(directory, "pkey -in key.pem -outform DER -out key.der");
        assertInvalid("key.der", withKey("key.der")::build);
    }

    @Test
    void optionalTlsReachesMembersWithAndWithoutTls() throws Exception {
        var variables = Map.of("HOLDFAST_TLS", "optional", "HOLDFAST_CERTS", certs.toString());
        assertConnects(builder(secured.endpoint()).environment(variables));
        assertConnects(builder(server.endpoint()).environment(variables));
    }

    @Test
    void aRenewedCertificateIsUsedWithoutARestart() throws Exception {
        openssl(directory, "req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout key.pem -out cert.pem");
        try (var renewing = withKey("key.pem").build()) {
            issue(directory, "ed25519");
            assertEquals(Optional.empty(), renewing.get(name));
        }
    }

    @Test
    void aRevokedMemberIsRejected() throws Exception {
        String holdfast = Path.of(System.getenv().getOrDefault("HOLDFAST_BIN", ""), "holdfast").toString();
        Programs.run(directory, holdfast, "cert", "member", "n1", "127.0.0.1");
        Programs.run(directory, holdfast, "cert", "client", "web");
        try (var member = TestServer.start("--certs", directory + "/holdfast-certs/n1")) {
            ClientBuilder builder = builder(member.endpoint()).certs(directory.resolve("holdfast-certs/web"));
            assertConnects(builder);
            Programs.run(directory, holdfast, "cert", "revoke", "n1");
            try (var wary = builder.timeout(Duration.ofSeconds(1)).build()) {
                eventually("the revocation is reported", () -> assertThrows(RejectedException.class,
                        () -> wary.get(name)).getMessage().contains("has been revoked"));
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"member.test:2379", "app_member_1:2379", "member_1.pods.test:2379"})
    void aProxyTunnelsLargeValuesToANameThatOnlyTheProxyResolves(String endpoint) throws Exception {
        try (var proxy = tunnel(endpoint); var proxied = builder(endpoint).certs(certs)
                .proxy(ProxySelector.of(proxy.address())).build()) {
            String value = "0123456789".repeat(50_000);
            proxied.put(name, value);
            assertEquals(value, proxied.get(name).orElseThrow().text());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"other.test:2379", "app_member_2:2379", "a.member_1.pods.test:2379"})
    void aCertificateForAnotherNameIsRejected(String endpoint) throws Exception {
        try (var proxy = tunnel(endpoint); var wary = builder(endpoint).certs(certs)
                .proxy(ProxySelector.of(proxy.address())).timeout(Duration.ofSeconds(1)).build()) {
            eventually("the name is reported", () -> assertThrows(RejectedException.class,
                    () -> wary.get(name)).getMessage().contains("DNS name"));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void aConnectionToAnAddressCarriesTheName(String protocol) throws Exception {
        var tls = new Tls(Tls.Mode.REQUIRED, new TlsFiles(certs, null, null, null, null));
        var received = new CompletableFuture<String>();
        try (var member = new RawServer(tcp -> {
            try (var socket = (SSLSocket) tls.context().getSocketFactory().createSocket(tcp, null, true)) {
                socket.setEnabledProtocols(new String[] {protocol});
                received.complete(RawServer.readThrough(socket, "}}")
                        + ((ExtendedSSLSession) socket.getSession()).getRequestedServerNames());
                RawServer.write(socket, "HTTP/1.1 200 OK\r\n\r\n{}");
            }
        })) {
            // A handshake has a short time limit, which a loaded machine can miss.
            eventually("a request succeeds", () -> {
                try {
                    new Transport(tls, Route.Pool.CALLS, () -> 0)
                            .post(routeTo(member.address()), "m", Json.object(), "", limit());
                    return true;
                } catch (Failure e) {
                    assertContains(e.getMessage(), "no response in time");
                    return false;
                }
            });
            assertContains(await(received), "Host: member.test:2379\r\n");
            assertContains(await(received), "value=member.test");
        }
    }

    @Test
    void onlyAHolderOffersItsProtocol() throws Exception {
        var hellos = new LinkedBlockingQueue<String>();
        int port = Endpoint.parse(secured.endpoint()).orElseThrow().port();
        try (var relay = new RawServer(near -> {
            var input = new DataInputStream(near.getInputStream());
            byte[] header = input.readNBytes(5);
            byte[] hello = input.readNBytes(Short.toUnsignedInt(ByteBuffer.wrap(header).getShort(3)));
            hellos.add(new String(hello, StandardCharsets.ISO_8859_1));
            try (var far = new Socket("127.0.0.1", port)) {
                far.getOutputStream().write(header);
                far.getOutputStream().write(hello);
                var responses = far.getInputStream();
                new Thread(new FutureTask<>(() -> responses.transferTo(near.getOutputStream()))).start();
                input.transferTo(far.getOutputStream());
            }
        }); var holder = builder("127.0.0.1:" + relay.address().getPort()).certs(certs).build()) {
            Callable<String> nextHello = () -> {
                holder.core.members().forgetFailures();
                hellos.clear();
                assertEquals(Optional.empty(), holder.get(name));
                return hellos.remove();
            };
            assertFalse(nextHello.call().contains("holdfast-holder"));
            Lock lock = holder.lock(name, LONG_TTL);
            assertContains(nextHello.call(), "\010http/1.1\017holdfast-holder");
            lock.close();
            assertFalse(nextHello.call().contains("holdfast-holder"));
        }
    }

    private static RawServer tunnel(String endpoint) throws IOException {
        return new RawServer(near -> {
            assertContains(RawServer.readThrough(near, "\r\n\r\n"), "CONNECT " + endpoint + " HTTP/1.1");
            try (var far = new Socket("127.0.0.1", Endpoint.parse(secured.endpoint()).orElseThrow().port())) {
                RawServer.write(near, "HTTP/1.0 200 Connection established\r\n\r\n");
                var responses = far.getInputStream();
                new Thread(new FutureTask<>(() -> responses.transferTo(near.getOutputStream()))).start();
                near.getInputStream().transferTo(far.getOutputStream());
            }
        });
    }

    private ClientBuilder withKey(String file) {
        return builder(secured.endpoint()).ca(certs.resolve("ca.pem"))
                .clientCertificate(directory.resolve("cert.pem"), directory.resolve(file));
    }

    private void assertConnects(ClientBuilder builder) throws InterruptedException {
        try (var connected = builder.build()) {
            assertEquals(Optional.empty(), connected.get(name));
        }
    }

    /** Writes key.pem and cert.pem, which suit both a member and a client. */
    private static void issue(Path target, String algorithm) throws Exception {
        Files.copy(certs.resolve("ca.pem"), target.resolve("issuer.pem"));
        Files.copy(certs.resolve("ca-key.pem"), target.resolve("issuer-key.pem"));
        openssl(target, "req -x509 -newkey " + algorithm + " -nodes -subj /CN=test -CA issuer.pem"
                + " -CAkey issuer-key.pem -addext subjectAltName=IP:127.0.0.1,DNS:member.test"
                + ",DNS:app_member_1,DNS:*.pods.test"
                + " -addext basicConstraints=CA:FALSE -keyout key.pem -out cert.pem");
    }

    private static void openssl(Path target, String arguments) throws Exception {
        Programs.run(target, ("openssl " + arguments).split(" "));
    }
}
