package holdfast;

import java.util.concurrent.Semaphore;

/** One call and its retries. Once an attempt of a write was ambiguous, the call never reports a failure. */
final class Call {
    private static final long MIN_ATTEMPT_MILLIS = 500;
    static final long MIN_REMAINING_MILLIS = 50;
    private static final int MAX_LOGINS = 2;

    enum Kind {
        /** Has no effect that matters if the response is lost. */
        READ,
        /** Like a read, but without a token. */
        LOGIN,
        /** A write that can be repeated. */
        IDEMPOTENT,
        /** A write that can be repeated only under a session. */
        WRITE
    }

    private final Core core;
    private final Kind kind;
    private final String method;
    private final Json body;

    /** The lease's sequence number, or 0 if no lease orders this call. */
    private long sequence;
    /** Null without a reason. */
    private Reason reason;
    private Session.Slot slot;
    private boolean lacksSession;
    private boolean isQuiet;
    private boolean neverPauses;
    private boolean isAmbiguous;
    private String token = "";
    private int logins;
    private volatile Failure cause;
    private volatile boolean isAbandoned;

    Call(Core core, Kind kind, String method, Json body) {
        this.core = core;
        this.kind = kind;
        this.method = method;
        this.body = body;
    }

    /** Sends a sequence number of the lease with each attempt. */
    Call withSequence(long number) {
        sequence = number;
        return this;
    }

    /** Sends a reason with each attempt. The reason can be null. */
    Call withReason(Reason why) {
        reason = why;
        return this;
    }

    /** Hides the call's failures from the application. They count as no outage, and cause no login. */
    Call quietly() {
        isQuiet = true;
        return this;
    }

    /** Makes the call fail instead of pausing between attempts, because its caller has its own backoff. */
    Call withoutPauses() {
        neverPauses = true;
        return this;
    }

    long sequence() {
        return sequence;
    }

    /** Returns whether an earlier attempt or a proxy's copy can explain the rejection of a release. */
    boolean mayBeCopy() {
        return isAmbiguous || cause != null && cause.isAlreadyReleased();
    }

    /** Lets the current attempt finish, and prevents further attempts. Any thread can call this method. */
    void abandon() {
        isAbandoned = true;
    }

    RejectedException unavailable(Deadline deadline) {
        return deadline.unavailable(cause == null ? core.outage().describe() : cause.getMessage());
    }

    Json run(Deadline deadline) throws InterruptedException {
        // A slow registration must not make the watch of the members open a stream of its own.
        return core.discovery().needsList() ? core.multiplexer().readFirst(() -> retry(deadline))
                : retry(deadline);
    }

    private Json retry(Deadline deadline) throws InterruptedException {
        var backoff = Backoff.forCalls();
        try {
            while (hasTime(deadline) && !isAbandoned) {
                try {
                    return attempt(deadline);
                } catch (Failure failure) {
                    cause = failure.orMoreSpecific(cause);
                    recover(failure);
                    if (neverPauses && failure.kind() != Failure.Kind.REJECTED && !failure.skipsPause()) {
                        break;
                    }
                    backoff.pauseAfter(failure, core.search(), deadline);
                } catch (RuntimeException e) {
                    throw isAmbiguous ? unknown(e) : e;
                } finally {
                    core.discovery().start();
                }
            }
            throw isAmbiguous ? unknown(cause) : unavailable(deadline);
        } finally {
            closeSlot();
        }
    }

    /** Repeats an interrupted attempt, and preserves the thread's interrupt status. */
    Json runUninterruptibly(Deadline deadline) {
        boolean wasInterrupted = Thread.interrupted();
        try {
            while (true) {
                try {
                    return run(deadline);
                } catch (InterruptedException e) {
                    wasInterrupted = true;
                    cause = Failure.ambiguous("the thread was interrupted");
                }
            }
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** A late attempt would probably turn a certain failure into an unknown outcome. */
    private boolean hasTime(Deadline deadline) {
        long needed = isAmbiguous ? 0 : Math.min(MIN_REMAINING_MILLIS, deadline.totalMillis() / 2);
        return deadline.remainingMillis() > needed;
    }

    private Json attempt(Deadline deadline) throws Failure, InterruptedException {
        if (kind == Kind.WRITE && slot == null && !lacksSession) {
            slot = core.session().open(deadline).orElse(null);
            lacksSession = slot == null;
        }
        token = kind == Kind.LOGIN ? "" : core.authenticator().token(deadline);
        return send(cause, token, deadline);
    }

    /** Makes one attempt as soon as a connection is available. The previous failure can be null. */
    Json send(Failure previous, String credential, Deadline deadline) throws Failure, InterruptedException {
        Tasks.checkInterruption();
        Semaphore permits = core.connections().acquire(method, deadline);
        try {
            boolean wasShed = previous != null && previous.is("overloaded");
            Route route = wasShed ? core.members().withCapacity(deadline) : core.members().current(deadline);
            return post(route, credential, deadline);
        } finally {
            permits.release();
        }
    }

    private Json post(Route route, String credential, Deadline deadline)
            throws Failure, InterruptedException {
        if (!hasTime(deadline)) {
            throw Failure.unreachable("no time was left to send the request");
        }
        Json request = slot != null ? body.copy().put("call", slot.stamp())
                : sequence != 0 ? body.copy().put("sequence", sequence) : body;
        if (reason != null) {
            request = request.copy().put("reason", reason.json());
        }
        long share = Math.max(deadline.remainingMillis() / 2, MIN_ATTEMPT_MILLIS);
        Deadline limit = lacksSession ? deadline : deadline.atMost(share + core.roundTripMillis());
        try {
            Json response = core.transport().post(route, method, request, credential, limit);
            core.members().succeeded(); // Every call of this SDK needs a leader.
            core.connections().recordProgress();
            return response;
        } catch (InterruptedException e) {
            isAmbiguous = isWrite();
            throw e;
        } catch (Failure failure) {
            core.members().report(route, failure, isQuiet);
            throw failure;
        }
    }

    /** Prepares the next attempt, or throws the outcome of the call. */
    private void recover(Failure failure) {
        if (failure.kind() == Failure.Kind.REJECTED) {
            recoverFromRejection(failure);
        } else if (failure.kind() == Failure.Kind.AMBIGUOUS) {
            isAmbiguous = isWrite();
            if (lacksSession) {
                throw unknown(failure);
            }
        }
    }

    private void recoverFromRejection(Failure failure) {
        if (slot != null && failure.isSessionExpired()) {
            slot.expire();
            closeSlot();
            if (isAmbiguous) {
                throw unknown(failure);
            }
        } else if (kind != Kind.LOGIN && !isQuiet && logins < MAX_LOGINS
                && core.authenticator().recover(failure, token)) {
            logins++;
        } else if (!isAmbiguous) {
            throw failure.toRejection();
        } else if (!failure.is("disk_full", "limit_exceeded")) { // Another member may have accepted it.
            throw failure.isFromStateMachine() ? failure.toRejection() : unknown(failure);
        }
    }

    private boolean isWrite() {
        return kind == Kind.IDEMPOTENT || kind == Kind.WRITE;
    }

    private void closeSlot() {
        if (slot != null) {
            slot.close();
            slot = null;
        }
    }

    private UnknownOutcomeException unknown(Exception last) {
        return new UnknownOutcomeException(method + " may have taken effect: " + last.getMessage());
    }
}
