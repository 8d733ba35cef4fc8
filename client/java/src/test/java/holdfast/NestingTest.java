package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/** Which locks enclose a request, who can re-enter a lock, and readers inside another process's hold. */
class NestingTest extends ServerTestBase {
    private static final LockOptions REENTRANT = LONG_TTL.reentrant();
    private static final Transaction NO_WRITE = Transaction.when(Compare.exists("key"));

    private final String inner = name + "inner";

    @Test
    void onlyTheSameThreadOrTheHandleOvertakesABlockedWaiter() throws Exception {
        try (var outer = client.lock(name, LONG_TTL); var rival = server.client()) {
            reserveInnerLock(rival);
            assertTrue(await(client.async().tryLock(inner, LONG_TTL)).isEmpty());
            assertFalse(isGrantedToAnotherThread(inner, LONG_TTL));
            client.tryLock(inner, LONG_TTL).orElseThrow().close();
            try (var middle = await(client.async().lock(name + "middle", LONG_TTL.inside(outer)))) {
                await(client.async().tryLock(inner, LONG_TTL.inside(middle))).orElseThrow().close();
            }
            assertInvalid("another client", () -> rival.lock(inner, LONG_TTL.inside(outer)));
        }
    }

    @Test
    void theWorkOfARecipeIsInsideItsLockAndTheLocksOfItsCaller() throws Exception {
        await(client.async().runOnce(name, "run", LONG_TTL, lock -> {
            try (var rival = server.client()) {
                reserveInnerLock(rival);
                client.lead(name + "election", "value", LONG_TTL,
                        leadership -> client.tryLock(inner, LONG_TTL).orElseThrow().close());
            }
        }));
    }

    @Test
    void onlyTheSameThreadOrTheHandleReentersAndTheLastCloseReleases() throws Exception {
        Lock first = client.lock(name, LONG_TTL);
        assertFalse(isGrantedToAnotherThread(name, REENTRANT));
        assertTrue(await(client.async().tryLock(name, REENTRANT)).isEmpty());
        assertTrue(isGrantedToAnotherThread(name, REENTRANT.inside(first)));
        try (var second = client.tryLock(name, REENTRANT.shared()).orElseThrow()) {
            assertEquals(first.token(), second.token());
            assertThrows(RejectedException.class, second::downgrade);
            first.close();
            first.close();
            assertFalse(first.isSafe());
            assertThrows(LockLostException.class, () -> first.transact(NO_WRITE));
            assertThrows(LockLostException.class, () -> client.lock(name, REENTRANT.inside(first)));
            second.transact(NO_WRITE);
        }
        assertLockIsFree();
    }

    @Test
    void aReentrantRequestCannotExceedTheHold() throws Exception {
        try (var lock = client.lock(name, LONG_TTL)) {
            assertInvalid("lacks", () -> client.lock(name, REENTRANT.also(inner)));
            assertInvalid("mode", () -> client.lock(name, REENTRANT.permits(2)));
            assertInvalid("delay", () -> client.lock(name, REENTRANT.lockDelay(LIMIT)));
            assertInvalid("minimum", () -> client.lock(name, REENTRANT.atLeast(LIMIT)));
            assertInvalid("maximum", () -> client.lock(name, REENTRANT.atMost(LIMIT)));
            assertInvalid("once", () -> client.lock(name, REENTRANT.once("run")));
            lock.downgrade();
            assertInvalid("mode", () -> client.lock(name, REENTRANT));
        }
        assertLockIsFree();
    }

    @Test
    void everyOpenHandleLearnsOfALoss() throws Exception {
        Lock outer = client.lock(name, LONG_TTL);
        Lock again = client.lock(name, REENTRANT);
        var signals = CompletableFuture.allOf(lossOf(outer), lossOf(again));
        server.loseLock(name);
        assertThrows(LockLostException.class, () -> again.transact(NO_WRITE));
        await(signals);
        assertThrows(LockLostException.class, () -> client.lock(name, REENTRANT));
        assertFails(LockLostException.class, again.closeAsync());
        assertThrows(LockLostException.class, outer::close);
    }

    @Test
    void aNestedReaderLeavesTheInheritedHoldAloneAndEndsWithIt() throws Exception {
        Lock outer = client.lock(name, LONG_TTL);
        var variables = Map.of("HOLDFAST_LEASE", Long.toHexString(outer.hold().leaseId()));
        try (var child = builder(server.endpoint()).environment(variables).build()) {
            try (var reader = child.tryLock(name, LONG_TTL.shared()).orElseThrow()) {
                reader.downgrade();
                assertEquals(outer.token(), reader.token());
            }
            Lock reader = child.lock(name, LONG_TTL.shared());
            outer.close();
            await(lossOf(reader));
            assertThrows(LockLostException.class, reader::close);
        }
    }

    @Test
    void theOuterLeasesCountOnlyWithTheInnermostLease() {
        for (String lease : List.of("", "ffffffffffffffff")) {
            var variables = Map.of("HOLDFAST_LEASE", lease, "HOLDFAST_OUTER_LEASES", "1f, nonsense,2");
            assertEquals(lease.isEmpty() ? List.of() : List.of(-1L, 31L, 2L),
                    builder(server.endpoint()).environment(variables).config().inheritedLeases());
        }
    }

    private void reserveInnerLock(HoldfastClient rival) throws Exception {
        rival.async().lock(name, LONG_TTL.also(inner));
        eventually("the rival waits", () -> waiters() == 1);
    }

    private boolean isGrantedToAnotherThread(String lock, LockOptions options) throws Exception {
        var request = new FutureTask<>(() -> client.tryLock(lock, options));
        new Thread(request).start();
        await(request).ifPresent(Lock::close);
        return await(request).isPresent();
    }

    private static CompletableFuture<Void> lossOf(Lock lock) {
        var loss = new CompletableFuture<Void>();
        lock.onLost(() -> loss.complete(null));
        return loss;
    }
}
