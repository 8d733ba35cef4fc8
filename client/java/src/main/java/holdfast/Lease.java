package holdfast;

import java.util.function.BooleanSupplier;

/** What the client knows about one lease. The time of a renewal counts from when the request was sent. */
final class Lease {
    /** An acknowledged renewal. The instance count is negative if the member did not report it. */
    record Renewal(Timestamp sent, long instances) {
    }

    private final long id;
    private final long ttlMillis;
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    private Renewal last;
    private String endCause;
    /** Non-null while the lease holds a lock. It must not block, because it runs under the monitor. */
    private Runnable onLoss;
    private Runnable observer = () -> { };
    private long retryMillis;

    Lease(long id, long ttlMillis, Timestamp sent) {
        this.id = id;
        this.ttlMillis = ttlMillis;
        last = new Renewal(sent, -1);
    }

    long id() {
        return id;
    }

    long ttlMillis() {
        return ttlMillis;
    }

    long millisUntilRenewal() {
        return monitor.get(() -> ttlMillis / 3 - last.sent().elapsedMillis());
    }

    /** The margin of 10% covers the difference between the clock rates of the client and the leader. */
    long safeMillis() {
        return monitor.get(() -> ttlMillis * 9 / 10 - last.sent().elapsedMillis());
    }

    boolean isSafe() {
        return monitor.get(() -> safeMillis() > 0 && !hasEnded());
    }

    /** Also ends a lock's lease whose safe time has passed, so a late renewal cannot revive the lock. */
    boolean hasEnded() {
        monitor.enter();
        try (monitor) {
            if (onLoss != null && safeMillis() <= 0) {
                end("its lease was not renewed in time");
            }
            return endCause != null;
        }
    }

    String endCause() {
        return monitor.get(() -> endCause);
    }

    void renewed(Renewal renewal) {
        monitor.update(() -> {
            if (!hasEnded()) {
                last = renewal;
                retryMillis = 0;
                observer.run();
            }
        });
    }

    /** Stops the renewals for good. */
    void end(String cause) {
        monitor.update(() -> {
            if (endCause == null) {
                endCause = cause;
                observer.run();
                if (onLoss != null) {
                    onLoss.run();
                }
            }
        });
    }

    /** Checks the condition and ends the lease in one step, which {@link #endHold} cannot interrupt. */
    void endUnless(BooleanSupplier condition, String cause) {
        monitor.run(() -> {
            if (!condition.getAsBoolean()) {
                end(cause);
            }
        });
    }

    /** Sets the action that runs after each renewal and at the end. It runs under the monitor. */
    void observe(Runnable action) {
        monitor.run(() -> observer = action);
    }

    /** Returns the pause after a failed renewal, which grows unless a held lock depends on the renewal. */
    long nextRetryMillis() {
        monitor.enter();
        try (monitor) {
            long shortest = Math.max(5, Math.min(ttlMillis / 20, 250));
            retryMillis = Math.max(shortest, onLoss != null ? 0 : Math.min(2 * retryMillis, ttlMillis / 6));
            return retryMillis;
        }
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

    /** Marks the start of the work, unless too little safe time remains. */
    boolean tryHold(Runnable lossAction) {
        monitor.enter();
        try (monitor) {
            boolean canStart = endCause == null && safeMillis() > ttlMillis / 3;
            onLoss = canStart ? lossAction : null;
            return canStart;
        }
    }

    /** Marks the end of the work, and returns whether the lease was safe throughout. */
    boolean endHold() {
        monitor.enter();
        try (monitor) {
            boolean wasSafe = !hasEnded();
            onLoss = null;
            return wasSafe;
        }
    }
}
