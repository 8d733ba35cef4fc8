package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.testing.TestServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;

/** Gives each test a client and a name of its own. All tests share one member, which stops with the JVM. */
@Timeout(180)
abstract class ServerTestBase {
    static final Duration LIMIT = Duration.ofSeconds(60);
    /** Does not expire during a test, so expiry cannot hide a leak. */
    static final LockOptions LONG_TTL = LockOptions.defaults().ttl(Duration.ofMinutes(10));
    /** The time from one renewal of {@link #LONG_TTL} to the next. */
    static final long RENEWAL_MILLIS = 200_000;
    private static final AtomicInteger NUMBERS = new AtomicInteger();

    static TestServer server;
    final String name = "test-" + NUMBERS.incrementAndGet() + "-";
    HoldfastClient client;

    @BeforeAll
    static void startServer() throws IOException, InterruptedException {
        if (server == null) {
            server = TestServer.start();
        }
    }

    @BeforeEach
    void connect() {
        client = server.client();
    }

    @AfterEach
    void disconnect() {
        Thread.interrupted();
        client.close();
    }

    /** Replaces the test's client with a client whose leases use the returned clock. */
    ManualClock useManualClock() {
        var clock = new ManualClock();
        client.close();
        client = clock.client(builder(server.endpoint()));
        return clock;
    }

    static ClientBuilder builder(String endpoint) {
        return HoldfastClient.builder().ignoreEnvironment().endpoints(endpoint)
                .timeout(LIMIT).discovery(false);
    }

    static Route routeTo(InetSocketAddress socket) {
        return new Route(new Endpoint.Address(new Endpoint("member.test", 2379), socket, false));
    }

    static Deadline limit() {
        return Deadline.in(LIMIT.toMillis());
    }

    static void eventually(String description, Callable<Boolean> condition) throws Exception {
        long start = System.nanoTime();
        for (long pause = 50_000; !condition.call(); pause = Math.min(2 * pause, 50_000_000)) {
            assertTrue(System.nanoTime() - start < LIMIT.toNanos(), "timed out waiting until " + description);
            LockSupport.parkNanos(pause);
            Tasks.checkInterruption();
        }
    }

    static <T> T await(Future<T> future) throws Exception {
        return future.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
    }

    static <T extends Throwable> T assertFails(Class<T> type, Future<?> future) {
        return assertInstanceOf(type, assertThrows(ExecutionException.class, () -> await(future)).getCause());
    }

    static void assertContains(String text, String part) {
        assertTrue(text.contains(part), () -> "\"" + part + "\" is missing from: " + text);
    }

    static void assertInvalid(String messagePart, Executable call) {
        assertContains(assertThrows(IllegalArgumentException.class, call).getMessage(), messagePart);
    }

    /** Returns the member's leases without using the client under test. */
    static Set<Long> leases() throws IOException {
        return query("leases/list", "{}").list("leases").stream().map(lease -> lease.number("lease"))
                .collect(Collectors.toSet());
    }

    /** Returns the number of requests that wait for the test's lock. */
    int waiters() throws IOException {
        return query("locks/show", "{\"lock\": \"" + name + "\"}").list("locks").get(0).list("queue").size();
    }

    void assertLockIsFree() throws InterruptedException {
        try (var other = server.client()) {
            other.tryLock(name, LONG_TTL).orElseThrow(() -> new AssertionError("the lock is held")).close();
        }
    }

    private static Json query(String method, String body) throws IOException {
        return Json.parse(FakeMember.post(server.endpoint(), "/v1/" + method, body.getBytes(UTF_8)));
    }
}
