package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.ScriptedMember.Request;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

/** Late renewals, and how waiters, holders and registrations act on the response to a renewal. */
class RenewalsTest extends ServerTestBase {
    private static final String ENQUEUE = "locks/enqueue";
    private static final String RENEW = "leases/keepAlive";
    /** The time after which a renewal of {@link #LONG_TTL} has been repeated. */
    private static final long LATE_MILLIS = 5250;

    private final ManualClock clock = new ManualClock();

    @Test
    void aLateAttemptStaysOpenAndKeepsItsConnection() throws Exception {
        try (var member = new ScriptedMember(); var slow = clock.client(member.builder())) {
            member.intercept(RENEW);
            var request = slow.async().lock(name, LONG_TTL);
            member.next(ENQUEUE).grant(0);
            member.next("streams/watch").start();
            Request late = nextRenewal(member);
            clock.advance(LATE_MILLIS);
            Request second = member.next(RENEW);
            assertNotEquals(late.exchange().getRemoteAddress(), second.exchange().getRemoteAddress());
            member.judge("held", 7);
            member.accept(late);
            try (var lock = await(request)) {
                assertEquals(7, lock.token());
                member.accept(second);
                Request next = nextRenewal(member);
                assertEquals(late.exchange().getRemoteAddress(), next.exchange().getRemoteAddress());
                member.accept(next);
            }
        }
    }

    @Test
    void aSlowRenewalGivesLaterCallsMoreTime() throws Exception {
        try (var member = new ScriptedMember(); var slow = clock.client(member.builder())) {
            member.intercept(RENEW);
            slow.async().lock(name, LONG_TTL);
            member.next(ENQUEUE).grant(0);
            member.next("streams/watch").start();
            Request renewal = nextRenewal(member);
            clock.advance(4000);
            member.judge("absent", 0);
            member.accept(renewal);
            // An attempt of a lock request usually has 3 s.
            assertTrue(member.next(ENQUEUE).body().get("call").number("timeoutMs") > 6500);
        }
    }

    @Test
    void theFirstRenewalTakesOverAnIdleConnection() throws Exception {
        try (var member = new ScriptedMember(); var holder = clock.client(member.builder())) {
            var request = holder.async().lock(name, LONG_TTL);
            Request enqueue = member.next(ENQUEUE);
            enqueue.grant(7);
            try (var lock = await(request)) {
                assertEquals(enqueue.exchange().getRemoteAddress(),
                        nextRenewal(member).exchange().getRemoteAddress());
                assertTrue(lock.isSafe());
            }
        }
    }

    @Test
    void aRenewalReportsTheGrantToAWaiterAndThenTheLoss() throws Exception {
        try (var member = new ScriptedMember(); var waiter = clock.client(member.builder())) {
            var request = waiter.async().lock(name, LONG_TTL);
            long attempt = member.next(ENQUEUE).grant(0).number("attempt");
            member.next("streams/watch").start();
            member.judge("held", 7);
            assertEquals(new Belief(attempt, 0, false), nextBelief(member));
            Lock lock = await(request);
            member.judge("lost", 0);
            assertEquals(new Belief(attempt, 7, false), nextBelief(member));
            var loss = new CompletableFuture<Void>();
            lock.onLost(() -> loss.complete(null));
            await(loss);
            assertContains(assertThrows(LockLostException.class, lock::close).getMessage(), "not confirm");
        }
    }

    @Test
    void aRenewalStatesADowngradeUntilItsResultArrives() throws Exception {
        try (var member = new ScriptedMember(); var holder = clock.client(member.builder())) {
            member.intercept("locks/downgrade");
            var request = holder.async().lock(name, LONG_TTL);
            long attempt = member.next(ENQUEUE).grant(7).number("attempt");
            try (var lock = await(request)) {
                var downgraded = lock.downgradeAsync();
                Request downgrade = member.next("locks/downgrade");
                assertEquals(new Belief(attempt, 7, true), nextBelief(member));
                downgrade.grant(8);
                await(downgraded);
                assertEquals(new Belief(attempt, 8, false), nextBelief(member));
            }
        }
    }

