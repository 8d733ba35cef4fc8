package holdfast.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import holdfast.HoldfastClient;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import tools.jackson.core.io.JsonStringEncoder;

/**
 * A real cluster of one member, for the tests of programs that use Holdfast. The server runs
 * {@code holdfastd --dev}, which ignores the {@code HOLDFAST_*} variables and exits with the JVM.
 */
public final class TestServer implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final long STOP_SECONDS = 10;

    private final Process process;
    private final String endpoint;
    private final List<HoldfastClient> clients = new CopyOnWriteArrayList<>();

    private TestServer(Process process, String endpoint) {
        this.process = process;
        this.endpoint = endpoint;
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
        Path log = Files.createTempFile("holdfast-", ".log");
        Process process = null;
        String endpoint = null;
        try {
            process = spawn(program, log, arguments);
            endpoint = readEndpoint(process);
            if (endpoint == null) {
                throw new IOException("holdfastd --dev has exited or was not ready within a minute.\n"
                        + new String(Files.readAllBytes(log), UTF_8));
            }
            return new TestServer(process, endpoint);
        } finally {
            if (process != null && endpoint == null) {
                stop(process);
            }
            Files.delete(log);
        }
    }

    private static Process spawn(String program, Path log, String... arguments) throws IOException {
        var builder = new ProcessBuilder(program, "--dev=any-option", "--cors=none")
                .redirectError(log.toFile());
        builder.command().addAll(List.of(arguments));
        try {
            return builder.start();
        } catch (IOException e) {
            throw new IOException("cannot start " + program + "; add holdfastd to PATH, or set "
                    + "HOLDFAST_BIN to the program or its directory", e);
        }
    }

    /** Returns null if the process exits or is not ready in time. */
    private static String readEndpoint(Process process) throws InterruptedException {
        var line = new FutureTask<>(process.inputReader(UTF_8)::readLine);
        var reader = new Thread(line, "holdfast-test-server");
        reader.setDaemon(true);
        reader.start();
        try {
            return line.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return null;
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
        var quoted = new StringBuilder();
        JsonStringEncoder.getInstance().quoteAsString(name, quoted);
        String body = "{\"lock\": \"" + quoted + "\", \"atOnce\": true, \"by\": \"test\"}";
        // HttpClient would add the module java.net.http to the runtime image of every application.
        var request = (HttpURLConnection) URI.create("http://" + endpoint + "/v1/locks/unlock").toURL()
                .openConnection(Proxy.NO_PROXY);
        try {
            request.setConnectTimeout((int) TIMEOUT.toMillis());
            request.setReadTimeout((int) TIMEOUT.toMillis());
            request.setRequestProperty("Content-Type", "application/json");
            request.setDoOutput(true);
            request.getOutputStream().write(body.getBytes(UTF_8));
            if (request.getResponseCode() != 200) {
                InputStream error = request.getErrorStream();
                throw new IllegalStateException("cannot take lock \"" + name + "\" away: "
                        + (error == null ? request.getResponseMessage()
                                : new String(error.readAllBytes(), UTF_8)));
            }
        } finally {
            request.disconnect();
        }
    }

    /** Closes the server's clients, and stops the server, which deletes its data. */
    @Override
    public void close() {
        clients.forEach(HoldfastClient::close);
        stop(process);
    }

    /** Sends SIGTERM first, because a killed server leaves its data behind. */
    private static void stop(Process process) {
        process.destroy();
        process.onExit().completeOnTimeout(process, STOP_SECONDS, TimeUnit.SECONDS).join();
        process.destroyForcibly().onExit().join();
    }
}
