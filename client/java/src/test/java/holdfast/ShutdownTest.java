package holdfast;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Closing a client while a lock request ends. */
class ShutdownTest extends ServerTestBase {
    /** A close that waits for its timeout exceeds the limit of {@link #await}. */
    private static final Duration TIMEOUT = LIMIT.multipliedBy(2);

    @Test
    void closingWaitsForTheCleanupOfACancelledGrant() throws Exception {
        Set<Long> before = leases();
        var closing = builder(server.endpoint()).timeout(TIMEOUT).build();
        Core core;
        try (var lock = closing.lock(name, LONG_TTL)) {
            core = lock.hold().core();
        }
        closing.put(name, "opens the session");
        var granted = new CompletableFuture<Runnable>();
        var closed = new CompletableFuture<Void>();
        var delivery = new Acquisition.Delivery<Lock>(granted::complete, hold -> new Lock(hold, name), null);
        var nesting = new Nesting(List.of(), List.of());
        var request = new Acquisition<>(core, LockRequest.waiting(name, LONG_TTL), nesting, delivery).start();
        Runnable deliver = await(granted);
        assertTrue(request.cancel(true));
        closed.completeOnTimeout(null, 1, TimeUnit.SECONDS).thenRun(deliver); // Lets an early close return.
        try {
            await(CompletableFuture.runAsync(closing::close));
            assertTrue(before.containsAll(leases()), "a lease remains");
            assertLockIsFree();
        } finally {
            closed.complete(null);
        }
    }

    @Test
    void aStageOfALockRequestCanCloseTheClient() throws Exception {
        Set<Long> before = leases();
        var closing = builder(server.endpoint()).timeout(TIMEOUT).build();
        Lock holder = client.lock(name, LONG_TTL);
        var stage = closing.async().lock(name, LONG_TTL).thenAccept(lock -> {
            closing.close();
            lock.close();
        });
        holder.close();
        await(stage);
        client.close(); // Revokes the spare lease of the holder.
        eventually("the leases are revoked", () -> before.containsAll(leases()));
    }

    @Test
    void aStageOfAFailedRequestCanCloseTheClient() throws Exception {
        var closing = builder(server.endpoint()).timeout(TIMEOUT).build();
        try (var holder = client.lock(name, LONG_TTL)) {
            var request = closing.async().lock(name, LONG_TTL.maxWait(Duration.ofMillis(300)));
            assertFails(RejectedException.class, request.whenComplete((lock, error) -> closing.close()));
            assertTrue(holder.isSafe());
        }
    }

    @Test
    void closingDoesNotWaitForAStageThatHoldsItsLock() throws Exception {
        var closing = builder(server.endpoint()).timeout(TIMEOUT).build();
        var started = new CompletableFuture<Lock>();
        var gate = new Semaphore(0);
        Lock holder = client.lock(name, LONG_TTL);
        closing.async().lock(name, LONG_TTL).thenAccept(lock -> {
            started.complete(lock);
            gate.acquireUninterruptibly();
        });
        holder.close();
        try (var lock = await(started)) {
            await(CompletableFuture.runAsync(closing::close));
            assertTrue(lock.isSafe());
        } finally {
            gate.release();
        }
    }
}
