package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTimeout;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.ScriptedMember.Request;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The lease and the connection that a client keeps for its next lock. */
class SparesTest extends ServerTestBase {
    private static final String ENQUEUE = "locks/enqueue";
    private static final String RENEW = "leases/keepAlive";
    private static final String REVOKE = "leases/revoke";

    private final ManualClock clock = new ManualClock();
    private ScriptedMember member;

    @BeforeEach
    void useScriptedMember() throws Exception {
        member = new ScriptedMember();
        client.close();
        client = clock.client(member.builder());
    }

    @AfterEach
    void stopMember() {
        client.close();
        member.close();
    }

    @Test
    void aLockAfterAPauseUsesTheSpareAndTheConnectionOfItsRenewals() throws Exception {
        Request first = cycle(LONG_TTL);
        member.judge("absent", 0);
        Json claim = renew().body().list("claims").get(0);
        assertTrue(claim.flag("finished"));
        assertEquals(first.body().get("acquire").number("attempt"), claim.number("attempt"));
        Request second = cycle(LONG_TTL);
        assertEquals(lease(first), lease(second));
        assertEquals(first.exchange().getRemoteAddress(), second.exchange().getRemoteAddress());
    }

    @Test
    void aHeldLockKeepsTheConnectionOfTheRenewalsToItself() throws Exception {
        var held = client.async().lock(name + "held", LONG_TTL);
        member.next(ENQUEUE).grant(7);
        Lock lock = await(held);
        assertNotEquals(renew().exchange().getRemoteAddress(), cycle(LONG_TTL).exchange().getRemoteAddress());
        lock.close();
    }

    @Test
    void aSpareEndsAfterFiveMinutes() throws Exception {
        LockOptions options = LONG_TTL.ttl(Duration.ofHours(1));
        long spare = lease(cycle(options));
        idleFor(299_999);
        assertEquals(spare, lease(cycle(options)));
        idleFor(300_000);
        assertRevoked(spare);
    }

    @Test
    void onlyTheFourNewestSparesStay() throws Exception {
        long oldest = lease(cycle(LONG_TTL.ttl(Duration.ofHours(9))));
        long fourth = lease(cycle(LONG_TTL));
        for (int hours = 1; hours <= 3; hours++) {
            cycle(LONG_TTL.ttl(Duration.ofHours(hours)));
        }
        idleFor(1000);
        assertRevoked(oldest);
        assertEquals(fourth, lease(cycle(LONG_TTL)));
    }

    @Test
    void aRevivedClaimEndsASpare() throws Exception {
        long revived = lease(cycle(LONG_TTL));
        member.judge("lost", 0);
        renew();
        assertRevoked(revived);
    }

    @Test
    void aBusyLockLeavesItsLeaseUnlessAnAttemptWasAmbiguous() throws Exception {
        var busy = client.async().tryLock(name, LONG_TTL);
        Request rejected = member.next("locks/acquire");
        rejected.reject(409, "lock_held");
        assertTrue(await(busy).isEmpty());
        client.async().tryLock(name, LONG_TTL);
        Request ambiguous = member.next("locks/acquire");
        assertEquals(lease(rejected), lease(ambiguous));
        ambiguous.reject(504, "unknown");
        member.next("locks/acquire").reject(409, "lock_held");
        assertRevoked(lease(rejected));
    }

    @Test
    void aLeaseIsNotReusedWhileARequestNamesIt() throws Exception {
        var outer = client.async().lock(name + "outer", LONG_TTL);
        long pinned = member.next(ENQUEUE).grant(7).number("lease");
        var inner = client.async().lock(name + "inner", LONG_TTL.inside(await(outer)));
        Request pending = member.next(ENQUEUE);
        await(outer).close();
        var other = client.async().lock(name + "other", LONG_TTL);
        assertNotEquals(pinned, member.next(ENQUEUE).grant(8).number("lease"));
        pending.grant(9);
        await(inner);
        assertEquals(pinned, lease(cycle(LONG_TTL)));
        await(inner).close();
        await(other).close();
    }

    @Test
    void aSpareNeitherReportsAnOutageNorDelaysClosing() throws Exception {
        cycle(LONG_TTL);
        member.intercept(RENEW);
        member.intercept(REVOKE);
        clock.suspend(RENEWAL_MILLIS);
        member.next(RENEW).reject(503, "unavailable");
        clock.awaitOpenRenewals(0);
        assertFalse(client.core.outage().isSuspected());
        assertTimeout(LIMIT.dividedBy(4), client::close);
    }

    private Request cycle(LockOptions options) throws Exception {
        var lock = client.async().lock(name, options);
        Request request = member.next(ENQUEUE);
        request.grant(7);
        await(lock).close();
        return request;
    }

    private Request renew() throws Exception {
        clock.suspend(RENEWAL_MILLIS);
        Request renewal = member.next(RENEW);
        clock.awaitOpenRenewals(0);
        idleFor(0);
        return renewal;
    }

    private void idleFor(long millis) throws Exception {
        clock.jump(millis);
        client.core.leases().idle().sweep();
    }

    private void assertRevoked(long lease) throws Exception {
        assertEquals(lease, member.next(REVOKE).body().number("lease"));
    }

    private static long lease(Request request) {
        return request.body().get("acquire").number("lease");
    }
}
