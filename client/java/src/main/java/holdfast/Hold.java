package holdfast;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/** A granted lock and its lease, from the grant to the release. Each {@link Lock} is a handle of a hold. */
final class Hold implements Lease.Holder {
    private static final String NOT_HOLDER = "the token does not hold the lock";

    private final Core core;
    private final String name;
    private final long grantedToken;
    private final Claims.Key key;
    private final LockTerms terms;
    /** Null for a nested reader, whose lease and token belong to another process. */
    private final LockLeases.Use use;
    private final Lease lease;
    private final CompletableFuture<Void> stopSignal = new CompletableFuture<>();
    private final Runnable signalStop = () -> stopSignal.complete(null);
    private final AtomicInteger openHandles = new AtomicInteger(1);
    /** Orders a re-entry and a concurrent downgrade, so that one of them sees the other. */
    private final Monitor modeMonitor = new Monitor();
    /** The stop signals of the open handles. */
    private final Set<CompletableFuture<Void>> handleSignals = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean isLossLogged = new AtomicBoolean();
    private final AtomicBoolean isReleasing = new AtomicBoolean();
    private final CompletableFuture<Void> released = new CompletableFuture<>();
    /** The reason of the release, or null. */
    private final AtomicReference<Reason> failure = new AtomicReference<>();
    /** Counts the downgrades that have or may have taken effect. */
    private final AtomicInteger downgrades = new AtomicInteger();
    /** The token after a downgrade, or 0 until a response has reported that token. */
    private volatile long sharedToken;
    /** Empty after the release, so that hand-over-hand locking does not retain a chain of holds. */
    private volatile List<Hold> enclosing;

    Hold(Core core, LockTerms terms, Nesting nesting, Claims.Key key, long token, LockLeases.Use use) {
        this(core, terms, nesting, key, token, use.lease(), use);
    }

    /** Creates the hold of a nested reader. */
    Hold(Core core, LockTerms terms, Nesting nesting, Claims.Key key, OuterHold outer) {
        this(core, terms, nesting, key, outer.token(), outer.lease(), null);
    }

    private Hold(Core core, LockTerms terms, Nesting nesting, Claims.Key key, long token, Lease lease,
            LockLeases.Use use) {
        this.core = core;
        this.terms = terms;
        this.lease = lease;
        this.key = key;
        this.use = use;
        grantedToken = token;
        name = key.lock();
        enclosing = nesting.holds();
        stopSignal.thenRun(() -> handleSignals.forEach(signal -> signal.complete(null)));
    }

    /** Removes a claim. A revocation alone would start the lock delay and keep the minimum hold time. */
    static void cancel(Core core, Claims.Key key, Lease lease) {
        lease.endClaim();
        var call = new Call(core, Call.Kind.IDEMPOTENT, "locks/cancel", key.addTo(Json.object()));
        core.leases().dispose(lease, call.withSequence(lease.lastSequence())::run);
    }

    /** Returns false if the lease is not safe enough, because a grant can arrive long after it was made. */
    boolean tryStart() {
        if (!lease.tryHold(this)) {
            return false;
        }
        core.addLock(signalStop);
        if (terms.atMostMillis() != 0) {
            lease.limitHold(core.clock().now(), terms.atMostMillis());
            core.renewals().rescanWithin(terms.atMostMillis());
        }
        return true;
    }

    /** Counts a further handle. Returns false if the last handle has been closed. */
    boolean tryReenter(LockTerms requested) {
        if (!isSafe() || stopSignal.isDone()) {
            throw isSafe() ? new ClientClosedException("client") : loss();
        }
        return modeMonitor.get(() -> {
            requested.requireCoveredBy(downgrades.get() > 0 ? terms.downgraded() : terms);
            return openHandles.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
        });
    }

    /** Returns the stop signal of a new handle. */
    CompletableFuture<Void> newHandleSignal() {
        var signal = new CompletableFuture<Void>();
        handleSignals.add(signal);
        if (stopSignal.isDone()) {
            signal.complete(null);
        }
        return signal;
    }

