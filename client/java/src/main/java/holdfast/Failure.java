package holdfast;

import java.util.List;
import java.util.Set;

/** The result of one unsuccessful attempt. The retry loops turn it into a {@link HoldfastException}. */
final class Failure extends Exception {
    private static final long serialVersionUID = 1;
    private static final Set<String> BUSY = Set.of("overloaded", "not_committed", "session_window_full");
    private static final Set<String> DOWN = Set.of("unavailable", "not_leader", "stopping");

    enum Kind { TEMPORARY, AMBIGUOUS, REJECTED }

    private final Kind kind;
    private final String code;
    private final String reason;
    private final int status;

    private Failure(Kind kind, String code, String message, String reason, int status) {
        super(message, null, false, false);
        this.kind = kind;
        this.code = code;
        this.reason = reason;
        this.status = status;
    }

    static Failure temporary(String message) {
        return new Failure(Kind.TEMPORARY, "unavailable", message, "", 0);
    }

    static Failure ambiguous(String message) {
        return new Failure(Kind.AMBIGUOUS, "unknown", message, "", 0);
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
        return new Failure(kind, code, error.text("message"), error.text("reason"), status);
    }

    /** Converts the failure of a step that precedes an attempt, such as a login. */
    static Failure of(RejectedException error) {
        return of(Json.object().put("code", error.code()).put("message", error.detail()), 0);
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
        // The SDK's writes name no lease except the session, so a missing reason means the same.
        return is("lease_not_found") && (reason.isEmpty() || reason.equals("session_expired"));
    }

    boolean needsAnotherMember() {
        return kind != Kind.REJECTED && !BUSY.contains(code);
    }

    /** Returns whether this rejection is also the outcome of the earlier attempts of the same write. */
    boolean settlesEarlierAttempts() {
        return status != 500 && !isAboutCredentials() && !is("permission_denied", "not_enabled");
    }

    RejectedException toRejection() {
        return new RejectedException(code, getMessage());
    }
}
