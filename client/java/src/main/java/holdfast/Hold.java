package holdfast;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/** A granted lock and its lease, from the grant to the release. */
final class Hold {
    /** Each request has a new lease, so the attempt number never needs to change. */
    static final int ATTEMPT = 1;

    private final Core core;
    private final String name;
    private final long token;
    private final Lease lease;
    private final CompletableFuture<Void> stopSignal = new CompletableFuture<>();
    private final Runnable signalStop = () -> stopSignal.complete(null);
    private final AtomicBoolean isReleasing = new AtomicBoolean();
    private final CompletableFuture<Void> released = new CompletableFuture<>();

    Hold(Core core, String name, long token, Lease lease) {
        this.core = core;
        this.name = name;
        this.token = token;
        this.lease = lease;
    }

    /** Removes a claim. A revocation alone would start the lock delay and keep the minimum hold time. */
    static void cancel(Core core, String name, Lease lease) {
        Json claim = Json.object().put("lock", name).put("lease", lease.id()).put("attempt", ATTEMPT);
        core.leases().dispose(lease, new Call(core, Call.Kind.IDEMPOTENT, "locks/cancel", claim));
    }

    /** Returns false if the lease does not become safe, because a grant can arrive long after it was made. */
    boolean start(Deadline deadline) throws InterruptedException {
        if (!lease.hold(signalStop, deadline)) {
            return false;
        }
        core.addLock(signalStop);
        return true;
    }

    String name() {
        return name;
    }

    long token() {
        return token;
    }

    Core core() {
        return core;
    }

    CompletableFuture<Void> stopSignal() {
        return stopSignal;
    }

    CompletableFuture<Void> released() {
        return released;
    }

    boolean isSafe() {
        return !isReleasing.get() && lease.isSafe();
    }

    /** Returns the fields that identify the hold in a request. */
    Json identity() {
        return Json.object().put("lock", name).put("token", token);
    }

    /** Runs a call that needs the lock. */
    <T> T use(Tasks.Job<T> job) throws InterruptedException {
        return core.callUnderLock(() -> {
            if (!isSafe()) {
                throw new LockLostException(name, isReleasing.get() ? "it was released" : lease.endCause());
            }
            return job.run();
        });
    }

    /** Records that the cluster has rejected the token. */
    LockLostException lose() {
        lease.end("the token does not hold the lock");
        return new LockLostException(name, lease.endCause());
    }

    /** Undoes a grant that the application never received. */
    void abandon() {
        cancel(core, name, lease);
        core.removeLock(signalStop);
    }

    /** Starts the release, which cancelling the result does not stop. Only the first result can fail. */
    CompletableFuture<Void> release() {
        if (isReleasing.getAndSet(true)) {
            return released.copy();
        }
        boolean wasSafe = lease.endHold();
        var result = new CompletableFuture<Void>();
        core.tasks().start(() -> {
            try {
                sendRelease(wasSafe);
            } finally {
                core.removeLock(signalStop);
            }
        }).whenCompleteAsync((none, error) -> {
            released.complete(null);
            if (error == null) {
                result.complete(null);
            } else {
                result.completeExceptionally(error);
            }
        }, core.tasks());
        return result;
    }

    private void sendRelease(boolean wasSafe) throws InterruptedException {
        var call = new Call(core, Call.Kind.IDEMPOTENT, "locks/release", identity());
        boolean isSettled = !wasSafe;
        try {
            if (!wasSafe) {
                throw lose();
            }
            core.leases().inTurn(Deadline.in(lease.ttlMillis()), call::run);
            isSettled = true;
        } catch (RejectedException e) {
            isSettled = e.is("not_holder", "lease_not_found");
            if (!isSettled) {
                throw e;
            } else if (!call.isAmbiguous() || !lease.isSafe()) { // else an earlier attempt succeeded
                throw lose();
            }
        } finally {
            if (isSettled) {
                core.leases().dispose(lease);
            } else {
                core.leases().dispose(lease, call);
            }
        }
    }
}
