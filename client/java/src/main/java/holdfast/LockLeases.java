package holdfast;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Supplies the leases of lock requests. Reusing the lease of a released lock saves two of four writes. */
final class LockLeases {
    private static final long IDLE_MILLIS = 1000;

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

    private record Idle(Lease lease, Deadline expiry) {
    }

    private final Core core;
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor. Each queue starts with its newest lease, and has one pending call of expire.
    private final Map<Kind, Deque<Idle>> idle = new HashMap<>();
    private boolean isClosed;

    LockLeases(Core core) {
        this.core = core;
    }

    Optional<Use> take(Kind kind) {
        monitor.enter();
        try (monitor) {
            for (Deque<Idle> queue = idle.get(kind); queue != null && !queue.isEmpty();) {
                Lease lease = queue.pop().lease();
                if (lease.isReusable() && lease.safeMillis() > lease.ttlMillis() / 2) {
                    return Optional.of(Use.next(lease, kind));
                }
                core.leases().dispose(lease);
            }
            return Optional.empty();
        }
    }

    /** Requires a confirmed release. */
    void put(Use use) {
        monitor.run(() -> {
            if (isClosed || !use.lease().isReusable() || use.number() == Integer.MAX_VALUE) {
                core.leases().dispose(use.lease());
                return;
            }
            idle.computeIfAbsent(use.kind(), kind -> {
                expireAfter(IDLE_MILLIS, kind);
                return new ArrayDeque<>();
            }).push(new Idle(use.lease(), Deadline.in(IDLE_MILLIS)));
        });
    }

    void close() {
        monitor.run(() -> {
            isClosed = true;
            idle.values().forEach(this::prune);
        });
    }

    private void expireAfter(long millis, Kind kind) {
        core.tasks().schedule(millis, () -> monitor.run(() -> expire(kind)));
    }

    private void expire(Kind kind) {
        Deque<Idle> queue = idle.get(kind);
        prune(queue);
        if (queue.isEmpty()) {
            idle.remove(kind);
        } else {
            expireAfter(queue.getLast().expiry().remainingMillis(), kind);
        }
    }

    private void prune(Deque<Idle> queue) {
        while (!queue.isEmpty() && (isClosed || queue.getLast().expiry().hasPassed())) {
            core.leases().dispose(queue.removeLast().lease());
        }
    }
}
