package holdfast;

import java.lang.System.Logger.Level;
import java.util.concurrent.CompletableFuture;

/** The background task that feeds a watch, live settings or a resolver. */
final class Subscription {
    private static final long RESTART_MILLIS = 1000;

    private final Core core;
    private final EventStream stream;
    private final CompletableFuture<Void> ready = new CompletableFuture<>();
    private final CompletableFuture<Throwable> ended = new CompletableFuture<>();

    Subscription(Core core) {
        this.core = core;
        stream = new EventStream(core, EventStream.HEARTBEAT_MILLIS, true);
    }

    EventStream stream() {
        return stream;
    }

    /** Completes with the reason why no more data will arrive. */
    CompletableFuture<Throwable> ended() {
        return ended;
    }

    /** Lets {@link #open} return. */
    void markReady() {
        ready.complete(null);
    }

    void start(Tasks.Action feed) {
        Runnable stop = () -> close("client");
        core.onClose(stop);
        CompletableFuture<Void> task = core.tasks().start(feed);
        task.whenComplete((none, error) -> ended.complete(error));
        ended.thenAccept(error -> {
            core.forget(stop);
            task.cancel(true);
            ready.completeExceptionally(error == null ? new ClientClosedException("watch") : error);
        });
    }

    /** Starts the feed, and waits for one timeout until the feed is ready. */
    void open(Tasks.Action feed) throws InterruptedException {
        Deadline deadline = core.deadline();
        start(feed);
        try {
            if (!Tasks.completes(ready, deadline)) {
                ended.complete(deadline.unavailable(stream.describeFailure()));
            }
        } catch (InterruptedException e) {
            close("watch");
            throw e;
        }
        Tasks.join(ready);
    }

    /** Like {@link #open}, but restarts a feed that returns, or that fails after it was ready. */
    void openPersistently(String subject, Tasks.Action feed) throws InterruptedException {
        open(() -> {
            String reported = "";
            while (true) {
                try {
                    feed.perform();
                } catch (RejectedException e) {
                    if (!ready.isDone()) {
                        throw e;
                    }
                    boolean isGap = e.is("compacted", "history_changed");
                    if (!isGap && !e.code().equals(reported)) {
                        Core.LOG.log(Level.WARNING, "cannot update " + subject + ": " + e.getMessage());
                    }
                    reported = e.code();
                    Thread.sleep(isGap ? RESTART_MILLIS / 20 : RESTART_MILLIS);
                }
            }
        });
    }

    void close(String subject) {
        ended.complete(new ClientClosedException(subject));
    }
}
