package holdfast;

import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/** Orders the health reports of one instance, so that an older report cannot replace a newer report. */
final class HealthReports {
    /** A call of setHealth. A later call has a higher number. */
    record Report(long number, Health health, String note) {
        Json addTo(Json json) {
            return json.put("health", health.json()).put("note", note);
        }
    }

    private final AtomicLong created = new AtomicLong();
    private final AtomicReference<Report> deferred = new AtomicReference<>();
    private volatile long accepted;

    Report create(Health health, String note) {
        return new Report(created.incrementAndGet(), health, note);
    }

    /** Keeps a report that could not be sent, unless a newer report is already waiting. */
    void defer(Report report) {
        deferred.updateAndGet(other -> other == null || other.number() < report.number() ? report : other);
    }

    /** Returns the deferred report, unless the cluster has accepted that report or a newer report. */
    Optional<Report> pending() {
        return Optional.ofNullable(deferred.get()).filter(report -> report.number() > accepted);
    }

    void discard(Report report) {
        deferred.compareAndSet(report, null);
    }

    void accept(Report report) {
        accepted = report.number();
    }

    boolean isSuperseded(Report report) {
        return report.number() < accepted;
    }
}
