package holdfast;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * Delivers the newest value to callbacks until a subscription ends. The calls of one callback never overlap,
 * and a slow callback skips values.
 *
 * @param <T> the type of the values. A callback never receives two equal values in a row.
 */
final class Listeners<T> {
    private final Core core;
    private final Subscription subscription;
    private final List<Listener> listeners = new CopyOnWriteArrayList<>();
    private volatile T newest;

    Listeners(Core core, Subscription subscription) {
        this.core = core;
        this.subscription = subscription;
    }

    /** The callback first receives the current value, if there is one. */
    void add(Consumer<? super T> callback) {
        var added = new Listener(callback);
        listeners.add(added);
        added.wake();
    }

    /** Never blocks. */
    void publish(T value) {
        newest = value;
        listeners.forEach(Listener::wake);
    }

    private final class Listener {
        private final Consumer<? super T> callback;
        private final Monitor monitor = new Monitor();
        private T delivered;
        private boolean isRunning;

        Listener(Consumer<? super T> callback) {
            this.callback = callback;
        }

        void wake() {
            monitor.run(() -> {
                T value = newest;
                if (!isRunning && !Objects.equals(value, delivered) && !subscription.ended().isDone()) {
                    isRunning = true;
                    delivered = value;
                    core.lanes().completions().execute(() -> {
                        Core.runCallback(() -> callback.accept(value));
                        finish();
                    });
                }
            });
        }

        private void finish() {
            monitor.run(() -> {
                isRunning = false;
                wake();
            });
        }
    }
}
