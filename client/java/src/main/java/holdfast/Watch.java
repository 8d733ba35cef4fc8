package holdfast;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A sequence of events that continues on another member after a failure, without gaps or duplicates. A slow
 * consumer pauses the stream, so the watch uses a bounded amount of memory.
 *
 * <p>After the last event, every read throws the reason for the end. That is a {@link ClientClosedException},
 * or a {@link RejectedException} such as {@code compacted} or {@code history_changed}.
 *
 * @param <T> the type of the events
 */
public final class Watch<T> implements AutoCloseable {
    private static final int CAPACITY = 16;

    private final Tasks tasks;
    private final Subscription subscription;
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    private final Deque<T> events = new ArrayDeque<>();
    /** The incomplete results of {@link #takeAsync}, in the order of the calls. */
    private final Deque<CompletableFuture<T>> takers = new ArrayDeque<>();
    /** The future to which the first event was offered. Only a future that accepts it consumes it. */
    private CompletableFuture<T> recipient;
    private Throwable end;

    Watch(Core core, Subscription subscription) {
        tasks = core.tasks();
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
        monitor.enter();
        try (monitor) {
            takers.add(result);
        }
        CompletableFuture<T> offer = tasks.submit(() -> offerTo(result));
        result.whenComplete((event, error) -> offer.cancel(true));
        // An event that is already queued must not complete the result on the caller's thread.
        offer.whenCompleteAsync((event, error) -> {
            // The newest stage runs first, so a blocked stage of the caller cannot delay the next taker.
            result.whenComplete((taken, failure) -> remove(result));
            if (error == null) {
                result.complete(event);
            } else {
                result.completeExceptionally(error);
            }
        }, tasks);
        return result;
    }

    /** Ends the watch, and discards the events that were not taken. */
    @Override
    public void close() {
        subscription.close("watch");
    }

    void add(T event) throws InterruptedException {
        monitor.enter();
        try (monitor) {
            while (events.size() >= CAPACITY) {
                monitor.await();
            }
            events.add(event);
            monitor.signalAll();
        }
    }

    private Optional<T> next(Deadline deadline) throws InterruptedException {
        monitor.enter();
        try (monitor) {
            if (!awaitEvent(deadline)) {
                return Optional.empty();
            }
            monitor.signalAll();
            return Optional.of(events.remove());
        }
    }

    private T offerTo(CompletableFuture<T> result) throws InterruptedException {
        monitor.enter();
        try (monitor) {
            while (takers.stream().takeWhile(taker -> taker != result)
                    .anyMatch(taker -> !taker.isDone())) {
                monitor.await();
            }
            awaitEvent(Deadline.never());
            recipient = result;
            return events.element();
        }
    }

    private boolean awaitEvent(Deadline deadline) throws InterruptedException {
        Tasks.checkInterruption();
        do {
            if (recipient != null && recipient.isDone()) {
                if (!recipient.isCompletedExceptionally() && recipient.join() == events.element()) {
                    events.remove();
                }
                recipient = null;
                monitor.signalAll();
            }
            if (end instanceof ClientClosedException || end != null && events.isEmpty()) {
                throw end instanceof RuntimeException error ? error : new IllegalStateException(end);
            } else if (recipient == null && !events.isEmpty()) {
                return true;
            }
        } while (monitor.await(deadline));
        return false;
    }

    private void end(Throwable cause) {
        monitor.update(() -> end = cause);
    }

    private void remove(CompletableFuture<T> taker) {
        monitor.update(() -> takers.remove(taker));
    }
}
