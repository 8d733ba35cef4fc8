package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.ScriptedMember.Request;
import java.io.IOException;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The times at which a client renews a lease and reports a loss, on a clock that the test advances. */
class TimingTest extends ServerTestBase {
    private static final String GRANT = "leases/grant";
    private static final String ENQUEUE = "locks/enqueue";
    private static final String RENEW = "leases/keepAlive";

    /** The milliseconds of docs/internals/client-protocol.md. This SDK gives an attempt at least 100 ms. */
    enum Schedule {
        SHORTEST(100, 33, 100, 5, 90),
        UNEVEN(101, 33, 100, 5, 90),
        SHORT(1200, 400, 200, 60, 1080),
        DEFAULT(10_000, 3333, 1666, 250, 9000),
        LONG(60_000, 20_000, 5000, 250, 54_000);

        final long ttl;
        final long renewal;
        final long late;
        final long pause;
        final long safe;

        Schedule(long ttl, long renewal, long late, long pause, long safe) {
            this.ttl = ttl;
            this.renewal = renewal;
            this.late = late;
            this.pause = pause;
            this.safe = safe;
        }

        LockOptions options() {
            return LockOptions.defaults().ttl(Duration.ofMillis(ttl));
        }
    }

    @ParameterizedTest
    @EnumSource(Schedule.class)
    @Retention(RetentionPolicy.RUNTIME)
    @interface ForEachTtl {
    }

    private final ManualClock clock = new ManualClock();
    private final List<CompletableFuture<Lock>> requests = new ArrayList<>();
    private ScriptedMember member;
    private HoldfastClient timed;

    @BeforeEach
    void startMember() throws IOException {
        member = new ScriptedMember();
        member.intercept(RENEW);
        timed = clock.client(member.builder());
    }

    @AfterEach
    void stopMember() {
        timed.close();
        // A held lock would keep the client running.
        requests.forEach(request -> request.thenCompose(Lock::closeAsync).exceptionally(lost -> null).join());
        member.close();
    }

    @ForEachTtl
    void theFirstSafeTimeUsesTheSendTimeAndTheGrantedTtl(Schedule times) throws Exception {
        member.intercept(GRANT);
        var request = request(name, LONG_TTL);
        Request first = member.next(GRANT);
        clock.advance(times.pause);
        first.reject(503, "unavailable");
        member.next(GRANT).respond(200,
                Json.object().put("lease", 1).put("ttlMs", times.ttl).put("featureLevel", 14));
        Request enqueue = member.next(ENQUEUE);
        clock.advance(times.pause);
        enqueue.grant(7);
        assertLossIn(times.safe - 2 * times.pause, await(request));
    }

    @ForEachTtl
    void aRenewalIsDueAndCountsFromItsSendTime(Schedule times) throws Exception {
        Lock lock = hold(times);
        long delay = 0;
        for (int i = 0; i < 4; i++) {
            Request renewal = assertRenewal(times.renewal - delay, times.renewal - delay);
            delay = Math.min(times.late, times.renewal) - 1;
            clock.advance(delay);
            confirm(renewal);
        }
        assertLossIn(times.safe - delay, lock);
    }

    @ForEachTtl
    void theWorkOfALeaderIsInterruptedAtTheSafeTime(Schedule times) throws Exception {
        var started = new CompletableFuture<Leadership>();
        var interrupted = new CompletableFuture<Void>();
        timed.async().lead(name, "me", times.options(), leadership -> {
            started.complete(leadership);
            assertThrows(InterruptedException.class, () -> Thread.sleep(2 * LIMIT.toMillis()));
            interrupted.complete(null);
        });
        member.next(ENQUEUE).grant(7);
        Leadership leadership = await(started);
        clock.advance(times.safe - 1);
        assertTrue(leadership.isSafe());
        assertFalse(interrupted.isDone());
        clock.advance(1);
        await(interrupted);
    }

    @Test
    void aSafeTimeThatPassesDuringAScanIsReportedWithinAMillisecond() throws Exception {
        boolean hasTicked = true;
        for (int read = 1; hasTicked; read++) {
            Lock lock = hold(Schedule.SHORTEST);
            Request renewal = assertRenewal(Schedule.SHORTEST.renewal, Schedule.SHORTEST.renewal);
            clock.advance(Schedule.SHORTEST.safe - Schedule.SHORTEST.renewal - 1);
            hasTicked = clock.scanAndTickAtRead(read);
            clock.advance(1);
            assertTrue(isSignalled(lock), "the time passed at read " + read);
            member.accept(renewal);
            clock.awaitOpenRenewals(0);
            assertThrows(LockLostException.class, lock::close);
        }
    }

