package holdfast;

import java.lang.System.Logger.Level;
import java.util.concurrent.CompletableFuture;

/** Tracks the results of all attempts of a client, and logs the start and the end of each outage once. */
final class Outage {
    private static final long MIN_MILLIS = 2000;

    private final Tasks tasks;
    private final Monitor monitor = new Monitor();

    // Written under the monitor.
    /** Null after a success. */
    private volatile Failure cause;
    private Timestamp start;
    private boolean isLogged;
    private CompletableFuture<Void> logging = CompletableFuture.completedFuture(null);

    Outage(Tasks tasks) {
        this.tasks = tasks;
    }

    void failed(Failure failure) {
        monitor.update(() -> {
            if (cause == null) {
                start = Timestamp.now();
            }
            cause = failure.orMoreSpecific(cause);
            if (!isLogged && start.elapsedMillis() >= MIN_MILLIS) {
                isLogged = true;
                log("the cluster is unavailable: " + cause.getMessage());
            }
        });
    }

    /** Records a response that needed a leader. */
    void succeeded() {
        if (cause != null) {
            monitor.update(() -> {
                if (isLogged) {
                    log("the cluster is available again after " + start.elapsedMillis() + " ms");
                }
                isLogged = false;
                cause = null;
            });
        }
    }

    /** Explains why a background request, such as a login, has not succeeded yet. */
    String describe() {
        Failure failure = cause;
        return failure == null ? "the request is still pending" : failure.getMessage();
    }

    /** Logs in order and on another thread, because a blocked log handler must not delay renewals. */
    private void log(String message) {
        logging = logging.whenCompleteAsync((none, error) -> Core.LOG.log(Level.WARNING, message), tasks);
    }
}
