package holdfast;

/** The leader's judgement of a {@link Belief}. Only the status HELD has a token. */
record Verdict(Status status, long token) {
    static final Verdict NONE = new Verdict(Status.NONE, 0);

    enum Status { NONE, ABSENT, WAITING, HELD, LOST }

    static Verdict from(Json verdict) {
        return new Verdict(switch (verdict.text("status")) {
            case "absent" -> Status.ABSENT;
            case "waiting" -> Status.WAITING;
            case "held" -> Status.HELD;
            case "lost" -> Status.LOST;
            default -> Status.NONE;
        }, verdict.number("token"));
    }
}
