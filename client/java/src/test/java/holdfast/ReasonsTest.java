package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import holdfast.ScriptedMember.Request;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;

/** The parts of the reasons that the conformance suite does not reach. */
class ReasonsTest extends ServerTestBase {
    private static final String RELEASE = "locks/release";

    @Test
    void aRepeatedReleaseHasTheLastReasonInValidForm() throws Exception {
        try (var member = new ScriptedMember(); var owner = member.client()) {
            member.intercept(RELEASE);
            var request = owner.async().lock(name, LONG_TTL);
            member.next("locks/enqueue").grant(7);
            Lock lock = await(request);
            lock.markFailed(null);
            lock.markFailed("\ud800" + "😀".repeat(300));
            Future<Void> closed = lock.closeAsync();
            member.next(RELEASE).reject(504, "unknown");
            Request repeated = member.next(RELEASE);
            repeated.reject(409, "not_holder"); // The ambiguous attempt has released the lock.
            await(closed);
            assertEquals("?" + "😀".repeat(199), repeated.body().get("reason").text("text"));
        }
    }

    @Test
    void aJobReportsItsMarkOrItsErrorButNoRequestedStop() throws Exception {
        try (var member = new ScriptedMember(); var owner = member.client()) {
            Work<Lock, IOException> failing = lock -> {
                throw new IOException("secret");
            };
            start(member, owner, failing);
            assertEquals("java.io.IOException", member.next(RELEASE).body().get("reason").text("text"));
            start(member, owner, lock -> {
                lock.markFailed("disk full");
                failing.run(lock);
            });
            assertEquals("disk full", member.next(RELEASE).body().get("reason").text("text"));
            start(member, owner, lock -> {
                throw new IllegalStateException(new InterruptedException());
            });
            assertFalse(member.next(RELEASE).body().has("reason"));

            var started = new CompletableFuture<Void>();
            Future<?> job = start(member, owner, lock -> {
                started.complete(null);
                try {
                    Thread.sleep(2 * LIMIT.toMillis());
                } catch (InterruptedException e) {
                    failing.run(lock);
                }
            });
            await(started);
            job.cancel(true);
            assertFalse(member.next(RELEASE).body().has("reason"));
        }
    }

    private Future<?> start(ScriptedMember member, HoldfastClient owner, Work<Lock, ?> job) throws Exception {
        Future<?> result = owner.async().runOnce(name, "run", LONG_TTL, job);
        member.next("locks/enqueue").grant(7);
        return result;
    }
}
