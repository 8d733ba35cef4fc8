package holdfast;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A lock request under one lease. A claim uses a thread only while it sends a request. Callers must hold the
 * monitor of {@link Claims}, except for {@link #send}.
 *
 * <pre>
 * READY -> SENDING -> QUEUED -> GRANTED -> DONE
 *   ^---------'---------'----------'  after a failed attempt, or if a snapshot or a renewal lacks the claim
 * </pre>
 *
 * <p>A renewal can report the grant in any state. A claim stays GRANTED until its lease is safe enough for
 * the work and a deferred run is recorded. It gives the lock back if that takes more than one TTL.
 */
final class Claim {
    /** An attempt gets half of this time, after which the claim leaves a hung member. */
    private static final long CALL_MILLIS = 6000;
    private static final int MAX_LOGINS = 2;

    private enum State { READY, SENDING, QUEUED, GRANTED, DONE }

    private final Core core;
    private final Claims claims;
    private final Monitor monitor;
    private final Acquisition<?> owner;
    private final LockRequest request;
    private final LockLeases.Use use;
    private final Lease lease;
    private final Claims.Key key;
    private final boolean defersRun;

    // Owned by the sending thread.
    private final Backoff backoff = Backoff.forCalls();
    private String credential = "";
    private int logins;

    private volatile Failure cause;
    private volatile boolean isAmbiguous;
    private volatile boolean wasQueued;

    // Guarded by the monitor.
    private State state = State.READY;
    /** Runs the latest attempt. An interruption discards that attempt's result. */
    private Tasks.Worker sender = new Tasks.Worker();
    private Claims.Report newest;
    private long queuedRevision;
    /** The latest grant, which is kept after it was discarded. */
    private long token;
    /** The time at which a GRANTED claim gives the lock back. */
    private Deadline grantExpiry;
    /** The grant for which the cluster has recorded the deferred run, or 0. */
    private long runToken;
    /** The pending call of locks/startRun, or null. */
    private CompletableFuture<Json> runStart;

    Claim(Core core, Acquisition<?> owner, LockRequest request, LockLeases.Use use) {
        this.core = core;
        this.owner = owner;
        this.request = request;
        this.use = use;
        claims = core.claims();
        monitor = claims.monitor();
        lease = use.lease();
        key = claims.key(request.name(), use);
        lease.startClaim(key.attempt(), () -> checkAfter(0));
        defersRun = request.queues() && request.runsOnce();
    }

    Claims.Key key() {
        return key;
    }

    LockLeases.Use use() {
        return use;
    }

    /** Returns whether the cluster may have granted the lock without the client's knowledge. */
    boolean isAmbiguous() {
        return isAmbiguous;
    }

    boolean wasQueued() {
        return wasQueued;
    }

    boolean wasGranted() {
        return token != 0;
    }

    /** Makes one attempt. */
    void send() {
        var worker = new Tasks.Worker();
        try {
            if (monitor.get(() -> startSending(worker))) {
                Optional<Json> response = worker.run(this::attempt);
                if (response.isPresent() && response.get().number("outerLease") != 0) {
                    Deadline limit = request.deadline().orEarlier(core.deadline());
                    var outer = worker.run(() -> new OuterHold(core, key.lock(), response.get(), limit));
                    unlessInterrupted(worker, () -> share(outer));
                    return;
                }
                unlessInterrupted(worker, () -> {
                    response.ifPresentOrElse(this::accept, this::resend);
                    check();
                });
            }
        } catch (InterruptedException | RuntimeException | Error e) {
            unlessInterrupted(worker, () -> fail(e));
        }
    }

    private void unlessInterrupted(Tasks.Worker worker, Runnable step) {
        monitor.run(() -> {
            if (!worker.isInterrupted()) {
                step.run();
            }
        });
    }

    private boolean startSending(Tasks.Worker worker) {
        check();
        if (state != State.READY) {
            return false;
        }
        state = State.SENDING;
        sender = worker;
        newest = null;
        claims.add(this);
        return true;
    }

    /** The result is empty if another attempt must follow. The pause also paces the rest of the lane. */
    private Optional<Json> attempt() throws InterruptedException {
        credential = "";
        try {
            Deadline limit = owner.deadline().atMost(CALL_MILLIS + core.roundTripMillis());
            credential = core.authenticator().token(limit);
            Json body = request.json(key, use.number(), owner.nesting(), defersRun);
            String method = request.queues() ? "locks/enqueue" : "locks/acquire";
            return Optional.of(new Call(core, Call.Kind.READ, method, body).send(cause, credential, limit));
        } catch (Failure failure) {
            cause = failure.orMoreSpecific(cause);
            isAmbiguous |= failure.kind() == Failure.Kind.AMBIGUOUS;
            boolean mayLogIn = core.authenticator().recover(failure, credential) && logins++ < MAX_LOGINS;
            // A waiter outlasts the rotation of a secret.
            if (failure.kind() == Failure.Kind.REJECTED && !mayLogIn
                    && !(wasQueued && failure.isAboutCredentials())) {
                throw failure.toRejection();
            }
            backoff.pauseAfter(failure, core.search(), owner.deadline());
            return Optional.empty();
        }
    }

    private void accept(Json response) {
        owner.reachedCluster();
        if (response.number("token") != 0) {
            grant(response.number("token"));
            runToken = response.flag("runStarted") ? token : runToken;
        } else {
            state = State.QUEUED;
            markQueued();
            queuedRevision = response.number("revision");
            claims.watch(this, credential);
            applyReport();
        }
    }

    private void markQueued() {
        wasQueued = true;
        owner.joinedQueue();
    }

    /** Accepts the grant of a nested reader, which leaves no claim under the request's own lease. */
    private void share(OuterHold outer) {
        var hold = new Hold(core, request.terms(), owner.nesting(), key, outer);
        if (!hold.tryStart()) {
            throw new RejectedException("lease_not_found", "the enclosing hold is about to expire");
        }
        stop();
        lease.endClaim();
        core.leases().dispose(lease);
        outer.follow(hold);
        owner.granted(hold);
    }

    private void grant(long grantedToken) {
        if (state != State.GRANTED) {
            state = State.GRANTED;
            grantExpiry = core.clock().in(lease.ttlMillis());
        }
        token = grantedToken;
    }

    void report(Claims.Report report) {
        if (newest == null || report.revision() >= newest.revision()) {
            newest = report;
            applyReport();
        }
    }

    /** A lagging member can report a grant that had ended before this claim joined the queue. */
    private void applyReport() {
        if (state != State.QUEUED || newest == null || newest.revision() < queuedRevision) {
            return;
        }
        Json reported = newest.state();
        if (reported == null) {
            repeat();
        } else if (reported.number("token") != 0) {
            grant(reported.number("token"));
            check();
        } else if (!reported.get("error").text("code").isEmpty()) {
            fail(Failure.of(reported.get("error"), 0).toRejection());
        }
    }

    /** A verdict can predate the grant or the request, in which case the repetition finds the claim. */
    private void applyVerdict(Verdict verdict) {
        Verdict.Status status = verdict.status();
        if (status == Verdict.Status.HELD) {
            owner.reachedCluster();
            sender.interrupt();
            grant(verdict.token());
        } else if (status != Verdict.Status.NONE && state == State.GRANTED) {
            resend();
        } else if (status == Verdict.Status.WAITING) {
            markQueued();
        } else if (status == Verdict.Status.ABSENT) {
            repeat();
        }
    }

    /** Sends a waiting request again, because its outcome may have been missed. */
    private void repeat() {
        if (state == State.QUEUED) {
            isAmbiguous = true;
            resend();
        }
    }

    /** Fails a queued request, which may have been granted in the meantime. */
    void watchFailed(RuntimeException error) {
        if (state == State.QUEUED) {
            isAmbiguous = true;
            fail(error);
        }
    }

    private void resend() {
        state = State.READY;
        core.lanes().acquires().execute(this::send);
    }

    /** Applies the last renewal. Ends the claim if it holds the lock safely, or cannot wait any longer. */
    void check() {
        if (state != State.DONE) {
            applyVerdict(lease.takeVerdict());
        }
        if (state == State.GRANTED) {
            tryHold();
        }
        Deadline deadline = owner.deadline();
        // An attempt has its own deadline, and only its result shows whether the request was sent.
        if (state != State.DONE && (lease.hasEnded() || deadline.hasPassed() && state != State.SENDING)) {
            isAmbiguous |= state == State.SENDING || state == State.QUEUED;
            fail(lease.hasEnded() ? new RejectedException("lease_not_found", lease.endCause())
                    : deadline.unavailable(cause == null ? core.outage().describe() : cause.getMessage()));
        }
    }

    private void checkAfter(long millis) {
        core.tasks().schedule(millis, () -> monitor.run(this::check));
    }

    private void tryHold() {
        var hold = new Hold(core, request.terms(), owner.nesting(), key, token, use);
        boolean needsRun = defersRun && runToken != token;
        try {
            if (grantExpiry.hasPassed()) {
                lease.end("its grant could not be confirmed within one TTL");
            } else if (!needsRun && hold.tryStart()) {
                stop();
                owner.granted(hold);
            } else {
                checkAfter(grantExpiry.remainingMillis());
                if (needsRun && runStart == null && lease.canHold()) {
                    startRun(token);
                }
            }
        } catch (ClientClosedException e) {
            fail(e);
        }
    }

    /** The call counts as a read, because the owner assumes that any grant may have used up the run. */
    private void startRun(long granted) {
        var call = new Call(core, Call.Kind.READ, "locks/startRun",
                Json.object().put("lock", key.lock()).put("token", granted));
        long millis = Math.min(CALL_MILLIS, lease.ttlMillis() / 2) + core.roundTripMillis();
        runStart = new CompletableFuture<>();
        runStart.whenComplete((response, error) -> monitor.run(() -> applyRunStart(granted, error)));
        Tasks.submit(core.lanes().acquires(), () -> call.run(Deadline.in(millis)), runStart);
    }

    private void applyRunStart(long granted, Throwable error) {
        runStart = null;
        if (state == State.DONE) {
            return;
        } else if (error == null) {
            runToken = granted;
        } else if (Acquisition.hasCode(error, "lock_held")) {
            owner.runWasTaken(error);
        } else if (Acquisition.hasCode(error, "not_holder")) {
            lease.end("its grant ended before the run started");
        } else if (!Acquisition.hasCode(error, "unavailable")) {
            fail(error);
        }
        check();
    }

    private void fail(Throwable error) {
        if (state != State.DONE) {
            stop();
            owner.claimFailed(error);
        }
    }

    /** Removes the claim and its lease from the cluster in the background. */
    void cancel() {
        stop();
        Hold.cancel(core, key, lease);
    }

    /** Offers the lease to the next request. Requires a definite rejection of this request. */
    void recycle() {
        if (!lease.hasEnded()) {
            lease.endClaim();
            core.leases().idle().put(use);
        } else {
            cancel();
        }
    }

    private void stop() {
        state = State.DONE;
        sender.interrupt();
        if (runStart != null) {
            runStart.cancel(true);
        }
        claims.remove(this);
    }
}
