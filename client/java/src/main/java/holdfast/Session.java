package holdfast;

import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** Numbers the writes of a client, so that the cluster applies a repeated write once. */
final class Session {
    private static final long TTL_MILLIS = 30_000;
    private static final int WINDOW = 1024;

    private final Core core;

    // Guarded by this. The numbers continue under a new lease, because a session accepts any first number.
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
            synchronized (Session.this) {
                return Json.object().put("session", lease.id()).put("sequence", sequence)
                        .put("acknowledgedBelow", open.first());
            }
        }

        void expire() {
            lease.end("the session has expired");
        }

        void close() {
            synchronized (Session.this) {
                open.remove(sequence);
                Session.this.notifyAll();
            }
        }
    }

    /** The result is empty if the cluster is full, because it then grants no leases but accepts deletes. */
    Optional<Slot> open(Deadline deadline) throws Failure, InterruptedException {
        CompletableFuture<Lease> pending = currentGrant();
        if (!Tasks.completes(pending, deadline)) {
            throw Failure.temporary("cannot open a session at " + core.members().current());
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

    private synchronized CompletableFuture<Lease> currentGrant() {
        if (grant == null || grant.isCompletedExceptionally() || grant.isDone() && grant.join().hasEnded()) {
            grant = core.background(() -> core.leases().grant(TTL_MILLIS));
        }
        return grant;
    }

    private synchronized Slot reserve(Lease lease, Deadline deadline) throws Failure, InterruptedException {
        while (!open.isEmpty() && next - open.first() >= WINDOW) {
            if (!deadline.waitOn(this)) {
                throw Failure.temporary(WINDOW + " writes are waiting for an earlier write");
            }
        }
        open.add(next);
        return new Slot(lease, next++);
    }

    synchronized void close() {
        if (grant != null) {
            grant.thenAccept(lease -> core.leases().dispose(lease));
        }
    }
}