    /** The jump keeps the scheduler from detecting the loss before the response arrives. */
    @ForEachTtl
    void aResponseAtTheSafeTimeDoesNotReviveTheLock(Schedule times) throws Exception {
        Lock lock = hold(times);
        Request renewal = assertRenewal(times.renewal, times.renewal);
        clock.jump(times.safe - times.renewal);
        member.accept(renewal);
        eventually("the response is processed", () -> isSignalled(lock) || member.hasPending(RENEW));
        assertLost(lock);
    }

    @ForEachTtl
    void aResponseBeforeTheSafeTimeExtendsTheLock(Schedule times) throws Exception {
        Lock lock = hold(times);
        Request renewal = assertRenewal(times.renewal, times.renewal);
        clock.jump(times.safe - times.renewal - 1);
        member.accept(renewal);
        member.next(RENEW); // The next renewal is overdue.
        assertLossIn(times.renewal + 1, lock);
    }

    @ParameterizedTest
    @EnumSource(names = {"SHORT", "DEFAULT", "LONG"})
    void aLateRenewalIsRepeatedTwiceBeforeTheLoss(Schedule times) throws Exception {
        Lock lock = hold(times);
        Request first = assertRenewal(times.renewal, times.renewal);
        assertEquals(times.late - Math.min(times.late / 8, 200),
                first.body().get("call").number("timeoutMs"));
        assertRenewal(times.late + times.pause / 2, times.late + times.pause);
        confirm(assertRenewal(times.late + times.pause / 2, times.late + times.pause));
        assertLossIn(times.safe, lock);
    }

    @ForEachTtl
    void aHolderRepeatsAFailedRenewalAfterAConstantPause(Schedule times) throws Exception {
        hold(times);
        Request renewal = assertRenewal(times.renewal, times.renewal);
        for (int i = 0; i < 5; i++) {
            renewal = assertRepetition(renewal, times.pause);
        }
    }

    @ForEachTtl
    void aWaiterDoublesThePauseUpToASixthOfTheTtl(Schedule times) throws Exception {
        queue(times);
        Request renewal = assertRenewal(times.renewal, times.renewal);
        for (int i = 0; i < 5; i++) {
            renewal = assertRepetition(renewal, Math.min(times.pause << i, times.ttl / 6));
        }
    }

    @ForEachTtl
    void aWaiterOutlastsItsSafeTime(Schedule times) throws Exception {
        Future<Lock> request = queue(times).request();
        clock.jump(10 * times.ttl);
        clock.advance(Math.min(times.renewal, 500));
        member.judge("held", 7);
        confirm(member.next(RENEW));
        assertLossIn(times.safe, await(request));
    }

    @ForEachTtl
    void theWorkStartsWithMoreThanAThirdOfTheTtl(Schedule times) throws Exception {
        Waiter waiter = queue(times);
        grantWith(times.ttl / 3 + 1, times, waiter);
        assertLossIn(times.ttl / 3 + 1, await(waiter.request()));
    }

    @ForEachTtl
    void aGrantWithAThirdOfTheTtlWaitsForARenewal(Schedule times) throws Exception {
        Waiter waiter = queue(times);
        Request renewal = grantWith(times.ttl / 3, times, waiter);
        member.judge("held", 12);
        confirm(renewal);
        Lock lock = await(waiter.request());
        assertEquals(12, lock.token());
        assertLossIn(times.safe, lock);
    }

    @Test
    void aGrantThatTheNextRenewalLacksIsDiscarded() throws Exception {
        Waiter waiter = queue(Schedule.DEFAULT);
        Request renewal = grantWith(0, Schedule.DEFAULT, waiter);
        member.judge("absent", 0);
        confirm(renewal);
        eventually("the request is repeated", () -> waiter.request().isDone() || member.hasPending(ENQUEUE));
        assertFalse(waiter.request().isDone());
    }

    @Test
    void aGrantThatStaysUnsafeIsGivenBackAfterOneTtl() throws Exception {
        Waiter waiter = queue(Schedule.SHORTEST);
        grantWith(0, Schedule.SHORTEST, waiter);
        clock.advance(Schedule.SHORTEST.ttl);
        RenewalsTest.assertStartsAgain(member, Claims.Key.from(waiter.claim()));
        assertFalse(waiter.request().isDone());
    }

