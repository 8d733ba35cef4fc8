package holdfast;

import java.util.function.BooleanSupplier;

/**
 * What the client knows about one lease. The time of a renewal counts from when the request was sent.
 *
 * <p>A lease serves one lock claim at a time. One monitor guards the safe time and the claim, so a renewal
 * cannot make a grant look safe without its verdict being applied too.
 *
 * <pre>
 * no claim --startClaim--> waiting --tryHold--> holding --endClaim--> no claim --markIdle--> idle
 *                           ^---------------------------startClaim----------------------------'
 * </pre>
 */
final class Lease {
    /**
     * The part of a response that concerns one lease.
     *
     * @param instances the number of instances under the lease, or -1 if the member did not report it
     * @param sequence the lease's sequence number in the cluster
     */
    record Renewal(Timestamp sent, boolean isExtended, Verdict verdict, long instances, long sequence) {
    }

    /** The lock that a lease holds. The methods run under the lease's monitor, so they must not block. */
    interface Holder {
        Belief belief();

        void signalLoss();
    }

    private record HoldLimit(Timestamp start, long millis) {
        long remainingMillis() {
            return millis - start.elapsedMillis();
        }

        String cause() {
            return "it has reached its maximum hold time of " + millis + " ms";
        }
    }

    private final long id;
    private final long ttlMillis;
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    /** The renewal with the latest send time that has extended the lease. */
    private Renewal last;
    private String endCause;
    private Reason revocationReason;
    private long sequence;
    /** 0 without a claim. */
    private long attempt;
    private long lastAttempt;
    /** What the renewals of an idle lease state. Null unless the lease is idle. */
    private Belief idleBelief;
    /** Null unless the claim is holding. */
    private Holder holder;
    /** Null unless the claim is holding and has a maximum hold time. */
    private HoldLimit holdLimit;
    /** The verdict that the waiting claim has not taken yet. */
    private Verdict verdict = Verdict.NONE;
    private Runnable observer = () -> { };

    Lease(long id, long ttlMillis, Timestamp sent) {
        this.id = id;
        this.ttlMillis = ttlMillis;
        last = new Renewal(sent, true, Verdict.NONE, -1, 0);
    }

    long id() {
        return id;
    }

    long ttlMillis() {
        return ttlMillis;
    }

    // Safety

    /** The margin of 10% covers the difference between the clock rates of the client and the leader. */
    static long safePart(long millis) {
        return millis * 9 / 10;
    }

    long safeMillis() {
        return monitor.get(() -> Math.min(safePart(ttlMillis) - last.sent().elapsedMillis(), holdMillis()));
    }

    private long holdMillis() {
        return holdLimit == null ? Long.MAX_VALUE : holdLimit.remainingMillis();
    }

    boolean isSafe() {
        return monitor.get(() -> !hasEnded() && (holder != null || safeMillis() > 0));
    }

    /** Also ends a lock's lease whose safe time has passed, so a late renewal cannot revive the lock. */
    boolean hasEnded() {
        monitor.enter();
        try (monitor) {
            if (endCause == null && holder != null && safeMillis() <= 0) {
                boolean isOverdue = holdMillis() <= 0;
                revocationReason = isOverdue ? null : Reason.LOST_CONTACT;
                end(isOverdue ? holdLimit.cause() : "its lease was not renewed in time");
            } else if (endCause == null && isIdle() && safeMillis() <= 0) {
                end("its idle lease could not be renewed");
            }
            return endCause != null;
        }
    }

    String endCause() {
        return monitor.get(() -> endCause);
    }

    /** Returns null unless the lease has ended because the safe time of its held lock passed. */
    Reason revocationReason() {
        return monitor.get(() -> revocationReason);
    }

    /** Stops the renewals for good. */
    void end(String cause) {
        monitor.update(() -> {
            if (endCause == null) {
                endCause = cause;
                observer.run();
                if (holder != null) {
                    holder.signalLoss();
                }
            }
        });
    }

    /** Checks the condition and ends the lease in one step, which {@link #endClaim} cannot interrupt. */
    void endUnless(BooleanSupplier condition, String cause) {
        monitor.run(() -> {
            if (!condition.getAsBoolean()) {
                end(cause);
            }
        });
    }

    // Renewals

    long millisUntilRenewal() {
        return monitor.get(() -> ttlMillis / 3 - last.sent().elapsedMillis());
    }

