package holdfast;

/** Reports rejected settings, one request at a time. See "Reporting a rejection" in client-protocol.md. */
final class RejectionReporter {
    private static final long PAUSE_MILLIS = 250;
    private static final long PAUSE_AFTER_FAILURE_MILLIS = 2000;

    /** The ID is empty until a member has opened the watch. */
    private record Report(String watchId, long revision, boolean isRejected) {
    }

    private final Core core;
    private final Subscription subscription;
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    private Report wanted = new Report("", 0, false);
    private Report reported;
    /** The watch that may be listed as rejecting. */
    private String listedIn = "";
    private boolean isSending;

    RejectionReporter(Core core, Subscription subscription) {
        this.core = core;
        this.subscription = subscription;
    }

    void watchOpened(String id) {
        change(() -> wanted = new Report(id, wanted.revision(), wanted.isRejected()));
    }

    void validated(long revision, boolean isRejected) {
        change(() -> wanted = new Report(wanted.watchId(), revision, isRejected));
    }

    private void change(Runnable action) {
        monitor.run(() -> {
            action.run();
            sendIfDue();
        });
    }

    private void sendIfDue() {
        Report report = wanted;
        if (!isSending && !report.watchId().isEmpty() && !report.equals(reported)
                && (report.isRejected() || report.watchId().equals(listedIn))
                && !subscription.ended().isDone()) {
            isSending = true;
            Tasks.submit(core.lanes().calls(), () -> send(report)).whenComplete((response, error) -> {
                boolean isFinal = error == null
                        || error instanceof RejectedException rejection && rejection.is("invalid_argument");
                core.tasks().schedule(isFinal ? PAUSE_MILLIS : PAUSE_AFTER_FAILURE_MILLIS,
                        () -> change(() -> sent(report, isFinal)));
            });
        }
    }

    private Json send(Report report) throws InterruptedException {
        Json request = Json.object().put("watchId", report.watchId()).put("revision", report.revision())
                .put("rejected", report.isRejected());
        return new Call(core, Call.Kind.READ, "config/reportValidation", request).run(core.deadline());
    }

    private void sent(Report report, boolean isFinal) {
        reported = isFinal ? report : null;
        listedIn = report.isRejected() || !isFinal ? report.watchId() : "";
        isSending = false;
    }
}
