package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.Verdict.Status;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** How a lease applies responses that are late, reordered, or about an earlier belief. */
class LeaseTest implements Lease.Holder {
    private static final long MINUTE_MILLIS = 60_000;
    private static final long ATTEMPT = 5;
    private static final Belief WAITING = new Belief(ATTEMPT, 0, false);
    private static final Belief HOLDING = new Belief(ATTEMPT, 7, false);

    /** The lease is safe for 90 minutes after a renewal, and the work can start during the first 56. */
    private final Lease lease = new Lease(1, 100 * MINUTE_MILLIS, minutesAgo(50));
    private Belief belief = HOLDING;
    private int losses;

    @Override
    public Belief belief() {
        return belief;
    }

    @Override
    public void signalLoss() {
        losses++;
    }

    @BeforeEach
    void startClaim() {
        lease.nextSequence();
        lease.startClaim(ATTEMPT, () -> { });
    }

    @Test
    void aLostVerdictEndsTheLockForGood() {
        assertTrue(lease.tryHold(this));
        lease.apply(HOLDING, renewal(20, Status.LOST));
        lease.apply(HOLDING, renewal(10, Status.HELD));
        assertFalse(lease.isSafe());
        assertEquals(1, losses);
    }

    @Test
    void anEndedLeaseEndsTheLockWithoutAVerdict() {
        assertTrue(lease.tryHold(this));
        lease.apply(HOLDING, new Lease.Renewal(minutesAgo(10), false, Verdict.NONE, 0, 0));
        assertFalse(lease.isSafe());
        assertEquals(1, losses);
    }

    @Test
    void aRenewalThatCrossesTheGrantExtendsTheLeaseButLosesNothing() {
        assertTrue(lease.tryHold(this));
        lease.apply(WAITING, renewal(30, Status.LOST));
        assertSafeMinutes(40);
        lease.apply(WAITING, renewal(20, Status.ABSENT));
        assertSafeMinutes(70);
    }

    @Test
    void aRenewalThatCrossesADowngradeOrAReleaseLosesNothing() {
        assertTrue(lease.tryHold(this));
        belief = new Belief(ATTEMPT, 7, true);
        lease.apply(HOLDING, renewal(30, Status.LOST));
        assertTrue(lease.endClaim());
        lease.apply(belief, renewal(20, Status.LOST));
        assertSafeMinutes(40);
    }

    @Test
    void aVerdictOnAnEarlierClaimDoesNotReachTheNextClaim() {
        lease.endClaim();
        lease.startClaim(ATTEMPT + 1, () -> { });
        lease.apply(WAITING, renewal(10, Status.HELD));
        assertEquals(Verdict.NONE, lease.takeVerdict());
    }

    @Test
    void anOvertakenResponseChangesNeitherTheSafeTimeNorTheVerdict() {
        lease.apply(WAITING, renewal(10, Status.WAITING));
        lease.apply(WAITING, renewal(20, Status.HELD));
        lease.apply(Belief.NO_CLAIM, new Lease.Renewal(minutesAgo(30), true, Verdict.NONE, 0, 0));
        assertSafeMinutes(80);
        assertEquals(Status.WAITING, lease.takeVerdict().status());
    }

    @Test
    void theWorkCannotStartBeforeTheVerdictIsTaken() {
        lease.apply(WAITING, renewal(10, Status.ABSENT));
        assertFalse(lease.tryHold(this));
        assertEquals(Status.ABSENT, lease.takeVerdict().status());
        assertTrue(lease.tryHold(this));
    }

    private void assertSafeMinutes(long minutes) {
        assertTrue(lease.isSafe());
        assertEquals(minutes, Math.round((double) lease.safeMillis() / MINUTE_MILLIS));
    }

    private static Lease.Renewal renewal(long ageMinutes, Status status) {
        return new Lease.Renewal(minutesAgo(ageMinutes), status != Status.LOST,
                new Verdict(status, status == Status.HELD ? 7 : 0), 0, 1);
    }

    private static Timestamp minutesAgo(long minutes) {
        return Timestamp.ofWallMillis(System.currentTimeMillis() - minutes * MINUTE_MILLIS);
    }
}
