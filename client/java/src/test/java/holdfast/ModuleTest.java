package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;

import holdfast.testing.TestServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.spi.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.core.json.JsonFactory;

/** Modular applications, which name no dependency of the SDK. */
class ModuleTest extends ServerTestBase {
    private static final String MAIN = """
            package app;
            import holdfast.*;
            public class Main {
                public static void main(String[] arguments) throws Exception {
                    %s
                }
            }
            """;

    @TempDir
    Path directory;

    @Test
    void aRuntimeImageWithoutOkHttpAndJUnitConnectsWithTls() throws Exception {
        String modules = compile("", "", """
                // This request includes the loading of TLS in a new JVM, whose speed is not the subject.
                var builder = HoldfastClient.builder().endpoints(arguments[0]);
                builder.timeout(java.time.Duration.ofSeconds(30));
                try (var client = builder.certs(java.nio.file.Path.of(".")).build()) {
                    client.put("key", "value");
                    System.out.print(client.get("key").orElseThrow().text());
                }""");
        Programs.run(directory, "sh", "-ec", """
                issue() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@"; }
                issue -subj /CN=ca -keyout ca-key.pem -out ca.pem
                issue -subj /CN=test -keyout key.pem -out cert.pem -CA ca.pem -CAkey ca-key.pem \\
                  -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE
                """);
        try (var secured = TestServer.start("--require-client-cert", "--client-ca", directory + "/ca.pem",
                "--cert", directory + "/cert.pem", "--key", directory + "/key.pem")) {
            assertEquals("value", runInImage(modules, secured.endpoint()));
        }
    }

    @Test
    void anApplicationThatRequiresOkHttpCallsAService() throws Exception {
        String libraries = ":" + Programs.locationOf(okhttp3.Call.class) + ":"
                + Programs.locationOf(okio.Sink.class) + ":" + Programs.locationOf(kotlin.Unit.class);
        String modules = compile("requires okhttp3;", libraries, """
                try (var client = HoldfastClient.connect(arguments[0])) {
                    var http = OkHttpTransport.of(client).install(new okhttp3.OkHttpClient.Builder()).build();
                    var request = new okhttp3.Request.Builder().url(arguments[1]).build();
                    System.out.print(http.newCall(request).execute().body().string());
                }""");
        try (var instance = new RawServer(socket -> {
            RawServer.readThrough(socket, "\r\n\r\n");
            RawServer.write(socket, "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\npaid");
        })) {
            client.register(name + "pay", Instance.of("a", "127.0.0.1", instance.address().getPort()));
            assertEquals("paid", Programs.java(directory, "-cp", ".", "--module-path", modules, "--module",
                    "app/app.Main", server.endpoint(), "http://" + name + "pay.service.holdfast/"));
        }
    }

    /** If the JDK lacks the files that jlink needs, hides the modules that the image would not contain. */
    private String runInImage(String modules, String endpoint) throws Exception {
        if (!Files.exists(Path.of(System.getProperty("java.home"), "jmods"))) {
            return Programs.java(directory, "-cp", ".", "--module-path", modules, "--limit-modules", "app",
                    "--module", "app/app.Main", endpoint);
        }
        runTool("jlink", "--module-path", modules, "--add-modules", "app", "--output", directory + "/image");
        return Programs.run(directory, directory + "/image/bin/java", "-XX:TieredStopAtLevel=1", "--module",
                "app/app.Main", endpoint);
    }

    /** Returns the module path of the application. */
    private String compile(String requirements, String libraries, String statements) throws Exception {
        String modules = Programs.locationOf(HoldfastClient.class) + ":"
                + Programs.locationOf(JsonFactory.class) + libraries;
        Path declaration = Files.writeString(directory.resolve("module-info.java"),
                "module app { requires holdfast; " + requirements + " }");
        Path main = Files.writeString(directory.resolve("Main.java"), MAIN.formatted(statements));
        runTool("javac", "-proc:none", "--module-path", modules, "-d", directory + "/app",
                declaration.toString(), main.toString());
        return modules + ":" + directory + "/app";
    }

    private static void runTool(String tool, String... arguments) {
        assertEquals(0, ToolProvider.findFirst(tool).orElseThrow().run(System.out, System.err, arguments));
    }
}
