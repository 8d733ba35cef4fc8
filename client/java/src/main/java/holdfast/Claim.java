package holdfast;

import java.util.Optional;

/**
 * A lock request under one lease. A claim uses a thread only while it sends a request. Callers must hold the
 * monitor of {@link Claims}, except for {@link #send}.
 *
 * <pre>
 * READY -> SENDING -> QUEUED -> GRANTED -> DONE
 *   ^---------'---------'  after a failed attempt, or if a snapshot lacks the claim
 * </pre>
 */
final class Claim {
    private static final long HEARTBEAT_MILLIS = 1000;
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
    private final Claims.Key key;
    private final Tasks.Worker sender = new Tasks.Worker();

    // Owned by the sending thread.
    private final Backoff backoff = Backoff.forCalls();
    private String credential = "";
    private int logins;
    private boolean missesLeader;

    private volatile State state = State.READY;
    private volatile Failure cause;
    private volatile boolean isAmbiguous;
    private volatile boolean wasQueued;

    // Guarded by the monitor.
    private Claims.Report newest;
    private long queuedRevision;
    private long token;

    Claim(Core core, Acquisition<?> owner, LockRequest request, LockLeases.Use use) {
        this.core = core;
        this.owner = owner;
        this.request = request;
        this.use = use;
        claims = core.claims();
        monitor = claims.monitor();
        key = claims.key(request.name(), use);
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

    /** Makes one attempt. A stream lasts for the whole wait, so it must not occupy a thread of the lane. */
    void send() {
        if (request.queues() && !claims.canEnqueue()) {
            if (!core.tasks().tryExecute(() -> send(true))) {
                monitor.run(() -> fail(Threads.exhausted()));
            }
        } else {
            send(false);
        }
    }

    private void send(boolean streams) {
        try {
            if (monitor.get(this::startSending)) {
                Optional<Json> response = sender.run(() -> attempt(streams));
                monitor.run(() -> {
                    if (state == State.SENDING) {
                        response.ifPresentOrElse(this::accept, this::resend);
                        check();
                    }
                });
            }
        } catch (InterruptedException | RuntimeException | Error e) {
            monitor.run(() -> fail(e));
        }
    }

    private boolean startSending() {
        check();
        if (state == State.READY) {
            state = State.SENDING;
            newest = null;
            claims.add(this);
        }
        return state == State.SENDING;
    }

    /** The result is empty if another attempt must follow. The pause also paces the rest of the lane. */
    private Optional<Json> attempt(boolean streams) throws InterruptedException {
        credential = "";
        try {
            Deadline limit = owner.deadline().atMost(CALL_MILLIS);
            credential = core.authenticator().token(limit);
            String method = request.queues() ? "locks/enqueue" : "locks/acquire";
            var call = new Call(core, Call.Kind.READ, method, request.json(key));
            return Optional.of(streams ? awaitGrant(limit) : call.send(cause, credential, limit));
        } catch (Failure failure) {
            if (request.queues() && !streams && failure.isUnsupported()) {
                claims.fallBack();
                return Optional.empty();
            }
            cause = failure.orMoreSpecific(cause);
            isAmbiguous |= failure.kind() == Failure.Kind.AMBIGUOUS;
            boolean mayLogIn = core.authenticator().recover(failure, credential) && logins++ < MAX_LOGINS;
            // A waiter outlasts the rotation of a secret.
            if (failure.kind() == Failure.Kind.REJECTED && !mayLogIn
                    && !(wasQueued && failure.isAboutCredentials())) {
                throw failure.toRejection();
            }
            backoff.pauseAfter(failure, owner.deadline());
            return Optional.empty();
        }
    }

    private Json awaitGrant(Deadline limit) throws Failure, InterruptedException {
        var stream = new EventStream(core, "streams/acquire", HEARTBEAT_MILLIS, missesLeader);
        try {
            return stream.read(request.json(key), credential, limit, request.deadline(), (event, data) -> {
                if (event.equals("ended")) {
                    throw Failure.of(data.get("error"), 0);
                } else if (event.equals("queued")) {
                    wasQueued = true;
                    owner.reachedCluster();
                }
                if (event.equals("granted") || wasQueued && stream.isCurrent()) {
                    stream.confirm();
                }
                return event.equals("granted");
            });
        } finally {
            missesLeader = stream.missesLeader();
        }
    }

    private void accept(Json response) {
        owner.reachedCluster();
        token = response.number("token");
        state = token == 0 ? State.QUEUED : State.GRANTED;
        use.lease().observe(() -> {
            if (state == State.GRANTED || use.lease().hasEnded()) {
                core.tasks().schedule(0, () -> monitor.run(this::check));
            }
        });
        if (state == State.QUEUED) {
            wasQueued = true;
            queuedRevision = response.number("revision");
            claims.watch(this, credential);
            applyReport();
        }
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
            token = reported.number("token");
            state = State.GRANTED;
            check();
        } else if (!reported.get("error").text("code").isEmpty()) {
            fail(Failure.of(reported.get("error"), 0).toRejection());
        }
    }

    /** Sends a waiting request again, because the watch cannot report its outcome. */
    void repeat() {
        if (state == State.QUEUED) {
            isAmbiguous = true;
            resend();
        }
    }

    private void resend() {
        state = State.READY;
        core.lanes().acquires().execute(this::send);
    }

    /** Ends the claim if it holds the lock safely, or if its lease or its time has ended. */
    void check() {
        if (state == State.GRANTED) {
            tryHold();
        }
        Lease lease = use.lease();
        Deadline deadline = owner.deadline();
        // An attempt has its own deadline, and only its result shows whether the request was sent.
        if (state != State.SENDING && state != State.DONE && (lease.hasEnded() || deadline.hasPassed())) {
            isAmbiguous |= state == State.QUEUED;
            fail(lease.hasEnded() ? new RejectedException("lease_not_found", lease.endCause())
                    : deadline.unavailable(cause == null ? core.outage().describe() : cause.getMessage()));
        }
    }

    private void tryHold() {
        var hold = new Hold(core, key, token, use, !isAmbiguous);
        try {
            if (hold.tryStart()) {
                stop();
                owner.granted(hold);
            }
        } catch (ClientClosedException e) {
            fail(e);
        }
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
        sender.interrupt();
        Hold.cancel(core, key, use.lease());
    }

    private void stop() {
        state = State.DONE;
        claims.remove(this);
        use.lease().observe(() -> { });
    }
}