    /**
     * Closes a handle. Returns true for the last handle, whose caller must release the lock.
     *
     * @throws LockLostException if other handles remain, and the lock was lost
     */
    boolean leave(CompletableFuture<Void> handleSignal) {
        boolean wasSafe = lease.isSafe();
        handleSignals.remove(handleSignal);
        boolean isLast = openHandles.decrementAndGet() == 0;
        if (!isLast && !wasSafe) {
            throw new LockLostException(name, lease.endCause());
        }
        return isLast;
    }

    @Override
    public Belief belief() {
        long shared = sharedToken;
        return shared != 0 ? new Belief(key.attempt(), shared, false)
                : new Belief(key.attempt(), grantedToken, downgrades.get() > 0);
    }

    /** Logs on another thread, because a blocked log handler must not delay renewals. */
    @Override
    public void signalLoss() {
        signalStop.run();
        core.lanes().completions().execute(this::logLoss);
    }

    private void logLoss() {
        if (!isLossLogged.getAndSet(true)) {
            Core.LOG.log(Level.WARNING, "lost the lock \"" + name + "\": " + lease.endCause());
        }
    }

    LockTerms terms() {
        return terms;
    }

    long leaseId() {
        return lease.id();
    }

    /** Returns this hold, followed by the holds that enclosed its request. */
    List<Hold> withEnclosing() {
        List<Hold> holds = new ArrayList<>(enclosing);
        holds.add(0, this);
        return holds;
    }

    private boolean isNestedReader() {
        return use == null;
    }

    long token() {
        return sharedToken == 0 ? grantedToken : sharedToken;
    }

    /** Returns the token that the cluster expects. Repeats a downgrade whose outcome is not known yet. */
    long settledToken(Deadline deadline) throws InterruptedException {
        if (isDowngradePending()) {
            downgrade(deadline);
        }
        return token();
    }

    void downgrade(Deadline deadline) throws InterruptedException {
        Tasks.checkInterruption();
        if (isNestedReader()) {
            use(() -> null); // The reader is already shared, and must not change the outer hold.
            return;
        }
        // A concurrent release either sees the count or prevents the call.
        boolean wasExclusive = modeMonitor.get(downgrades::getAndIncrement) == 0 && terms.mode().isEmpty();
        try {
            if (wasExclusive && openHandles.get() > 1) {
                throw new RejectedException("invalid_argument", "lock \"" + name + "\" was re-entered, and "
                        + "other work may still write; close its other handles before the downgrade");
            }
            sharedToken = use(() -> downgradeCall().run(deadline)).number("token");
        } catch (RejectedException e) {
            downgrades.decrementAndGet();
            throw e.is("not_holder", "lease_not_found") ? lose() : e;
        }
        if (!lease.isSafe() && !isReleasing.get()) { // The response arrived after the loss.
            throw loss();
        }
    }

    private boolean isDowngradePending() {
        return downgrades.get() > 0 && sharedToken == 0;
    }

