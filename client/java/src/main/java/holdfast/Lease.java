package holdfast;

import java.util.Optional;

/** What the client knows about one lease. The time of a renewal counts from when the request was sent. */
final class Lease {
    /** An acknowledged renewal. The instance count is negative if the member did not report it. */
    record Renewal(Timestamp sent, long instances) {
    }

    private final long id;
    private final long ttlMillis;

    // Guarded by this.
    private Renewal last;
    private String endCause;
    /** Non-null while the lease holds a lock. It must not block, because it runs under this monitor. */
    private Runnable onLoss;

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

    synchronized long millisUntilRenewal() {
        return ttlMillis / 3 - last.sent().elapsedMillis();
    }

    /** The margin of 10% covers the difference between the clock rates of the client and the leader. */
    synchronized long safeMillis() {
        return ttlMillis * 9 / 10 - last.sent().elapsedMillis();
    }

    synchronized boolean isSafe() {
        return safeMillis() > 0 && !hasEnded();
    }

    /** Also ends a lock's lease whose safe time has passed, so a late renewal cannot revive the lock. */
    synchronized boolean hasEnded() {
        if (onLoss != null && safeMillis() <= 0) {
            end("its lease was not renewed in time");
        }
        return endCause != null;
    }

    synchronized String endCause() {
        return endCause;
    }

    synchronized void renewed(Renewal renewal) {
        if (!hasEnded()) {
            last = renewal;
            notifyAll();
        }
    }

    /** Stops the renewals for good. */
    synchronized void end(String cause) {
        if (endCause == null) {
            endCause = cause;
            notifyAll();
            if (onLoss != null) {
                onLoss.run();
            }
        }
    }

    /** Waits for the next renewal. The result is empty if the lease has ended. */
    synchronized Optional<Renewal> awaitRenewal() throws InterruptedException {
        Renewal previous = last;
        while (last == previous && endCause == null) {
            wait();
        }
        return endCause == null ? Optional.of(last) : Optional.empty();
    }

    /** Waits until enough safe time remains to start work. Returns false if the lease or the time ends. */
    synchronized boolean hold(Runnable lossAction, Deadline deadline) throws InterruptedException {
        while (endCause == null) {
            if (safeMillis() > ttlMillis / 3) {
                onLoss = lossAction;
                return true;
            } else if (!deadline.waitOn(this)) {
                break;
            }
        }
        return false;
    }

    /** Marks the end of the work, and returns whether the lease was safe throughout. */
    synchronized boolean endHold() {
        boolean wasSafe = !hasEnded();
        onLoss = null;
        return wasSafe;
    }
}