    @ForEachTtl
    void aCheckNoticesASuspendImmediately(Schedule times) throws Exception {
        Lock lock = hold(times);
        clock.jump(times.safe - 1);
        assertTrue(lock.isSafe());
        clock.jump(1);
        assertFalse(lock.isSafe());
        clock.jump(-times.safe);
        assertLost(lock);
    }

    @ForEachTtl
    void aReleaseNoticesASuspend(Schedule times) throws Exception {
        Lock lock = hold(times);
        clock.jump(times.safe);
        assertThrows(LockLostException.class, lock::close);
    }

    @ForEachTtl
    void aSuspendIsReportedWithinHalfASecondAndEndsTheRenewals(Schedule times) throws Exception {
        Lock lock = hold(times);
        clock.jump(times.safe);
        clock.advance(500);
        assertLost(lock);
        assertEquals(0, clock.openRenewals());
    }

    @ForEachTtl
    void settingTheWallClockBackChangesNoTime(Schedule times) throws Exception {
        Lock lock = hold(times);
        clock.jump(-Duration.ofHours(1).toMillis());
        assertRenewal(times.renewal, times.renewal);
        assertLossIn(times.safe - times.renewal, lock);
    }

    private Future<Lock> request(String lock, LockOptions options) {
        var request = timed.async().lock(lock, options);
        requests.add(request);
        return request;
    }

    private Lock hold(Schedule times) throws Exception {
        var request = request(name, times.options());
        member.next(ENQUEUE).grant(7);
        return await(request);
    }

    private record Waiter(Future<Lock> request, Json claim, Request stream) {
    }

    private Waiter queue(Schedule times) throws Exception {
        var request = request(name, times.options());
        Json claim = member.next(ENQUEUE).grant(0);
        return new Waiter(request, claim, member.next("streams/watch").start());
    }

    /** Delivers the token 11 when the given part of the safe time remains. Returns the one open renewal. */
    private Request grantWith(long remaining, Schedule times, Waiter waiter) throws Exception {
        clock.advance(times.renewal - 1);
        clock.jump(times.safe - times.renewal - remaining);
        Request renewal = assertRenewal(1, 1);
        // The grant of a second lock shows that the client has read the first grant.
        var second = request(name + 2, LONG_TTL);
        Json claim = member.next(ENQUEUE).grant(0);
        waiter.stream().emit("claims", ClaimsTest.granted(waiter.claim(), 11));
        waiter.stream().emit("claims", ClaimsTest.granted(claim, 13));
        await(second);
        return renewal;
    }

    private void confirm(Request renewal) throws Exception {
        int open = clock.openRenewals();
        member.accept(renewal);
        clock.awaitOpenRenewals(open - 1);
    }

    private Request assertRepetition(Request renewal, long pause) throws Exception {
        renewal.reject(503, "unavailable");
        clock.awaitOpenRenewals(0);
        return assertRenewal(pause / 2, pause);
    }

    /** Checks that the next attempt starts between two times from now. The clock stops at that attempt. */
    private Request assertRenewal(long earliest, long latest) throws Exception {
        int open = clock.openRenewals();
        clock.advance(earliest - 1);
        assertEquals(open, clock.openRenewals(), "a renewal started before " + earliest + " ms");
        for (Deadline end = clock.in(latest - earliest + 1); clock.openRenewals() == open; clock.step(end)) {
            assertFalse(end.hasPassed(), "no renewal started within " + latest + " ms");
        }
        return member.next(RENEW);
    }

    private void assertLossIn(long millis, Lock lock) throws Exception {
        clock.advance(millis - 1);
        assertFalse(isSignalled(lock), "the lock was lost before " + millis + " ms");
        assertTrue(lock.isSafe());
        clock.advance(1);
        assertLost(lock);
    }

    /** Checks the signal first, because {@code isSafe} would detect the loss itself. */
    private static void assertLost(Lock lock) throws Exception {
        assertTrue(isSignalled(lock), "the loss was not reported");
        var callback = new CompletableFuture<Void>();
        lock.onLost(() -> callback.complete(null));
        await(callback);
        assertFalse(lock.isSafe());
        assertThrows(LockLostException.class, lock::close);
    }

    /** Returns whether the callbacks of {@code onLost} have been started. */
    private static boolean isSignalled(Lock lock) {
        return lock.hold().stopSignal().isDone();
    }
}
