package holdfast;

import java.lang.System.Logger.Level;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;

/**
 * One request for a lock, which either yields a hold or leaves no claim and no lease behind. It obtains a
 * lease, makes a {@link Claim}, and starts again if that lease ends.
 *
 * @param <T> the type in which the application receives the lock
 */
final class Acquisition<T> {
    /**
     * How the application receives the outcome.
     *
     * @param whenBusy the result of a tryLock for a busy lock
     */
    record Delivery<T>(Executor executor, Function<Hold, T> wrap, T whenBusy) {
    }

    private final Core core;
    private final LockRequest request;
    private final Nesting nesting;
    private final Delivery<T> delivery;
    private final Monitor monitor;
    private final CompletableFuture<T> result = new CompletableFuture<>();
    private final Runnable onEnd;
    private final AtomicBoolean hasWarned = new AtomicBoolean();
    /** The time in which a member must first respond. Null afterward, because a waiter outlasts outages. */
    private volatile Deadline firstContact;

    // Guarded by the monitor.
    private final Backoff backoff = Backoff.forCalls();
    private Future<?> timer;
    private Call grant;
    private Claim claim;
    private boolean mayReuseLease = true;
    /** Whether the cluster may have granted the lock to any lease of this request. */
    private boolean mayBeGranted;
    private boolean wasBusy;
    private boolean isDone;

    Acquisition(Core core, LockRequest request, Nesting nesting, Delivery<T> delivery) {
        this.core = core;
        this.request = request;
        this.nesting = nesting;
        this.delivery = delivery;
        monitor = core.claims().monitor();
        firstContact = request.queues() && request.options().outlastsOutages() ? null : core.deadline();
        core.callbacks().reserve(1); // onLost must also run when the process cannot start threads.
        onEnd = core.addRequest(result);
    }

    CompletableFuture<T> start() {
        core.leases().idle().pin(nesting.ownLeases());
        if (!core.lanes().acquires().tryExecute(nextLease())) {
            unlessDone(this::finish);
            onEnd.run();
            throw Threads.exhausted();
        }
        if (request.isBounded()) {
            unlessDone(() -> timer = core.tasks().schedule(request.deadline().remainingMillis(),
                    () -> unlessDone(this::expire)));
        }
        result.whenComplete((value, error) -> unlessDone(() -> {
            finish();
            onEnd.run();
        }));
        return result;
    }

    /** Returns the time at which the request fails unless it makes progress. */
    Deadline deadline() {
        Deadline contact = firstContact;
        return contact == null ? request.deadline()
                : request.deadline().orEarlier(core.connections().extend(contact));
    }

    void reachedCluster() {
        firstContact = null;
    }

    Nesting nesting() {
        return nesting;
    }

    void joinedQueue() {
        reachedCluster();
        // A dispatcher can hand its permits to other threads.
        if (request.terms().permits() == 0 && nesting.overlaps(request) && !hasWarned.getAndSet(true)) {
            core.lanes().log(Level.WARNING, "the request for lock \"" + request.name() + "\" waits for its "
                    + "own holder; release the lock first");
        } else if (request.terms().names().contains(core.inheritedLock()) && !hasWarned.getAndSet(true)) {
            core.lanes().log(Level.WARNING, "the request for lock \"" + core.inheritedLock() + "\" waits for "
                    + "its own holder; an enclosing holdfast command holds the lock, so remove one of the "
                    + "two requests");
        }
    }

    private void unlessDone(Runnable step) {
        monitor.run(() -> {
            if (!isDone) {
                step.run();
            }
        });
    }

    /** Returns the task that obtains a lease and sends its claim. The task's timeout starts now. */
    private Runnable nextLease() {
        Deadline timeout = Objects.requireNonNullElseGet(firstContact, core::deadline);
        return () -> {
            try {
                obtainLease(core.connections().extend(timeout));
                Optional.ofNullable(monitor.get(() -> claim)).ifPresent(Claim::send);
            } catch (RuntimeException | Error e) {
                unlessDone(() -> retryOrFail(e));
            }
        };
    }

    private void obtainLease(Deadline timeout) {
        var kind = new LockLeases.Kind(request.options().ttlMillis(), core.authenticator().generation());
        unlessDone(() -> {
            if (mayReuseLease) {
                core.leases().idle().take(kind, request.runsOnce() || request.terms().atLeastMillis() > 0)
                        .ifPresent(use -> claim = new Claim(core, this, request, use));
            }
            grant = claim == null ? core.leases().grantCall(kind.ttlMillis()) : null;
        });
        Call call = monitor.get(() -> isDone ? null : grant);
        if (call != null) {
            // The grant outlives a cancellation, because only its response contains the ID to revoke.
            Tasks.join(core.background(Runnable::run, (Tasks.Action) () -> {
                Lease lease = core.leases().grant(call, timeout);
                monitor.run(() -> adopt(LockLeases.Use.next(lease, kind)));
            }));
        }
    }

