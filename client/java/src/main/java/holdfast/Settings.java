package holdfast;

import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;

/**
 * A local copy of the keys under a prefix, which stays current in the background. The copy never shows a part
 * of a transaction, and keeps its values during an outage. Reads never block. Each change copies the index
 * of all keys, so use a {@link Watch} for a large prefix that changes often.
 */
public class Settings extends Values implements AutoCloseable {
    private final Follower<?> follower;

    Settings(Follower<?> follower) {
        this.follower = follower;
    }

    /** Returns the current keys, which later changes do not affect. */
    public final Snapshot snapshot() {
        return follower.snapshot();
    }

    /** Returns the time since a member last confirmed that the copy is current. It grows in an outage. */
    public final Duration age() {
        return follower.age();
    }

    /**
     * Returns whether the copy may be out of date. That is the case if the copy comes from the cache file,
     * if its {@link #age} is above 3 s, if the validator has rejected the latest update, if the cluster has
     * lost its data and has no key under the prefix, and after closing.
     */
    public final boolean isStale() {
        return follower.isStale();
    }

    /**
     * Calls a listener with the current snapshot, and again after each change. The calls run one at a time on
     * a thread of the client. A slow listener skips to the newest snapshot.
     */
    public final void onChange(Consumer<Snapshot> listener) {
        Objects.requireNonNull(listener, "listener");
        follower.onChange((snapshot, value) -> listener.accept(snapshot));
    }

    /** Stops the updates, and writes pending changes to the cache file. The last values remain readable. */
    @Override
    public final void close() {
        follower.close();
    }

    @Override
    final Snapshot current() {
        return snapshot();
    }
}
