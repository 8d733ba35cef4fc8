package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.ScriptedMember.Request;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Waiting for a lock through the claims watch, the release, and the reuse of leases. */
class ClaimsTest extends ServerTestBase {
    private static final String ENQUEUE = "locks/enqueue";
    private static final String START_RUN = "locks/startRun";
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    @Test
    void anOldGrantAndAGrantOfAnotherAttemptAreIgnored() throws Exception {
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            var request = waiter.async().lock(name, LONG_TTL);
            Json claim = member.next(ENQUEUE).grant(0);
            Request stream = member.next("streams/watch").start();
            stream.emit("claims", granted(claim, 9).put("snapshot", true));
            stream.emit("claims", granted(claim.copy().put("attempt", claim.number("attempt") + 1), 11));
            stream.emit("claims", granted(claim, 12));
            assertToken(12, request);
        }
    }

    @Test
    void aGrantCanPrecedeTheResponse() throws Exception {
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            var first = waiter.async().lock(name + 1, LONG_TTL);
            Json claim = member.next(ENQUEUE).grant(0);
            Request stream = member.next("streams/watch").start();
            var second = waiter.async().lock(name + 2, LONG_TTL);
            Request delayed = member.next(ENQUEUE);
            stream.emit("claims", granted(delayed.body().get("acquire"), 11));
            stream.emit("claims", granted(claim, 12));
            await(first); // The client has read both events.
            delayed.grant(0);
            assertToken(11, second);
            assertToken(12, first);
        }
    }

    @Test
    void aMissingClaimIsRepeatedWithTheSameNumbers() throws Exception {
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            var request = waiter.async().lock(name, LONG_TTL);
            Json claim = member.next(ENQUEUE).grant(0);
            member.next("streams/watch").start()
                    .emit("claims", granted(claim, 10).put("snapshot", true).put("claims", List.of()));
            Json repeated = member.next(ENQUEUE).grant(11);
            assertEquals(Claims.Key.from(claim), Claims.Key.from(repeated));
            assertEquals(List.of(1L, 1L), List.of(claim.number("sequence"), repeated.number("sequence")));
            assertToken(11, request);
        }
    }

    @Test
    void anIdleLeaseServesAnotherNameAndIsReplacedIfItHasEnded() throws Exception {
        try (var member = new ScriptedMember(); var busy = member.client()) {
            var cycles = new AtomicInteger();
            eventually("a lease is reused", () -> {
                var request = busy.async().tryLock(name + cycles.incrementAndGet(), LONG_TTL);
                Request acquire = member.next("locks/acquire");
                boolean isReused = (int) acquire.body().get("acquire").number("attempt") == 2;
                assertEquals(isReused ? 2 : 1, acquire.body().get("acquire").number("sequence"));
                if (isReused) {
                    acquire.reject(404, "lease_not_found");
                    acquire = member.next("locks/acquire");
                }
                assertEquals(1, (int) acquire.grant(7).number("attempt"));
                assertToken(7, request.thenApply(Optional::orElseThrow));
                return isReused;
            });
        }
    }

    @Test
    void aRejectionAfterTheReleaseSparesTheNextLockOfTheLease() throws Exception {
        try (var member = new ScriptedMember(); var busy = member.client()) {
            eventually("a lease is reused", () -> {
                var first = busy.async().lock(name, LONG_TTL);
                long lease = member.next(ENQUEUE).grant(7).number("lease");
                assertToken(7, first);
                var second = busy.async().lock(name, LONG_TTL);
                boolean isReused = member.next(ENQUEUE).grant(8).number("lease") == lease;
                try (var lock = await(second)) {
                    await(first).hold().lose();
                    assertTrue(lock.isSafe());
                }
                return isReused;
            });
        }
    }

    @Test
    void aReleaseThatMeetsAnOutageIsRepeatedBeforeTheRevocation() throws Exception {
        try (var member = new ScriptedMember(); var holder = member.builder().timeout(TIMEOUT).build()) {
            member.intercept("locks/downgrade");
            var request = holder.async().lock(name, LONG_TTL);
            member.next(ENQUEUE).grant(7);
            Lock lock = await(request);
            var downgrade = lock.downgradeAsync();
            member.next("locks/downgrade");
            downgrade.cancel(true);
            assertThrows(UnknownOutcomeException.class, lock::close);
            assertFalse(member.hasPending("leases/revoke"));
            member.resume("locks/downgrade");
            assertEquals(ScriptedMember.SHARED_TOKEN, member.next("locks/release").body().number("token"));
            member.next("leases/revoke");
        }
    }

    @Test
    void aDeferredRunIsRecordedBeforeItsJobStarts() throws Exception {
        try (var member = new ScriptedMember(); var runner = member.client()) {
            member.intercept(START_RUN);
            var run = runner.async().runOnce(name, "run", LONG_TTL, lock -> { });
            assertTrue(member.next(ENQUEUE).grant(7).flag("deferRun"));
            member.next(START_RUN).reject(504, "unknown");
            Request repeated = member.next(START_RUN);
            assertFalse(run.isDone());
            member.accept(repeated);
            assertEquals(RunOutcome.RAN, await(run));

            run = runner.async().runOnce(name, "immediate", LONG_TTL, lock -> { });
            member.next(ENQUEUE).respond(200, Json.object().put("token", 8).put("runStarted", true));
            assertEquals(RunOutcome.RAN, await(run));
        }
    }

    @Test
    void onlyLockHeldProvesThatAStartHasNotUsedUpTheRun() throws Exception {
        try (var member = new ScriptedMember(); var runner = member.client()) {
            member.intercept(START_RUN);
            var run = runner.async().runOnce(name, "run", LONG_TTL, lock -> { });
            member.next(ENQUEUE).grant(7);
            member.next(START_RUN).reject(409, "lock_held");
            assertEquals(RunOutcome.CLAIMED_ELSEWHERE, await(run));
            member.next("locks/cancel");

            run = runner.async().runOnce(name, "run", LONG_TTL, lock -> { });
            member.next(ENQUEUE).grant(8);
            member.next(START_RUN).reject(409, "not_holder");
            member.next(ENQUEUE).reject(409, "lock_held");
            assertEquals(RunOutcome.UNKNOWN, await(run));
        }
    }

    /** Returns the event of a grant whose token is its revision. */
    static Json granted(Json claim, long revision) {
        return Json.object().put("id", "0").put("revision", revision)
                .put("claims", List.of(claim.copy().put("token", revision)));
    }

    private static void assertToken(long token, Future<Lock> request) throws Exception {
        try (var lock = await(request)) {
            assertEquals(token, lock.token());
        }
    }
}