    private void adopt(LockLeases.Use use) {
        if (isDone) {
            core.leases().dispose(use.lease());
        } else {
            reachedCluster();
            claim = new Claim(core, this, request, use);
        }
    }

    private void expire() {
        if (claim != null) {
            claim.check();
        } else {
            retryOrFail(grant != null ? grant.unavailable(request.deadline())
                    : request.deadline().unavailable(core.outage().describe()));
        }
    }

    void granted(Hold hold) {
        claim = null;
        finish();
        delivery.executor().execute(() -> {
            if (result.complete(delivery.wrap().apply(hold))) {
                onEnd.run();
            } else {
                core.lanes().completions().execute(() -> {
                    hold.abandon();
                    onEnd.run();
                });
            }
        });
    }

    void claimFailed(Throwable error) {
        boolean isDenied = hasCode(error, "lock_held", "wait_timed_out");
        wasBusy |= isDenied || claim.wasQueued();
        if (hasCode(error, "lock_held") && !claim.isAmbiguous() && !claim.wasGranted()) {
            claim.recycle();
            claim = null;
            fail(error);
            return;
        }
        mayBeGranted |= claim.wasGranted() || claim.isAmbiguous() && !isDenied;
        if (request.runsOnce() && claim.isAmbiguous() && !mayBeGranted) {
            // A retry would have returned an earlier grant, unless an operator has unlocked that grant.
            Lease lease = claim.use().lease();
            Deadline limit = request.deadline().orEarlier(core.deadline());
            Tasks.submit(core.lanes().calls(), () -> core.leases().isRenewable(lease, limit))
                    .whenComplete((isRenewable, failure) -> unlessDone(() -> {
                        mayBeGranted = failure != null || !isRenewable;
                        fail(error);
                    }));
            return;
        }
        boolean wasReused = claim.use().isRepeated();
        cancelClaim();
        // An idle lease may have ended, or belong to the user of a replaced certificate.
        if (wasReused && !deadline().hasPassed() && hasCode(error, "lease_not_found", "permission_denied")) {
            mayReuseLease = false;
            core.lanes().acquires().execute(nextLease());
        } else {
            retryOrFail(error);
        }
    }

    /** Another holder has started the run, which proves that the current claim has not used it up. */
    void runWasTaken(Throwable error) {
        fail(error);
    }

    private void retryOrFail(Throwable error) {
        String lock = "lock \"" + request.name() + "\"";
        boolean isOutage = hasCode(error, "unavailable");
        if (!isOutage && !hasCode(error, "lease_not_found")) {
            fail(error);
        } else if (!request.queues()) {
            fail(isOutage ? error : new RejectedException("unavailable",
                    "the lease ended before " + lock + " was granted; use a longer TTL"));
        } else if (request.waitLimit().hasPassed()) {
            fail(new RejectedException("wait_timed_out", lock + " was not acquired within "
                    + request.options().waitMillis() + " ms: " + ((RejectedException) error).detail(),
                    Failure.CLUSTER_UNAVAILABLE));
        } else if (deadline().remainingMillis() <= Call.MIN_REMAINING_MILLIS) {
            fail(error);
        } else {
            core.lanes().log(isOutage ? Level.DEBUG : Level.INFO,
                    "still waiting for " + lock + ": " + error.getMessage());
            core.tasks().schedule(Backoff.jitter(backoff.nextMillis()),
                    () -> core.lanes().acquires().execute(nextLease()));
        }
    }

    private void fail(Throwable error) {
        finish();
        onEnd.run();
        Throwable outcome = error instanceof RejectedException rejection ? outcomeOf(rejection) : error;
        if (request.isTry() && hasCode(outcome, "lock_held")) {
            delivery.executor().execute(() -> result.complete(delivery.whenBusy()));
        } else {
            delivery.executor().execute(() -> result.completeExceptionally(outcome));
        }
    }

    private HoldfastException outcomeOf(RejectedException error) {
        if (mayBeGranted && request.runsOnce()) {
            return new UnknownOutcomeException("the run may have been used up, although lock \""
                    + request.name() + "\" is not held: " + error.getMessage());
        } else if (error.reason().equals(Failure.LOCKS_PAUSED)) {
            // A timeout would suggest that another client holds the lock.
            return new RejectedException("unavailable", error.detail());
        } else if (request.isTry() && error.is("wait_timed_out")) {
            return new RejectedException(wasBusy ? "lock_held" : "unavailable", error.detail());
        }
        return error;
    }

    private void finish() {
        isDone = true;
        if (timer != null) {
            timer.cancel(false);
        }
        if (grant != null) {
            grant.abandon();
        }
        cancelClaim();
        core.leases().idle().unpin(nesting.ownLeases());
    }

    private void cancelClaim() {
        if (claim != null) {
            claim.cancel();
            claim = null;
        }
    }

    static boolean hasCode(Throwable error, String... codes) {
        return error instanceof RejectedException rejection && rejection.is(codes);
    }
}
