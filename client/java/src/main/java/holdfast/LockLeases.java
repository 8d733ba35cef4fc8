package holdfast;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Supplies the leases of lock requests. Reusing the lease of a finished claim saves two of four writes. An
 * idle lease stays for a second. The newest one of each TTL is a spare, which stays for minutes.
 */
final class LockLeases {
    private static final long IDLE_MILLIS = 1000;
    private static final long SPARE_TTLS = 30;
    private static final long MAX_SPARE_MILLIS = 300_000;
    private static final int MAX_SPARES = 4;
    /** A sweep visits every idle lease. */
    private static final long MIN_SWEEP_MILLIS = 100;
    /** How long the revocation of a spare can delay closing the client. */
    private static final long CLOSE_MILLIS = 250;

    /** Only requests with the same TTL and credentials can use the same lease. */
    record Kind(long ttlMillis, int credentials) {
    }

    /** One acquisition under a lease. The number starts at 1. */
    record Use(Lease lease, Kind kind, long number) {
        static Use next(Lease lease, Kind kind) {
            return new Use(lease, kind, lease.nextSequence());
        }

        boolean isRepeated() {
            return number > 1;
        }
    }

    private record Idle(Lease lease, Kind kind, Timestamp since) {
        long remainingMillis(boolean isSpare) {
            long limit = isSpare ? Math.min(SPARE_TTLS * lease.ttlMillis(), MAX_SPARE_MILLIS) : IDLE_MILLIS;
            return limit - since.elapsedMillis();
        }
    }

    private final Core core;
    private final Monitor monitor = new Monitor();
    private final Set<CompletableFuture<?>> quietRevocations = ConcurrentHashMap.newKeySet();

    // Guarded by the monitor.
    /** Starts with the newest lease. */
    private final Deque<Idle> idle = new ArrayDeque<>();
    /** Counts the pending requests that name a lease as an enclosing hold. */
    private final Map<Long, Integer> pins = new HashMap<>();
    private boolean isSweepScheduled;
    private boolean isClosed;

    LockLeases(Core core) {
        this.core = core;
    }

    /**
     * A grant with a run or a minimum hold time outlasts its release. Such a request takes only a lease that
     * was just in use, because an outage would leave the grant in doubt. A lease grant fails harmlessly.
     */
    Optional<Use> take(Kind kind, boolean outlastsRelease) {
        monitor.enter();
        try (monitor) {
            for (Iterator<Idle> entries = idle.iterator(); entries.hasNext();) {
                Idle entry = entries.next();
                Lease lease = entry.lease();
                if (entry.kind().equals(kind) && !pins.containsKey(lease.id()) && !lease.hasEnded()
                        && lease.safeMillis() > lease.ttlMillis() / 2
                        && (!outlastsRelease || entry.since().elapsedMillis() <= IDLE_MILLIS)) {
                    entries.remove();
                    return Optional.of(Use.next(lease, kind));
                }
            }
            return Optional.empty();
        }
    }

    /** Requires the cluster's confirmation that the lease has no claim. */
    void put(Use use) {
        monitor.run(() -> {
            if (isClosed || use.lease().hasEnded() || use.number() == Integer.MAX_VALUE) {
                core.leases().dispose(use.lease());
                return;
            }
            use.lease().markIdle();
            idle.push(new Idle(use.lease(), use.kind(), core.clock().now()));
            sweepAfter(IDLE_MILLIS);
        });
    }

    /** Prevents the reuse of leases, whose next lock would appear to enclose the pending request. */
    void pin(List<Long> leases) {
        monitor.run(() -> leases.forEach(id -> pins.merge(id, 1, Integer::sum)));
    }

    void unpin(List<Long> leases) {
        monitor.run(() -> leases.forEach(
                id -> pins.computeIfPresent(id, (unused, count) -> count == 1 ? null : count - 1)));
    }

    void close() {
        monitor.run(() -> isClosed = true);
        sweep();
        if (!quietRevocations.isEmpty()) {
            core.tasks().schedule(CLOSE_MILLIS, () -> quietRevocations.forEach(job -> job.cancel(true)));
        }
    }

    /** Revokes the idle leases that have ended or whose time has passed. */
    void sweep() {
        monitor.run(() -> {
            Set<Long> spareTtls = new HashSet<>();
            long nextMillis = IDLE_MILLIS;
            for (int count = idle.size(); count > 0; count--) {
                Idle entry = idle.pop();
                Lease lease = entry.lease();
                boolean isSpare = spareTtls.size() < MAX_SPARES && spareTtls.add(lease.ttlMillis());
                long remaining = isClosed || lease.hasEnded() ? 0 : entry.remainingMillis(isSpare);
                if (remaining > 0) {
                    idle.addLast(entry);
                    nextMillis = Math.min(nextMillis, remaining);
                } else if (isSpare || entry.remainingMillis(false) <= 0) {
                    revokeQuietly(lease);
                } else {
                    core.leases().dispose(lease);
                }
            }
            sweepAfter(Math.max(nextMillis, MIN_SWEEP_MILLIS));
        });
    }

    private void sweepAfter(long millis) {
        if (!isSweepScheduled && !idle.isEmpty()) {
            isSweepScheduled = true;
            core.tasks().schedule(millis, () -> {
                monitor.run(() -> isSweepScheduled = false);
                sweep();
                if (monitor.get(() -> !idle.isEmpty())) {
                    core.members().reserveRenewalConnection(); // The next lock request borrows it.
                }
            });
        }
    }

    private void revokeQuietly(Lease lease) {
        CompletableFuture<?> job = core.leases().disposeQuietly(lease);
        quietRevocations.add(job);
        job.whenComplete((none, error) -> quietRevocations.remove(job));
    }
}
