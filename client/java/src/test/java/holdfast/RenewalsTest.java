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
    /** A waiter survives the end of its safe time, so this TTL only makes its renewals frequent. */
    private static final LockOptions ONE_SECOND = LockOptions.defaults().ttl(Duration.ofSeconds(1));

    @Test
    void aLateAttemptStaysOpenAndKeepsItsConnection() throws Exception {
        try (var member = new ScriptedMember(); var slow = member.client()) {
            member.intercept(RENEW);
            var request = slow.async().lock(name, LONG_TTL.ttl(Duration.ofSeconds(12)));
            member.next(ENQUEUE).grant(0);
            member.next("streams/watch").start();
            Request late = member.next(RENEW);
            Request second = member.next(RENEW);
            assertNotEquals(late.exchange().getRemoteAddress(), second.exchange().getRemoteAddress());
            assertTrue(late.body().get("call").number("timeoutMs") < 2000);
            member.judge("held", 7);
            member.accept(late);
            try (var lock = await(request)) {
                assertEquals(7, lock.token());
                member.accept(second);
                Request next = member.next(RENEW);
                assertEquals(late.exchange().getRemoteAddress(), next.exchange().getRemoteAddress());
                member.accept(next);
            }
        }
    }

    @Test
    void aSlowRenewalGivesLaterCallsMoreTime() throws Exception {
        try (var member = new ScriptedMember(); var slow = member.client()) {
            member.intercept(RENEW);
            slow.async().lock(name, LONG_TTL.ttl(Duration.ofSeconds(18)));
            member.next(ENQUEUE).grant(0);
            member.next("streams/watch").start();
            Request renewal = member.next(RENEW);
            Thread.sleep(4000);
            member.judge("absent", 0);
            member.accept(renewal);
            // An attempt of a lock request usually has 3 s.
            assertTrue(member.next(ENQUEUE).body().get("call").number("timeoutMs") > 6500);
        }
    }

    @Test
    void theFirstRenewalTakesOverAnIdleConnection() throws Exception {
        try (var member = new ScriptedMember(); var holder = member.client()) {
            var request = holder.async().lock(name, LONG_TTL.ttl(Duration.ofSeconds(6)));
            Request enqueue = member.next(ENQUEUE);
            enqueue.grant(7);
            try (var lock = await(request)) {
                assertEquals(enqueue.exchange().getRemoteAddress(),
                        member.next(RENEW).exchange().getRemoteAddress());
                assertTrue(lock.isSafe());
            }
        }
    }

    @Test
    void aRenewalReportsTheGrantToAWaiterOnAnyRequestAndThenTheLoss() throws Exception {
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            var request = waiter.async().lock(name, SHORT_TTL);
            member.next(ENQUEUE).grant(0);
            member.next("streams/watch").start().emit("ended",
                    Json.object().put("id", "0").put("error", Json.object().put("code", "not_enabled")));
            long attempt = member.next("streams/acquire").start().body().get("acquire").number("attempt");
            member.judge("held", 7);
            Lock lock = await(request);
            assertEquals(new Belief(attempt, 0, false), nextBelief(member));
            eventually("a renewal states the token",
                    () -> nextBelief(member).equals(new Belief(attempt, 7, false)));
            member.judge("lost", 0);
            var loss = new CompletableFuture<Void>();
            lock.onLost(() -> loss.complete(null));
            await(loss);
            assertContains(assertThrows(LockLostException.class, lock::close).getMessage(), "not confirm");
        }
    }

    @Test
    void aRenewalStatesADowngradeUntilItsResultArrives() throws Exception {
        try (var member = new ScriptedMember(); var holder = member.client()) {
            member.intercept("locks/downgrade");
            var request = holder.async().lock(name, SHORT_TTL);
            long attempt = member.next(ENQUEUE).grant(7).number("attempt");
            try (var lock = await(request)) {
                lock.downgradeAsync();
                Request downgrade = member.next("locks/downgrade");
                eventually("a renewal states the downgrade",
                        () -> nextBelief(member).equals(new Belief(attempt, 7, true)));
                downgrade.grant(8);
                eventually("a renewal states the new token",
                        () -> nextBelief(member).equals(new Belief(attempt, 8, false)));
            }
        }
    }

    @Test
    void anAbsentClaimIsRepeatedAndALostClaimStartsAgain() throws Exception {
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            waiter.async().lock(name, ONE_SECOND);
            var key = Claims.Key.from(member.next(ENQUEUE).grant(0));
            member.judge("absent", 0);
            assertEquals(key, Claims.Key.from(member.next(ENQUEUE).body().get("acquire")));
            member.judge("lost", 0);
            assertStartsAgain(member, key);
        }
    }

    @Test
    void aGrantThatTheNextRenewalLacksIsDiscarded() throws Exception {
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            member.intercept(RENEW);
            var request = waiter.async().lock(name, SHORT_TTL);
            Json claim = member.next(ENQUEUE).grant(0);
            Request stream = member.next("streams/watch").start();
            Thread.sleep(SHORT_TTL.ttlMillis() * 2 / 3); // Too little safe time remains to start the work.
            stream.emit("claims", ClaimsTest.granted(claim, 11));
            member.judge("absent", 0);
            eventually("the request is repeated", () -> {
                member.accept(member.next(RENEW));
                return request.isDone() || member.hasPending(ENQUEUE);
            });
            assertFalse(request.isDone());
        }
    }

    @Test
    void aGrantThatCannotBeConfirmedIsGivenBack() throws Exception {
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            member.intercept(RENEW);
            var request = waiter.async().lock(name, ONE_SECOND);
            Json claim = member.next(ENQUEUE).grant(0);
            Request stream = member.next("streams/watch").start();
            Thread.sleep(ONE_SECOND.ttlMillis()); // The lease is not safe when the grant arrives.
            stream.emit("claims", ClaimsTest.granted(claim, 11));
            assertStartsAgain(member, Claims.Key.from(claim));
            assertFalse(request.isDone());
        }
    }

    @Test
    void aRegistrationSendsItsHealthAgainAfterARestore() throws Exception {
        try (var member = new ScriptedMember(); var owner = member.client()) {
            var options = RegisterOptions.defaults().ttl(Duration.ofSeconds(1));
            var registration = owner.register(name, Instance.of("one", "127.0.0.1", 8081), options);
            assertEquals(1, member.next("registry/register").body().number("sequence"));
            registration.setHealth(Health.CRITICAL);
            assertEquals(2, member.next("registry/mark").body().number("sequence"));
            Json again = member.next("registry/register").body(); // The renewals report the number 1.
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
        try (var member = new ScriptedMember(); var waiter = member.client()) {
            waiter.async().lock(name, LONG_TTL.ttl(Duration.ofSeconds(18)));
            member.next(ENQUEUE).grant(0);
            Object connection = member.next(RENEW).exchange().getRemoteAddress();
            while (member.hasPending("streams/watch")) {
                member.next("streams/watch");
            }
            member.next("streams/watch");
            member.next("streams/watch");
            eventually("the proxy is logged", () -> log.stream().anyMatch(line -> line.contains("buffers")));
            assertEquals(connection, member.next(RENEW).exchange().getRemoteAddress());
            assertEquals(1, log.stream().filter(line -> line.contains("probably buffers")).count());
            assertFalse(log.stream().anyMatch(line -> line.contains("cluster is unavailable")));
        } finally {
            logger.setFilter(null);
        }
    }

    private static Belief nextBelief(ScriptedMember member) throws InterruptedException {
        Json claim = member.next(RENEW).body().list("claims").get(0);
        return new Belief(claim.number("attempt"), claim.number("token"), claim.flag("downgrading"));
    }

    private static void assertStartsAgain(ScriptedMember member, Claims.Key key) throws Exception {
        Json cancel = member.next("locks/cancel").body();
        assertEquals(key, Claims.Key.from(cancel));
        assertEquals(1, cancel.number("sequence"));
        assertEquals(key.lease(), member.next("leases/revoke").body().number("lease"));
        eventually("a request has a new lease",
                () -> member.next(ENQUEUE).body().get("acquire").number("lease") != key.lease());
    }
}
