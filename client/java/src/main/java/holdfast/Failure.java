package holdfast;

import java.util.List;
import java.util.Set;

/** The result of one unsuccessful attempt. The retry loops turn it into a {@link HoldfastException}. */
final class Failure extends Exception {
    /** The reason while a restored cluster grants no locks. */
    static final String LOCKS_PAUSED = "locks_paused";
    /** The reason of wait_timed_out if the cluster has not reported the end of the wait. */
    static final String CLUSTER_UNAVAILABLE = "cluster_unavailable";

    private static final long serialVersionUID = 1;
    private static final Set<String> BUSY = Set.of("overloaded", "not_committed", "session_window_full");
    private static final Set<String> DOWN = Set.of("unavailable", "not_leader", "stopping");
    private static final Set<String> STATE_MACHINE = Set.of("key_not_found", "revision_mismatch",
            "lease_not_found", "lock_held", "lease_exists", "not_holder", "wait_timed_out", "cancelled",
            "service_not_found", "instance_not_found", "compacted", "future_revision");
    private static final String UNREACHABLE = "unreachable";
    private static final String HANDSHAKE = "handshake";

    enum Kind { TEMPORARY, AMBIGUOUS, REJECTED }

    private final Kind kind;
    private final String code;
    private final String reason;
    private int status;
    private boolean skipsPause;
    /** Whether a member has sent the error. */
    private boolean isResponse;
    private transient Route suspect;

    private Failure(Kind kind, String code, String message, String reason) {
        super(message, null, false, false);
        this.kind = kind;
        this.code = code;
        this.reason = reason;
    }

    static Failure temporary(String message) {
        return new Failure(Kind.TEMPORARY, "unavailable", message, "");
    }

    static Failure unreachable(String message) {
        return new Failure(Kind.TEMPORARY, "unavailable", message, UNREACHABLE);
    }

    static Failure handshake(String message) {
        return new Failure(Kind.TEMPORARY, "unavailable", message, HANDSHAKE);
    }

    static Failure ambiguous(String message) {
        return new Failure(Kind.AMBIGUOUS, "unknown", message, "");
    }

    /** Classifies a member's error. The status is 0 for an error in an event. */
    static Failure of(Json error, int status) {
        String code = error.text("code");
        Kind kind = Kind.REJECTED;
        if (BUSY.contains(code) || DOWN.contains(code)) {
            kind = Kind.TEMPORARY;
        } else if (code.isEmpty() || code.equals("unknown") || status > 501 && !code.equals("disk_full")) {
            kind = Kind.AMBIGUOUS;
        }
        var failure = new Failure(kind, code, error.text("message"), error.text("reason"));
        failure.isResponse = true;
        return failure;
    }

    /** Converts the failure of a step that precedes an attempt, such as a login. */
    static Failure of(RejectedException error) {
        return of(Json.object().put("code", error.code()).put("message", error.detail())
                .put("reason", error.reason()), 0);
    }

    Failure withStatus(int httpStatus) {
        status = httpStatus;
        return this;
    }

    boolean isBadRequest() {
        return status == 400 || status == 413;
    }

    Kind kind() {
        return kind;
    }

    boolean is(String... codes) {
        return List.of(codes).contains(code);
    }

    boolean isAboutCredentials() {
        return is("invalid_token", "not_logged_in", "wrong_password");
    }

    boolean isSessionExpired() {
        return reason.equals("session_expired");
    }

    boolean isAlreadyReleased() {
        return reason.equals("already_released");
    }

    /** Records that another address has not failed yet. */
    void noteUntriedAddress() {
        skipsPause = isUnsent();
    }

    /** Returns whether no connection could be established. */
    boolean isUnsent() {
        return reason.equals(UNREACHABLE) || reason.equals(HANDSHAKE);
    }

    /** Returns whether the request was not sent, and another address has not failed yet. */
    boolean skipsPause() {
        return skipsPause;
    }

    /** Returns whether a member has responded, and will continue to serve the connection. */
    boolean keepsConnection() {
        return isResponse && (!needsAnotherMember() || is("unavailable", "not_leader", "unknown"));
    }

    void noteSuspect(Route route) {
        suspect = route;
    }

    /** Returns the route that this failure has made suspect, or null. */
    Route suspect() {
        return suspect;
    }

    boolean needsAnotherMember() {
        return kind != Kind.REJECTED && !BUSY.contains(code) && !reason.equals(LOCKS_PAUSED);
    }

    /** Only such a rejection is also the outcome of the earlier attempts of the same write. */
    boolean isFromStateMachine() {
        return kind == Kind.REJECTED && STATE_MACHINE.contains(code);
    }

    /**
     * Chooses the failure to report. An unreachable address, such as ::1 for localhost, must not hide the
     * error from another address. The earlier failure can be null.
     */
    Failure orMoreSpecific(Failure earlier) {
        boolean hides = earlier != null && reason.equals(UNREACHABLE) && !earlier.reason.equals(UNREACHABLE);
        return hides ? earlier : this;
    }

    RejectedException toRejection() {
        return new RejectedException(code, getMessage(), isUnsent() ? "" : reason);
    }
}
