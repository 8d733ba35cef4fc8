package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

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
    void aFailedComparisonOfTheApplicationIsNotALoss() throws Exception {
        try (var lock = client.lock(name, LONG_TTL)) {
            Transaction create = Transaction.when(Compare.exists(name)).otherwise(Step.put(name, "created"));
            assertFalse(lock.transact(create).succeeded());
            assertEquals("created", client.get(name).orElseThrow().text());
            assertTrue(lock.isSafe());
        }
    }
}
