package holdfast;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * A sequence of events that continues on another member after a failure, without gaps or duplicates. A slow
 * consumer pauses only its own watch, which therefore uses a bounded amount of memory.
 *
 * <p>After the last event, every read throws the reason for the end. That is a {@link ClientClosedException},
 * or a {@link RejectedException} such as {@code compacted} or {@code history_changed}.
 *
 * @param <T> the type of the events
 */
public final class Watch<T> implements AutoCloseable {
    private static final long CAPACITY_BYTES = 8 << 20;
    /** Limits the buffer to about 1,000 small events. */
    private static final long MIN_EVENT_BYTES = 8 << 10;
    private static final long RECHECK_MILLIS = 20;

    private record Buffered<T>(T event, long bytes) {
    }

    private final Core core;
    private final Subscription subscription;
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    private final Deque<Buffered<T>> events = new ArrayDeque<>();
    /** The incomplete results of {@link #takeAsync}, in the order of the calls. */
    private final Set<CompletableFuture<T>> takers = new LinkedHashSet<>();
    /** The future to which the first event was offered. Only a future that accepts it consumes it. */
    private CompletableFuture<T> recipient;
    private long bufferedBytes;
    private boolean isSuspended;
    private boolean isRecheckScheduled;
    private RuntimeException end;

    Watch(Core core, Subscription subscription) {
        this.core = core;
        this.subscription = subscription;
        subscription.ended().thenAccept(this::end);
    }

    /** Waits for the next event. */
    public T take() throws InterruptedException {
        return next(Deadline.never()).orElseThrow();
    }

    /** Waits for the next event. The result is empty if none arrives in time. */
    public Optional<T> poll(Duration timeout) throws InterruptedException {
        return next(Deadline.in(Arguments.millis("the timeout", timeout, 0)));
    }

    /**
     * Returns the next event. Pending futures receive events in the order of the calls. A future that is
     * cancelled or times out does not consume an event.
     */
    public CompletableFuture<T> takeAsync() {
        var result = new CompletableFuture<T>();
        result.whenComplete((event, error) -> monitor.run(() -> takers.remove(result)));
        monitor.run(() -> {
            takers.add(result);
            advance();
        });
        return result;
    }

    /** Ends the watch, and discards the events that were not taken. */
    @Override
    public void close() {
        subscription.close("watch");
    }

    /** Never blocks the shared stream. A full watch leaves the stream until its buffer has drained. */
    void add(T event, long bytes) {
        monitor.update(() -> {
            events.add(new Buffered<>(event, Math.max(bytes, MIN_EVENT_BYTES)));
            bufferedBytes += events.getLast().bytes();
            if (bufferedBytes >= CAPACITY_BYTES) {
                isSuspended = true;
                subscription.suspend(); // The caller already holds the monitor of the multiplexer.
            }
            advance();
        });
    }

    private Optional<T> next(Deadline deadline) throws InterruptedException {
        Tasks.checkInterruption();
        monitor.enter();
        try (monitor) {
            do {
                advance();
                if (hasEnded()) {
                    throw end;
                } else if (recipient == null && !events.isEmpty()) {
                    return Optional.of(consume());
                }
            } while (monitor.await(deadline));
            return Optional.empty();
        }
    }

    private T consume() {
        Buffered<T> first = events.remove();
        bufferedBytes -= first.bytes();
        if (isSuspended && events.isEmpty()) {
            isSuspended = false;
            core.tasks().schedule(0, subscription::resume);
        }
        return first.event();
    }

    /** Concludes the last offer, and serves the next pending future. */
    private void advance() {
        if (recipient != null && recipient.isDone()) {
            if (!recipient.isCompletedExceptionally() && recipient.join() == events.element().event()) {
                consume();
            }
            recipient = null;
            monitor.signalAll();
        }
        if (hasEnded()) {
            Lane completions = core.lanes().completions();
            takers.forEach(taker -> completions.execute(() -> taker.completeExceptionally(end)));
            takers.clear();
        } else if (recipient == null && !events.isEmpty() && !takers.isEmpty()) {
            offer(takers.iterator().next(), events.element().event());
        }
        if (recipient != null && !isRecheckScheduled) { // A late stage can overtake the stage of the offer.
            isRecheckScheduled = true;
            core.tasks().schedule(RECHECK_MILLIS, () -> monitor.run(() -> {
                isRecheckScheduled = false;
                advance();
            }));
        }
    }

    private void offer(CompletableFuture<T> taker, T event) {
        takers.remove(taker);
        recipient = taker;
        core.lanes().completions().execute(() -> {
            // The newest stage runs first, so a blocked stage of the caller does not delay the next taker.
            taker.whenComplete((taken, error) -> monitor.run(this::advance));
            taker.complete(event);
        });
    }

    private boolean hasEnded() {
        return end instanceof ClientClosedException || end != null && events.isEmpty();
    }

    private void end(Throwable cause) {
        monitor.update(() -> {
            end = cause instanceof RuntimeException error ? error : new IllegalStateException(cause);
            advance();
        });
    }
}
