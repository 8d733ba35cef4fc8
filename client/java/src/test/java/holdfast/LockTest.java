package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/** The safety of a lock, and the behavior of its guard. */
class LockTest extends ServerTestBase {
    @Test
    void aLostLockFencesWritesAndFailsOnlyItsFirstClose() throws Exception {
        Lock lock = client.lock(name, LONG_TTL);
        server.loseLock(name);
        assertThrows(LockLostException.class, () -> lock.transact(Transaction.of(Step.put(name, "late"))));
        assertFalse(lock.isSafe());
        assertEquals(Optional.empty(), client.get(name));
        assertThrows(LockLostException.class, lock::close);
        lock.close();
    }

    @Test
    void closeReportsALossThatNoRenewalHasNoticed() throws Exception {
        Lock lock = client.lock(name, LONG_TTL);
        server.loseLock(name);
        assertThrows(LockLostException.class, lock::close);
    }

    @Test
    void aLateCallbackRunsAndCanCloseTheLockAndTheClient() throws Exception {
        ManualClock clock = useManualClock();
        Lock lock = client.lock(name, LONG_TTL);
        server.loseLock(name);
        clock.suspend(RENEWAL_MILLIS);
        eventually("the loss is noticed", () -> !lock.isSafe());
        var callback = new FutureTask<>(() -> {
            assertThrows(LockLostException.class, lock::close);
            client.close();
            return Thread.currentThread().getName();
        });
        lock.onLost(callback);
        assertFalse(await(callback).contains("renewal"), "the callback ran on a renewal thread");
    }

    @Test
    void aClosedClientFinishesTheWorkUnderItsLock() throws Exception {
        var signal = new CompletableFuture<Void>();
        try (var lock = client.lock(name, LONG_TTL)) {
            lock.onLost(() -> signal.complete(null));
            client.close();
            await(signal);
            assertThrows(ClientClosedException.class, () -> client.put(name, "unfenced"));
            assertTrue(lock.transact(Transaction.of(Step.put(name, "fenced"))).succeeded());
        }
        assertLockIsFree();
    }

    @Test
    void aLockIsLostAtItsMaximumHoldTimeAndStaysTakenUntilItIsClosed() throws Exception {
        ManualClock clock = useManualClock();
        LockOptions limited = LONG_TTL.atMost(Duration.ofMillis(60_123));
        client.lock(name, limited).close();
        try (var unlimited = client.lock(name, LONG_TTL)) {
            clock.jump(60_123);
            assertTrue(unlimited.isSafe(), "the reused lease has kept its limit");
        }
        Lock lock = client.lock(name, limited);
        clock.advance(60_122);
        assertTrue(lock.isSafe());
        clock.advance(1);
        assertTrue(lock.hold().stopSignal().isDone());
        assertTrue(client.tryLock(name).isEmpty());
        assertContains(assertThrows(LockLostException.class, lock::close).getMessage(), "maximum hold time");
    }

    @Test
    void electionsRejectAMaximumHoldTime() throws Exception {
        LockOptions limited = LONG_TTL.atMost(LIMIT);
        assertInvalid("atMost", () -> client.campaign(name, "value", limited));
    }

    @Test
    void theResultOfARunReportsALostLock() throws Exception {
        assertEquals(new RunResult(RunOutcome.RAN, false),
                client.runOnceWithResult(name, "first", LONG_TTL, lock -> { }));
        var losing = client.async().runOnceWithResult(name, "next", LONG_TTL, lock -> server.loseLock(name));
        assertEquals(new RunResult(RunOutcome.RAN, true), await(losing));
    }

    @Test
    void aFailedComparisonOfTheApplicationIsNotALoss() throws Exception {
        try (var lock = client.lock(name, LONG_TTL)) {
            Transaction create = Transaction.when(Compare.exists(name)).otherwise(Step.put(name, "created"));
            assertFalse(lock.transact(create).succeeded());
            assertEquals("created", client.get(name).orElseThrow().text());
            assertTrue(lock.isSafe());
        }
    }
}
