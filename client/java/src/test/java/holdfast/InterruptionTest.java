package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.function.ThrowingConsumer;

/** Blocking calls end when their thread is interrupted, and cleanup ignores interruptions. */
class InterruptionTest extends ServerTestBase {
    @Test
    void everyCallEndsWhileTheMemberIsSilent() throws Exception {
        List<ThrowingConsumer<HoldfastClient>> calls = List.of(
                c -> c.get("k"), c -> c.list("k"), c -> c.put("k", "v"), c -> c.delete("k"),
                c -> c.transact(Transaction.of(Step.delete("k"))), c -> c.watch("k"), c -> c.follow("k"),
                c -> c.lock("l"), c -> c.tryLock("l"), c -> c.campaign("e", "v"), c -> c.leader("e"),
                c -> c.observe("e"), c -> c.register("s", Instance.of("i", "127.0.0.1", 1)),
                c -> c.resolver("s"));
        var isSilent = new AtomicBoolean();
        for (ThrowingConsumer<HoldfastClient> call : calls) {
            List<HttpExchange> pending = new CopyOnWriteArrayList<>();
            isSilent.set(true);
            try (var member = new FakeMember(exchange -> {
                pending.add(exchange);
                if (!isSilent.get()) {
                    reject(exchange);
                }
            }); var stuck = builder(member.endpoint()).timeout(LIMIT.multipliedBy(2)).build()) {
                assertInterruptible(() -> call.accept(stuck), thread -> !pending.isEmpty());
                // Closing the client would otherwise wait for the timeout of a pending lease grant.
                isSilent.set(false);
                pending.forEach(HttpExchange::close);
            }
        }
    }

    @Test
    void anInterruptedThreadSendsNoWrite() throws Exception {
        client.put(name, "before");
        Thread.currentThread().interrupt();
        assertThrows(InterruptedException.class, () -> client.put(name, "after"));
        assertFalse(Thread.interrupted(), "InterruptedException clears the interrupt status");
        assertEquals("before", client.get(name).orElseThrow().text());
    }

    @Test
    void aWatchContinuesAfterAnInterruptedTake() throws Exception {
        try (var watch = client.watch(name)) {
            assertInterruptible(watch::take, thread -> thread.getState() != Thread.State.RUNNABLE);
            assertEquals(client.put(name, "v"), watch.take().number());
        }
    }

    @Test
    void anInterruptedThreadReleasesEverythingAndKeepsItsStatus() throws Exception {
        Set<Long> before = leases();
        client.put(name, "opens the session");
        Lock lock = client.lock(name, LONG_TTL);
        Registration registration = client.register(name, Instance.of("i", "127.0.0.1", 1));
        Thread.currentThread().interrupt();
        lock.close();
        registration.close();
        client.close();
        assertTrue(Thread.interrupted());
        assertTrue(before.containsAll(leases()), "a lease remains");
        assertLockIsFree();
    }

    @Test
    void aLossCanInterruptTheWork() throws Exception {
        ManualClock clock = useManualClock();
        Lock lock = client.lock(name, LONG_TTL);
        var work = new FutureTask<Void>(() -> {
            try (lock) {
                lock.onLost(Thread.currentThread()::interrupt);
                Thread.sleep(LIMIT.multipliedBy(2).toMillis());
                return null;
            }
        });
        new Thread(work).start();
        server.loseLock(name);
        clock.suspend(RENEWAL_MILLIS);
        assertInstanceOf(LockLostException.class,
                assertFails(InterruptedException.class, work).getSuppressed()[0]);
    }

    private static void reject(HttpExchange exchange) throws IOException {
        FakeMember.respond(exchange, 403, "{\"error\": {\"code\": \"permission_denied\"}}");
    }

    private static void assertInterruptible(Executable call, Predicate<Thread> isWaiting) throws Exception {
        var task = new FutureTask<>(() -> assertThrows(InterruptedException.class, call));
        var thread = new Thread(task);
        thread.start();
        eventually("the call waits", () -> isWaiting.test(thread));
        thread.interrupt();
        await(task);
    }
}