    private Call downgradeCall() {
        return new Call(core, Call.Kind.IDEMPOTENT, "locks/downgrade", identity().put("lease", lease.id()));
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

    boolean isReleasing() {
        return isReleasing.get();
    }

    boolean isSafe() {
        return !isReleasing.get() && lease.isSafe();
    }

    void markFailed(String text) {
        failure.set(Reason.failed(text));
    }

    /** Omits the message, which can contain secrets. The application's mark takes precedence. */
    void recordError(Throwable error) {
        failure.compareAndSet(null, Reason.failed(error.getClass().getName()));
    }

    /** Returns the fields that identify the hold in a request. */
    Json identity() {
        return Json.object().put("lock", name).put("token", token());
    }

    /** Runs a call that needs the lock. */
    <T> T use(Tasks.Job<T> job) throws InterruptedException {
        return core.callUnderLock(() -> {
            if (!isSafe()) {
                throw loss();
            }
            return job.run();
        });
    }

    /** Records that the cluster has rejected the token. After a release, the lease may guard another lock. */
    LockLostException lose() {
        lease.endUnless(isReleasing::get, NOT_HOLDER);
        return loss();
    }

    LockLostException loss() {
        return isReleasing.get() ? new LockLostException(name)
                : new LockLostException(name, lease.endCause());
    }

    private LockLostException failRelease() {
        lease.end(NOT_HOLDER);
        // After a maximum hold time, only a release frees the lock early, but it would skip a lock delay.
        if (terms.atMostMillis() != 0 && lease.revocationReason() == null && terms.delayMillis() == 0) {
            core.leases().dispose(lease, limit -> repeatRelease(failure.get(), limit));
        } else if (!isNestedReader()) {
            core.leases().dispose(lease);
        }
        return new LockLostException(name, lease.endCause());
    }

    /** Undoes a grant that the application never received. */
    void abandon() {
        if (isNestedReader()) {
            lease.endClaim();
            lease.end("it was cancelled");
        } else {
            cancel(core, key, lease);
        }
        core.removeLock(signalStop);
        released.complete(null);
    }

    /** Only the first release can fail. Later releases wait for the first. */
    void release() {
        if (isReleasing.getAndSet(true)) {
            released.join();
        } else {
            endWork().run();
        }
    }

    /** Starts the release, which cancelling the result does not stop. */
    CompletableFuture<Void> releaseAsync() {
        if (isReleasing.getAndSet(true)) {
            return released.isDone() ? released.copy() : released.thenRunAsync(() -> { }, core.tasks());
        }
        var result = new CompletableFuture<Void>();
        Tasks.Action release = endWork()::run;
        Tasks.submit(core.lanes().releases(), release).whenCompleteAsync((none, error) -> {
            if (error == null) {
                result.complete(null);
            } else {
                result.completeExceptionally(error);
            }
        }, core.lanes().completions());
        return result;
    }

    /** Returns the job that releases the lock. */
    private Runnable endWork() {
        boolean wasSafe = lease.endClaim();
        enclosing = List.of();
        Deadline deadline = core.deadline();
        Reason reason = failure.get();
        return () -> {
            try {
                release(wasSafe, reason, core.connections().extend(deadline));
            } catch (LockLostException e) {
                logLoss();
                throw e;
            } finally {
                core.removeLock(signalStop);
                released.complete(null);
            }
        };
    }

    private void release(boolean wasSafe, Reason reason, Deadline deadline) {
        if (!wasSafe) {
            throw failRelease();
        } else if (isNestedReader()) {
            lease.end("it was released");
            return;
        }
        Json request = identity();
        var call = new Call(core, Call.Kind.IDEMPOTENT, "locks/release", request).withReason(reason);
        try {
            if (isDowngradePending()) {
                sharedToken = downgradeCall().runUninterruptibly(deadline).number("token");
            }
            request.put("token", token());
            call.runUninterruptibly(deadline);
        } catch (RuntimeException | Error e) {
            if (!(e instanceof RejectedException error && error.is("not_holder", "lease_not_found"))) {
                core.leases().dispose(lease, limit -> repeatRelease(reason, limit));
                throw e;
            } else if (!call.mayBeCopy() || !lease.isSafe()) {
                throw failRelease();
            }
        }
        core.leases().idle().put(use);
    }

    /** Precedes the revocation, which would otherwise count as a lost lock and start the lock delay. */
    private void repeatRelease(Reason reason, Deadline deadline) throws InterruptedException {
        if (isDowngradePending()) {
            sharedToken = downgradeCall().run(deadline).number("token");
        }
        new Call(core, Call.Kind.IDEMPOTENT, "locks/release", identity())
                .withReason(reason).run(deadline);
    }
}
