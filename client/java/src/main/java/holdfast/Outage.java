package holdfast;

import java.lang.System.Logger.Level;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;

/** Tracks the results of all attempts of a client, and logs the start and the end of each outage once. */
final class Outage {
    private static final long MIN_MILLIS = 2000;
    private static final long RECOVERY_MILLIS = 1000;

    private final Tasks tasks;
    private final Monitor monitor = new Monitor();

    // Written under the monitor.
    /** Null after a success. */
    private volatile Failure cause;
    private final Set<CompletableFuture<Void>> pauses = new HashSet<>();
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
                long millis = ThreadLocalRandom.current().nextLong(RECOVERY_MILLIS);
                pauses.forEach(pause -> endAfter(millis, pause));
                pauses.clear();
            });
        }
    }

    /** Returns whether the last attempt has failed. */
    boolean isSuspected() {
        return cause != null;
    }

    /** Completes on the timer thread after the given time, or soon after the end of an outage. */
    CompletableFuture<Void> pause(long millis) {
        var pause = new CompletableFuture<Void>();
        monitor.run(() -> pauses.add(pause));
        endAfter(millis, pause);
        return pause;
    }

    private void endAfter(long millis, CompletableFuture<Void> pause) {
        tasks.schedule(millis, () -> {
            monitor.run(() -> pauses.remove(pause));
            pause.complete(null);
        });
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
