package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.ScriptedMember.Request;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Clusters below feature level 12, including a restore to such a cluster while the client runs. */
class FeatureLevelTest extends ServerTestBase {
    private static final String ENQUEUE = "locks/enqueue";
    private static final Instance INSTANCE = Instance.of("one", "127.0.0.1", 8081);
    private static final RegisterOptions RARELY_RENEWED =
            RegisterOptions.defaults().ttl(Duration.ofMinutes(10));

    @Test
    void aLeaseIsNotReusedAfterAClaimWithoutASequenceNumber() throws Exception {
        var clock = new ManualClock();
        try (var member = new ScriptedMember(); var busy = clock.client(member.builder())) {
            var first = busy.async().lock(name, LONG_TTL);
            Request ordered = member.next(ENQUEUE);
            ordered.reject(501, "not_enabled");
            Json repeated = member.next(ENQUEUE).grant(7);
            assertEquals(Claims.Key.from(ordered.body().get("acquire")), Claims.Key.from(repeated));
            assertFalse(repeated.has("sequence"));
            Lock lock = await(first);
            clock.suspend(RENEWAL_MILLIS); // The response reports level 12 again.
            clock.awaitOpenRenewals(0);
            lock.close();
            assertNotEquals(repeated.number("lease"), cycle(member, busy));
            member.restoreOldRelease();
            assertNotEquals(cycle(member, busy), cycle(member, busy));
        }
    }

    @Test
    void aReusedLeaseIsReplacedIfItsSequenceNumberIsRejected() throws Exception {
        try (var member = new ScriptedMember(); var busy = member.client()) {
            long before = cycle(member, busy);
            member.restoreOldRelease();
            assertNotEquals(before, cycle(member, busy));
        }
    }

    @Test
    void aRejectedRenewalIsRepeatedWithoutClaims() throws Exception {
        var clock = new ManualClock();
        try (var member = new ScriptedMember(); var waiter = clock.client(member.builder())) {
            waiter.async().lock(name, LONG_TTL);
            member.next(ENQUEUE).grant(0);
            clock.suspend(RENEWAL_MILLIS);
            assertTrue(member.next("leases/keepAlive").body().has("claims"));
            clock.awaitOpenRenewals(0);
            member.restoreOldRelease();
            clock.suspend(RENEWAL_MILLIS);
            assertFalse(member.next("leases/keepAlive").body().has("claims"));
        }
    }

    @Test
    void aLowerLevelMakesAnInstanceRegisterAgain() throws Exception {
        try (var member = new ScriptedMember(); var owner = member.client()) {
            owner.register(name, INSTANCE, RegisterOptions.defaults().ttl(Duration.ofSeconds(1)));
            long lease = member.next("registry/register").body().get("instance").number("lease");
            member.restoreOldRelease();
            assertEquals(lease, member.next("registry/register").body().get("instance").number("lease"));
        }
    }

    @Test
    void aCancellationAndAHealthReportAreRepeatedWithoutTheNumber() throws Exception {
        try (var member = new ScriptedMember(); var owner = member.client()) {
            var registration = owner.register(name, INSTANCE, RARELY_RENEWED);
            var request = owner.async().lock(name, LONG_TTL);
            member.next(ENQUEUE).grant(0);
            member.restoreOldRelease();
            request.cancel(true);
            assertFalse(member.next("locks/cancel").body().has("sequence"));
            registration.setHealth(Health.WARNING);
            assertFalse(member.next("registry/mark").body().has("sequence"));
        }
    }

    @Test
    void anInvalidHealthReportLeavesTheNextReportOrdered() throws Exception {
        try (var member = new ScriptedMember(); var owner = member.client()) {
            member.intercept("registry/mark");
            var registration = owner.register(name, INSTANCE, RARELY_RENEWED);
            var invalid = registration.setHealthAsync(Health.WARNING);
            member.next("registry/mark").reject(400, "invalid_argument");
            member.next("registry/mark").reject(400, "invalid_argument");
            assertFails(RejectedException.class, invalid);
            registration.setHealthAsync(Health.PASSING);
            Request next = member.next("registry/mark");
            member.accept(next);
            assertEquals(3, next.body().number("sequence"));
        }
    }

    /** Acquires and releases a lock, and returns its lease. */
    private long cycle(ScriptedMember member, HoldfastClient busy) throws Exception {
        var request = busy.async().lock(name, LONG_TTL);
        long lease = member.next(ENQUEUE).grant(7).number("lease");
        await(request).close();
        return lease;
    }
}
