package holdfast;

import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Limits the connections that calls use at a time. Renewals and streams do not count. */
final class ConnectionLimit {
    static final int SHARED = 64;
    private static final int RESERVED = 8;
    /** These methods free resources, and a renewal may have to wait for a login. */
    private static final Set<String> URGENT =
            Set.of("locks/release", "locks/cancel", "leases/revoke", "registry/deregister", "auth/logIn");

    private final Semaphore shared = new Semaphore(SHARED, true);
    private final Semaphore reserved = new Semaphore(RESERVED, true);
    private volatile long progressNanos = System.nanoTime();

    /** Waits in FIFO order, and returns the semaphore that the caller must release. */
    Semaphore acquire(String method, Deadline deadline) throws Failure, InterruptedException {
        boolean isUrgent = URGENT.contains(method);
        if (isUrgent && shared.tryAcquire()) { // Without a timeout, tryAcquire overtakes the queue.
            return shared;
        }
        Semaphore permits = isUrgent ? reserved : shared;
        if (!permits.tryAcquire(deadline.remainingMillis(), TimeUnit.MILLISECONDS)) {
            throw Failure.unreachable("all " + SHARED + " connections of the client are in use");
        }
        return permits;
    }

    void recordProgress() {
        progressNanos = System.nanoTime();
    }

    /** Restarts a timeout at the last successful call, so that waiting in a moving queue is no failure. */
    Deadline extend(Deadline timeout) {
        long nanos = progressNanos + Math.min(timeout.totalMillis(), Deadline.MAX_MILLIS) * 1_000_000;
        return nanos - timeout.nanos() > 0 ? new Deadline(Clock.SYSTEM, nanos, timeout.totalMillis())
                : timeout;
    }
}
