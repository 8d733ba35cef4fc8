package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.ScriptedMember.Request;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Waiting for a lock through the claims watch, and the reuse of leases. */
class ClaimsTest extends ServerTestBase {
    private static final String ENQUEUE = "locks/enqueue";

    @Test
    void anOldGrantAndAGrantOfAnotherAttemptAreIgnored() throws Exception {
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            var request = waiter.async().lock(name, LONG_TTL);
            Json claim = accept(member.next(ENQUEUE), 0);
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
            Json claim = accept(member.next(ENQUEUE), 0);
            Request stream = member.next("streams/watch").start();
            var second = waiter.async().lock(name + 2, LONG_TTL);
            Request delayed = member.next(ENQUEUE);
            stream.emit("claims", granted(delayed.body().get("acquire"), 11));
            stream.emit("claims", granted(claim, 12));
            await(first); // The client has read both events.
            accept(delayed, 0);
            assertToken(11, second);
            assertToken(12, first);
        }
    }

    @Test
    void aMissingClaimIsRepeatedAndItsLeaseIsNotReused() throws Exception {
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            var request = waiter.async().lock(name, LONG_TTL);
            Json claim = accept(member.next(ENQUEUE), 0);
            member.next("streams/watch").start()
                    .emit("claims", granted(claim, 10).put("snapshot", true).put("claims", List.of()));
            assertEquals(Claims.Key.from(claim), Claims.Key.from(accept(member.next(ENQUEUE), 11)));
            assertToken(11, request);
            request = waiter.async().lock(name, LONG_TTL);
            assertNotEquals(claim.number("lease"), accept(member.next(ENQUEUE), 12).number("lease"));
            assertToken(12, request);
        }
    }

    @Test
    void anOlderMemberServesTheSameClaimOnAStream() throws Exception {
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            var request = waiter.async().lock(name, LONG_TTL);
            Request enqueue = member.next(ENQUEUE);
            enqueue.reject(404, "invalid_argument");
            Request stream = member.next("streams/acquire").start();
            assertEquals(Claims.Key.from(enqueue.body().get("acquire")),
                    Claims.Key.from(stream.body().get("acquire")));
            stream.emit("granted", Json.object().put("token", 7));
            assertToken(7, request);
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
                if (isReused) {
                    acquire.reject(404, "lease_not_found");
                    acquire = member.next("locks/acquire");
                }
                assertEquals(1, (int) accept(acquire, 7).number("attempt"));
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
                long lease = accept(member.next(ENQUEUE), 7).number("lease");
                assertToken(7, first);
                var second = busy.async().lock(name, LONG_TTL);
                boolean isReused = accept(member.next(ENQUEUE), 8).number("lease") == lease;
                try (var lock = await(second)) {
                    await(first).hold().lose();
                    assertTrue(lock.isSafe());
                }
                return isReused;
            });
        }
    }

    /** Responds at revision 10, and returns the claim. */
    private static Json accept(Request request, long token) throws IOException {
        request.respond(200, Json.object().put("token", token).put("revision", 10));
        return request.body().get("acquire");
    }

    private static Json granted(Json claim, long revision) {
        return Json.object().put("id", "0").put("revision", revision)
                .put("claims", List.of(claim.copy().put("token", revision)));
    }

    private static void assertToken(long token, Future<Lock> request) throws Exception {
        try (var lock = await(request)) {
            assertEquals(token, lock.token());
        }
    }
}
