package holdfast;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * A local copy of the keys under a prefix, which stays current in the background. The copy never shows a part
 * of a transaction, and keeps its values during an outage. Reads never block. Each change copies the index
 * of all keys, so use a {@link Watch} for a large prefix that changes often.
 */
public final class Settings extends Values implements AutoCloseable {
    private final Core core;
    private final String prefix;
    private final Subscription subscription;
    private final Map<String, Long> reported = new ConcurrentHashMap<>();
    private final List<Listener> listeners = new CopyOnWriteArrayList<>();
    private volatile Snapshot snapshot;

    private Settings(Core core, String prefix) {
        this.core = core;
        this.prefix = prefix;
        subscription = new Subscription(core);
    }

    static Settings open(Core core, String prefix, Deadline deadline) throws InterruptedException {
        Json range = Keys.prefix(prefix);
        var settings = new Settings(core, prefix);
        settings.subscription.restartWith("the settings under " + prefix,
                () -> settings.follow(range, core.deadline()));
        try {
            settings.follow(range, deadline);
        } catch (InterruptedException | RuntimeException e) {
            settings.close();
            throw e;
        }
        return settings;
    }

    /** Returns the current keys, which later changes do not affect. */
    public Snapshot snapshot() {
        return snapshot;
    }

    /** Returns the time since a member last confirmed that the copy is current. It grows in an outage. */
    public Duration age() {
        return subscription.feed().age();
    }

    /**
     * Calls a listener with the current snapshot, and again after each change. The calls run one at a time on
     * a thread of the client. A slow listener skips to the newest snapshot.
     */
    public void onChange(Consumer<Snapshot> listener) {
        var added = new Listener(Objects.requireNonNull(listener, "listener"));
        listeners.add(added);
        added.wake();
    }

    /** Stops the updates. The last values remain readable. */
    @Override
    public void close() {
        subscription.close("watch");
    }

    @Override
    Snapshot current() {
        return snapshot;
    }

    private void follow(Json range, Deadline deadline) throws InterruptedException {
        Keys.Listing listing = new Keys(core, deadline).read(range);
        SortedMap<String, Entry> entries = new TreeMap<>();
        listing.entries().forEach(entry -> entries.put(entry.key(), entry));
        publish(listing.revision(), entries);
        subscription.markReady();
        subscription.start("keys", new KeyFeed(subscription, range, listing, this::apply));
    }

    private void apply(List<Revision> revisions) {
        SortedMap<String, Entry> entries = new TreeMap<>(snapshot.entries());
        for (Revision revision : revisions) {
            for (Change change : revision.changes()) {
                entries.compute(change.key(), (key, old) -> change.deleted() ? null : change.entry());
            }
        }
        publish(revisions.get(revisions.size() - 1).number(), entries);
    }

    private void publish(long revision, SortedMap<String, Entry> entries) {
        snapshot = new Snapshot(prefix, revision, entries, reported);
        listeners.forEach(Listener::wake);
    }

    private final class Listener {
        private final Consumer<Snapshot> callback;
        private final Monitor monitor = new Monitor();
        private Snapshot delivered;
        private boolean isRunning;

        Listener(Consumer<Snapshot> callback) {
            this.callback = callback;
        }

        void wake() {
            monitor.update(() -> {
                Snapshot newest = snapshot;
                if (!isRunning && newest != delivered && !subscription.ended().isDone()) {
                    isRunning = true;
                    delivered = newest;
                    core.lanes().completions().execute(() -> {
                        Core.runCallback(() -> callback.accept(newest));
                        finish();
                    });
                }
            });
        }

        private void finish() {
            monitor.update(() -> {
                isRunning = false;
                wake();
            });
        }
    }
}
