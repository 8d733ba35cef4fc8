package holdfast.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import holdfast.HoldfastClient;
import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A real cluster of one member on free loopback ports, for the tests of programs that use Holdfast. The
 * server ignores the {@code HOLDFAST_*} variables, and stops when it is closed or the JVM exits.
 */
public final class TestServer implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final Pattern READY = Pattern.compile("event=ready .*\\bendpoint=(\\S+)\\s");

    private final Path directory;
    private final Process process;
    private final Thread exitHook = new Thread(this::stop, "holdfast-test-server");
    private final List<HoldfastClient> clients = new CopyOnWriteArrayList<>();
    private String endpoint;

    private TestServer(Path directory, Process process) {
        this.directory = directory;
        this.process = process;
    }

    /**
     * Starts the holdfastd that HOLDFAST_BIN or PATH leads to, and waits until it is ready.
     *
     * @param arguments further command line options
     */
    public static TestServer start(String... arguments) throws IOException, InterruptedException {
        String configured = System.getenv().getOrDefault("HOLDFAST_BIN", "").strip();
        return configured.isEmpty() ? launch("holdfastd", arguments) : start(Path.of(configured), arguments);
    }

    /**
     * Starts a particular holdfastd, and waits until it is ready.
     *
     * @param program the program or its directory
     * @param arguments further command line options
     */
    public static TestServer start(Path program, String... arguments)
            throws IOException, InterruptedException {
        Path file = Files.isDirectory(program) ? program.resolve("holdfastd") : program;
        return launch(file.toAbsolutePath().toString(), arguments);
    }

    private static TestServer launch(String program, String... arguments)
            throws IOException, InterruptedException {
        Path directory = Files.createTempDirectory("holdfast-");
        var builder = new ProcessBuilder(program, "--data-dir", directory.resolve("data").toString(),
                "--listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0");
        builder.command().addAll(List.of(arguments));
        builder.environment().keySet().removeIf(name -> name.startsWith("HOLDFAST_"));
        builder.redirectErrorStream(true).redirectOutput(directory.resolve("log").toFile());
        TestServer server;
        try {
            server = new TestServer(directory, builder.start());
        } catch (IOException e) {
            delete(directory.toFile());
            throw new IOException("cannot start " + program + "; add holdfastd to PATH, or set "
                    + "HOLDFAST_BIN to the program or its directory", e);
        }
        try {
            Runtime.getRuntime().addShutdownHook(server.exitHook);
            server.awaitReady();
            return server;
        } finally {
            if (server.endpoint == null) {
                server.close();
            }
        }
    }

    private void awaitReady() throws IOException, InterruptedException {
        long start = System.nanoTime();
        while (true) {
            boolean isAlive = process.isAlive();
            String log = new String(Files.readAllBytes(directory.resolve("log")), UTF_8);
            Matcher ready = READY.matcher(log);
            if (ready.find()) {
                endpoint = ready.group(1);
                return;
            } else if (!isAlive || System.nanoTime() - start > TIMEOUT.toNanos()) {
                throw new IOException("holdfastd has exited or was not ready within a minute:\n" + log);
            }
            Thread.sleep(10);
        }
    }

    /** Returns the client address as HOST:PORT. */
    public String endpoint() {
        return endpoint;
    }

    /** Returns a new client, which is closed with the server. Its timeout suits a loaded machine. */
    public HoldfastClient client() {
        HoldfastClient client = HoldfastClient.builder().ignoreEnvironment().endpoints(endpoint)
                .timeout(Duration.ofSeconds(30)).build();
        clients.add(client);
        return client;
    }

    /**
     * Takes a lock or a leadership away from its holders, like {@code holdfast unlock --now}. The lock is
     * free and fenced transactions fail immediately. As in production, a holder is notified at its next
     * renewal, within a third of the TTL.
     *
     * @throws IllegalStateException if the lock is not held
     */
    public void loseLock(String name) throws IOException, InterruptedException {
        String quoted = new String(JsonStringEncoder.getInstance().quoteAsString(name));
        String body = "{\"lock\": \"" + quoted + "\", \"atOnce\": true, \"by\": \"test\"}";
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://" + endpoint + "/v1/locks/unlock"))
                .POST(BodyPublishers.ofString(body)).timeout(TIMEOUT).build();
        HttpResponse<String> response = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1)
                .proxy(HttpClient.Builder.NO_PROXY).build().send(request, BodyHandlers.ofString());
        if (response.statusCode() != 200) {
            throw new IllegalStateException("cannot take lock \"" + name + "\" away: " + response.body());
        }
    }

    /** Closes the server's clients, kills the server, and deletes its data. */
    @Override
    public void close() {
        clients.forEach(HoldfastClient::close);
        stop();
        try {
            Runtime.getRuntime().removeShutdownHook(exitHook);
        } catch (IllegalStateException expected) {
            // The JVM is exiting, and stopping twice is harmless.
        }
    }

    private void stop() {
        process.destroyForcibly().onExit().join();
        delete(directory.toFile());
    }

    private static void delete(File file) {
        for (File child : Objects.requireNonNullElse(file.listFiles(), new File[0])) {
            delete(child);
        }
        file.delete();
    }
}
