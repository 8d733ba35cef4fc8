package holdfast;

/**
 * What the client believes about the lock claim of a lease. A renewal states this belief, and the leader
 * judges it.
 *
 * @param token the fencing token, or 0 until the application has received the grant
 * @param isDowngrading whether a downgrade may have replaced the token
 * @param isFinished whether this claim and all earlier claims have ended
 */
record Belief(long attempt, long token, boolean isDowngrading, boolean isFinished) {
    static final Belief NO_CLAIM = new Belief(0, 0, false);

    Belief(long attempt, long token, boolean isDowngrading) {
        this(attempt, token, isDowngrading, false);
    }

    static Belief finished(long attempt) {
        return new Belief(attempt, 0, false, true);
    }

    Json json() {
        return Json.object().putIf(attempt != 0, "attempt", attempt).putIf(token != 0, "token", token)
                .putIf(isDowngrading, "downgrading", true).putIf(isFinished, "finished", true);
    }
}
