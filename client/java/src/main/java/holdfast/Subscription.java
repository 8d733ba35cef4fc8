package holdfast;

import java.lang.System.Logger.Level;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Consumer;

/** The lifetime of the feed behind a watch, live settings or a resolver. */
final class Subscription {
    /** A confirmation this long after an error shows that the feed has outlasted its restart. */
    private static final long RECOVERED_MILLIS = 6000;

    private final Core core;
    private final CompletableFuture<Void> ready = new CompletableFuture<>();
    private final CompletableFuture<Throwable> ended = new CompletableFuture<>();
    private volatile Feed feed;
    private volatile Timestamp lastRead = Timestamp.now();
    private volatile Consumer<RuntimeException> onError = ended::complete;

    // Used by one restart at a time.
    private final Backoff backoff = Backoff.forBackground();
    private Timestamp lastError = Timestamp.now();
    private String loggedCode = "";

    /** Fails if the client is closed. */
    Subscription(Core core) {
        this.core = core;
        Runnable stop = () -> close("client");
        core.onClose(stop);
        ended.thenAccept(error -> {
            core.forget(stop);
            Optional.ofNullable(feed).ifPresent(core.multiplexer()::close);
            ready.completeExceptionally(error);
        });
    }

    Feed feed() {
        return feed;
    }

    /** Records that a linearizable read has just returned the complete data. */
    void markCurrent() {
        lastRead = Timestamp.now();
    }

    /** Returns the last time at which a read or the feed confirmed that the data is current. */
    Timestamp currentAt() {
        Timestamp read = lastRead;
        return Optional.ofNullable(feed).map(Feed::confirmedAt).filter(time -> time.isAfter(read))
                .orElse(read);
    }

    /** Completes with the reason why no more data will arrive. Dependent stages must not block. */
    CompletableFuture<Throwable> ended() {
        return ended;
    }

    /** Starts the first feed, or replaces a feed that has ended. */
    void start(String kind, Feed.Listener listener) {
        start(kind, listener, core.multiplexer()::add);
    }

    /** Starts the first feed after a read. The feed may wait for other watches, to share their stream. */
    void startDeferred(String kind, Feed.Listener listener) {
        start(kind, listener, core.multiplexer()::defer);
    }

    private void start(String kind, Feed.Listener listener, Consumer<Feed> open) {
        feed = new Feed(kind, listener, this::fail);
        core.discovery().start();
        open.accept(feed);
        if (ended.isDone()) {
            core.multiplexer().close(feed);
        }
    }

    void fail(RuntimeException error) {
        onError.accept(error);
    }

    void suspend() {
        core.multiplexer().remove(feed);
    }

    void resume() {
        core.multiplexer().add(feed);
    }

    void markReady() {
        if (!ended.isDone()) {
            ready.complete(null);
        }
    }

    /** Waits until the subscription is ready or has ended, but does not end it at the deadline. */
    void awaitReadyOrEnded(Deadline deadline) throws InterruptedException {
        Tasks.completes(ready, deadline);
    }

    /** Ends the subscription unless it becomes ready in time. */
    void awaitReady(Deadline deadline) throws InterruptedException {
        try {
            if (!Tasks.completes(ready, deadline)) {
                expire(deadline);
            }
            Tasks.join(ready);
        } catch (InterruptedException | RuntimeException e) {
            close("watch");
            throw e;
        }
    }

    /** Like {@link #awaitReady}, but occupies no thread. Cancelling the result ends the subscription. */
    <T> CompletableFuture<T> whenReady(T value, Deadline deadline) {
        var result = new CompletableFuture<T>();
        Future<?> timer = core.tasks().schedule(deadline.remainingMillis(), () -> expire(deadline));
        result.whenComplete((accepted, error) -> {
            if (accepted != value) {
                close("watch");
            }
        });
        ready.whenComplete((none, error) -> core.lanes().completions().execute(() -> {
            timer.cancel(false);
            if (error == null) {
                result.complete(value);
            } else {
                close("watch"); // A dependent stage of the result may block.
                result.completeExceptionally(error);
            }
        }));
        return result;
    }

    private void expire(Deadline deadline) {
        String cause = feed.lastFailure().map(Failure::getMessage).orElse(core.outage().describe());
        ready.completeExceptionally(deadline.unavailable(cause));
    }

    /**
     * Once the subscription is ready, a rejection runs the action instead of ending the subscription.
     *
     * @param observer receives every rejection first, and must not block
     */
    void restartWith(String subject, Tasks.Action restart, Consumer<RejectedException> observer) {
        onError = error -> {
            if (error instanceof RejectedException rejection) {
                observer.accept(rejection);
                if (!ready.completeExceptionally(error)) {
                    log(subject, rejection);
                    restartLater(restart);
                    return;
                }
            }
            ended.complete(error);
        };
    }

    private void log(String subject, RejectedException error) {
        if (!error.is("compacted", "history_changed", loggedCode)) {
            core.lanes().log(Level.WARNING, "cannot update " + subject + ": " + error.getMessage());
        }
        loggedCode = error.code();
    }

    private void restartLater(Tasks.Action restart) {
        if (lastError.elapsedMillis() - currentAt().elapsedMillis() > RECOVERED_MILLIS) {
            backoff.reset();
        }
        lastError = Timestamp.now();
        core.outage().pause(Backoff.jitter(backoff.nextMillis())).thenRunAsync(() -> {
            try {
                if (!ended.isDone()) {
                    restart.perform();
                }
            } catch (InterruptedException e) {
                ended.complete(e);
            } catch (RuntimeException e) {
                fail(e);
            }
        }, core.lanes().calls());
    }

    void close(String subject) {
        ended.complete(new ClientClosedException(subject));
    }
}