    @Test
    void aDowngradeReportsALossDuringTheCall() throws Exception {
        try (var member = new ScriptedMember(); var holder = clock.client(member.builder())) {
            member.intercept("locks/downgrade");
            var request = holder.async().lock(name, LONG_TTL);
            member.next(ENQUEUE).grant(7);
            var lock = await(request);
            var downgraded = lock.downgradeAsync();
            Request downgrade = member.next("locks/downgrade");
            member.judge("lost", 0);
            nextRenewal(member);
            var lost = new CompletableFuture<Void>();
            lock.onLost(() -> lost.complete(null));
            await(lost);
            downgrade.grant(8);
            assertFails(LockLostException.class, downgraded);
            assertThrows(LockLostException.class, lock::close);
        }
    }

    @Test
    void anAbsentClaimIsRepeatedAndALostClaimStartsAgain() throws Exception {
        try (var member = new ScriptedMember(); var waiter = clock.client(member.builder())) {
            waiter.async().lock(name, LONG_TTL);
            var key = Claims.Key.from(member.next(ENQUEUE).grant(0));
            member.next("streams/watch").start();
            member.judge("absent", 0);
            nextRenewal(member);
            assertEquals(key, Claims.Key.from(member.next(ENQUEUE).body().get("acquire")));
            member.judge("lost", 0);
            nextRenewal(member);
            assertStartsAgain(member, key);
        }
    }

    @Test
    void aRegistrationSendsItsHealthAgainAfterARestore() throws Exception {
        try (var member = new ScriptedMember(); var owner = clock.client(member.builder())) {
            var options = RegisterOptions.defaults().ttl(Duration.ofMinutes(10));
            var registration = owner.register(name, Instance.of("one", "127.0.0.1", 8081), options);
            assertEquals(1, member.next("registry/register").body().number("sequence"));
            registration.setHealth(Health.CRITICAL);
            assertEquals(2, member.next("registry/mark").body().number("sequence"));
            nextRenewal(member); // The response reports the number 1.
            Json again = member.next("registry/register").body();
            assertEquals(3, again.number("sequence"));
            assertEquals("critical", again.get("instance").text("health"));
            registration.close();
            assertTrue(member.next("registry/deregister").body().number("sequence") > 3);
        }
    }

    @Test
    void silentStreamsAreLoggedOnceAndLeaveTheRenewalsAlone() throws Exception {
        List<String> log = new CopyOnWriteArrayList<>();
        Logger logger = Logger.getLogger("holdfast");
        logger.setFilter(entry -> log.add(entry.getMessage()));
        try (var member = new ScriptedMember(); var waiter = clock.client(member.builder())) {
            waiter.async().lock(name, LONG_TTL);
            member.next(ENQUEUE).grant(0);
            Object connection = nextRenewal(member).exchange().getRemoteAddress();
            for (int i = 0; i < 4; i++) {
                member.next("streams/watch");
            }
            eventually("the proxy is logged", () -> log.stream().anyMatch(line -> line.contains("buffers")));
            assertEquals(connection, nextRenewal(member).exchange().getRemoteAddress());
            assertEquals(1, log.stream().filter(line -> line.contains("probably buffers")).count());
            assertFalse(log.stream().anyMatch(line -> line.contains("cluster is unavailable")));
        } finally {
            logger.setFilter(null);
        }
    }

    /** Waits until the client has processed all earlier renewals, and makes the next renewal due. */
    private Request nextRenewal(ScriptedMember member) throws Exception {
        clock.awaitOpenRenewals(0);
        clock.suspend(RENEWAL_MILLIS);
        return member.next(RENEW);
    }

    private Belief nextBelief(ScriptedMember member) throws Exception {
        Json claim = nextRenewal(member).body().list("claims").get(0);
        return new Belief(claim.number("attempt"), claim.number("token"), claim.flag("downgrading"));
    }

    static void assertStartsAgain(ScriptedMember member, Claims.Key key) throws Exception {
        Json cancel = member.next("locks/cancel").body();
        assertEquals(key, Claims.Key.from(cancel));
        assertEquals(1, cancel.number("sequence"));
        assertEquals(key.lease(), member.next("leases/revoke").body().number("lease"));
        eventually("a request has a new lease",
                () -> member.next(ENQUEUE).body().get("acquire").number("lease") != key.lease());
    }
}