    /** Returns the pause before the next attempt, which grows unless a held lock depends on the renewal. */
    long retryMillis(int earlierFailures) {
        long shortest = Math.max(5, Math.min(ttlMillis / 20, 250));
        long grown = Math.min(shortest << Math.min(earlierFailures, 32), ttlMillis / 6);
        return isHolding() ? shortest : Math.max(shortest, grown);
    }

    /** Returns the lease's entry for a renewal that is sent now. */
    Belief belief() {
        return monitor.get(() -> idleBelief != null ? idleBelief
                : holder != null ? holder.belief() : new Belief(attempt, 0, false));
    }

    /** Applies responses in any order. A verdict counts only if the stated belief is still current. */
    void apply(Belief stated, Renewal renewal) {
        monitor.update(() -> {
            boolean isCurrent = stated.equals(belief());
            if (renewal.verdict().status() == Verdict.Status.LOST) {
                if (isCurrent) {
                    endByCluster("the cluster did not confirm its grant");
                }
            } else if (!renewal.isExtended()) {
                endByCluster("its lease has expired or was revoked");
            } else if (renewal.sent().isAfter(last.sent()) && !hasEnded()) {
                last = renewal;
                verdict = isCurrent && holder == null ? renewal.verdict() : Verdict.NONE;
                observer.run();
            }
        });
    }

    /** The cluster counts the maximum hold time from the grant, so it reaches the limit first. */
    private void endByCluster(String cause) {
        end(holdMillis() < ttlMillis / 3 ? cause + ", probably because " + holdLimit.cause() : cause);
    }

    Renewal lastRenewal() {
        return monitor.get(() -> last);
    }

    /** Waits for the next renewal, the end of the lease, or a condition that {@link #wake} announces. */
    void awaitRenewal(BooleanSupplier orCondition) throws InterruptedException {
        monitor.enter();
        try (monitor) {
            Renewal previous = last;
            while (last == previous && endCause == null && !orCondition.getAsBoolean()) {
                monitor.await();
            }
        }
    }

    void wake() {
        monitor.update(() -> { });
    }

    // The order of requests

    long nextSequence() {
        return monitor.get(() -> ++sequence);
    }

    long lastSequence() {
        return monitor.get(() -> sequence);
    }

    // The claim

    /**
     * Starts a claim with the latest sequence number.
     *
     * @param onChange runs under the monitor after each renewal and at the end of the lease, while the claim
     *     is waiting
     */
    void startClaim(long claimAttempt, Runnable onChange) {
        monitor.run(() -> {
            attempt = claimAttempt;
            lastAttempt = claimAttempt;
            idleBelief = null;
            verdict = Verdict.NONE;
            observer = onChange;
        });
    }

    /** Records that the cluster has confirmed the end of the claim. */
    void markIdle() {
        monitor.run(() -> idleBelief = Belief.finished(lastAttempt));
    }

    boolean isIdle() {
        return monitor.get(() -> idleBelief != null);
    }

    Verdict takeVerdict() {
        monitor.enter();
        try (monitor) {
            Verdict taken = verdict;
            verdict = Verdict.NONE;
            return taken;
        }
    }

    /** Returns false if too little safe time remains for the work, or if a verdict is pending. */
    boolean canHold() {
        return monitor.get(() -> endCause == null && safeMillis() > ttlMillis / 3
                && verdict.status() == Verdict.Status.NONE);
    }

    /** Marks the start of the work if {@link #canHold} is true. */
    boolean tryHold(Holder lock) {
        monitor.enter();
        try (monitor) {
            boolean canStart = canHold();
            if (canStart) {
                holder = lock;
                observer = () -> { };
            }
            return canStart;
        }
    }

    boolean isHolding() {
        return monitor.get(() -> holder != null);
    }

    /** Ends the lease if its claim is still holding after this time. */
    void limitHold(Timestamp start, long millis) {
        monitor.run(() -> holdLimit = new HoldLimit(start, millis));
    }

    /** Marks the end of the wait or of the work, and returns whether the lease was safe throughout. */
    boolean endClaim() {
        monitor.enter();
        try (monitor) {
            boolean wasSafe = !hasEnded();
            attempt = 0;
            holder = null;
            holdLimit = null;
            verdict = Verdict.NONE;
            observer = () -> { };
            return wasSafe;
        }
    }
}
