package holdfast;

import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** Numbers the writes of a client, so that the cluster applies a repeated write once. */
final class Session {
    private static final long TTL_MILLIS = 30_000;
    private static final int WINDOW = 1024;

    private final Core core;
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor. The numbers continue under a new lease, which accepts any first number.
    private CompletableFuture<Lease> grant;
    private final TreeSet<Long> open = new TreeSet<>();
    private long next = 1;

    Session(Core core) {
        this.core = core;
    }

    /** The sequence number of one write. */
    final class Slot {
        private final Lease lease;
        private final long sequence;

        private Slot(Lease lease, long sequence) {
            this.lease = lease;
            this.sequence = sequence;
        }

        Json stamp() {
            monitor.enter();
            try (monitor) {
                return Json.object().put("session", lease.id()).put("sequence", sequence)
                        .put("acknowledgedBelow", open.first());
            }
        }

        void expire() {
            lease.end("the session has expired");
        }

        void close() {
            monitor.enter();
            try (monitor) {
                open.remove(sequence);
                monitor.signalAll();
            }
        }
    }

    /** The result is empty if the cluster is full, because it then grants no leases but accepts deletes. */
    Optional<Slot> open(Deadline deadline) throws Failure, InterruptedException {
        CompletableFuture<Lease> pending = currentGrant();
        if (!Tasks.completes(pending, deadline)) {
            throw Failure.temporary("cannot open a session: " + core.outage().describe());
        }
        try {
            return Optional.of(reserve(Tasks.join(pending), deadline));
        } catch (RejectedException e) {
            if (e.is("disk_full")) {
                return Optional.empty();
            }
            throw Failure.of(e);
        }
    }

    private CompletableFuture<Lease> currentGrant() {
        monitor.enter();
        try (monitor) {
            if (grant == null || grant.isDone() && (grant.isCompletedExceptionally()
                    || grant.join().hasEnded())) {
                grant = core.leases().grantAsync(TTL_MILLIS);
            }
            return grant;
        }
    }

    private Slot reserve(Lease lease, Deadline deadline) throws Failure, InterruptedException {
        monitor.enter();
        try (monitor) {
            while (!open.isEmpty() && next - open.first() >= WINDOW) {
                if (!monitor.await(deadline)) {
                    throw Failure.temporary(WINDOW + " writes are waiting for an earlier write");
                }
            }
            open.add(next);
            return new Slot(lease, next++);
        }
    }

    void close() {
        monitor.update(() -> {
            if (grant != null) {
                grant.thenAccept(lease -> core.leases().dispose(lease));
            }
        });
    }
}
