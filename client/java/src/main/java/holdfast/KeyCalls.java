package holdfast;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;

/** The methods of {@link HoldfastClient} that read, write, watch and follow keys. */
public abstract class KeyCalls {
    final Core core;
    final Supplier<Deadline> deadlines;

    KeyCalls(Core core, Supplier<Deadline> deadlines) {
        this.core = core;
        this.deadlines = deadlines;
    }

    /** Reads a key. The result is empty if the key does not exist. */
    public Optional<Entry> get(String key) throws InterruptedException {
        return core.call(() -> keys().read(Keys.key(key))).entries().stream().findFirst();
    }

    /** Reads all keys that start with a prefix, at one revision and in the order of their bytes. */
    public List<Entry> list(String prefix) throws InterruptedException {
        return listWithRevision(prefix).entries();
    }

    /** Like {@link #list}, but also returns the revision, after which a watch can continue. */
    public Listing listWithRevision(String prefix) throws InterruptedException {
        Keys.Read read = core.call(() -> keys().read(Keys.prefix(prefix)));
        return new Listing(read.entries(), read.revision());
    }

    /** Writes a key, and returns the revision of the write. */
    public long put(String key, String value) throws InterruptedException {
        return put(key, Arguments.value(value));
    }

    /** Writes a key, and returns the revision of the write. */
    public long put(String key, byte[] value) throws InterruptedException {
        return core.call(() -> keys().put(Keys.pair(key, value)));
    }

    /** Like {@link #put(String, byte[], Duration)}, with a text value. */
    public long put(String key, String value, Duration ttl) throws InterruptedException {
        return put(key, Arguments.value(value), ttl);
    }

    /**
     * Writes a key that expires, and returns the revision of the write. The key outlives the client, and a
     * later write replaces or removes the TTL.
     *
     * @param ttl at least 100 ms
     */
    public long put(String key, byte[] value, Duration ttl) throws InterruptedException {
        return core.call(() -> keys().put(Keys.pair(key, value), ttl));
    }

    /** Like {@link #compareAndSwap(String, byte[], long)}, with a text value. */
    public long compareAndSwap(String key, String value, long expectedRevision) throws InterruptedException {
        return compareAndSwap(key, Arguments.value(value), expectedRevision);
    }

    /**
     * Writes a key only if it is unchanged, and returns the revision of the write.
     *
     * @param expectedRevision the key's {@link Entry#revision}, or 0 to create a key that does not exist
     * @throws RejectedException with {@code revision_mismatch} if the key has another revision
     */
    public long compareAndSwap(String key, byte[] value, long expectedRevision) throws InterruptedException {
        long expected = Arguments.atLeast("the expected revision", expectedRevision, 0);
        return core.call(() -> keys().put(Keys.pair(key, value).put("expected", expected)));
    }

    /** Like {@link #compareAndSwap(String, byte[], long, Duration)}, with a text value. */
    public long compareAndSwap(String key, String value, long expectedRevision, Duration ttl)
            throws InterruptedException {
        return compareAndSwap(key, Arguments.value(value), expectedRevision, ttl);
    }

    /** Like {@link #compareAndSwap(String, byte[], long)}, but the key expires after the TTL. */
    public long compareAndSwap(String key, byte[] value, long expectedRevision, Duration ttl)
            throws InterruptedException {
        long expected = Arguments.atLeast("the expected revision", expectedRevision, 0);
        return core.call(() -> keys().put(Keys.pair(key, value).put("expected", expected), ttl));
    }

    /** Deletes a key, and returns whether the key existed. */
    public boolean delete(String key) throws InterruptedException {
        return core.call(() -> keys().delete(Json.object().put("range", Keys.key(key))));
    }

    /**
     * Deletes a key only if it is unchanged.
     *
     * @throws RejectedException with {@code revision_mismatch} if the key has another revision
     */
    public void compareAndDelete(String key, long expectedRevision) throws InterruptedException {
        long expected = Arguments.atLeast("the expected revision", expectedRevision, 0);
        core.call(() -> keys().delete(Json.object().put("range", Keys.key(key)).put("expected", expected)));
    }

    /** Runs a transaction. A false condition is not an error, so check the result. */
    public Transaction.Result transact(Transaction transaction) throws InterruptedException {
        Json outcome = core.call(() -> keys().transact(transaction));
        return Transaction.Result.from(outcome, outcome.number("revision"));
    }

    /** Watches the keys under a prefix. The watch delivers every change after this call has returned. */
    public Watch<Revision> watch(String prefix) throws InterruptedException {
        return KeyFeed.watch(core, Keys.prefix(prefix), 0, deadlines.get());
    }

    /** Watches the keys under a prefix, starting with the changes of a past or future revision. */
    public Watch<Revision> watch(String prefix, long fromRevision) throws InterruptedException {
        long first = Arguments.atLeast("the revision", fromRevision, 1);
        return KeyFeed.watch(core, Keys.prefix(prefix), first, deadlines.get());
    }

    /** Reads the keys under a prefix, and keeps the copy current until it is closed. */
    public Settings follow(String prefix) throws InterruptedException {
        return follow(prefix, FollowOptions.defaults());
    }

    /** Like {@link #follow(String)}, with options such as a cache file. */
    public Settings follow(String prefix, FollowOptions options) throws InterruptedException {
        return new Settings(open(FollowedKeys.of(prefix), options, null));
    }

    /** Follows validated settings with the default options. */
    public <T> ValidatedSettings<T> follow(String prefix, Validator<T> validator)
            throws InterruptedException {
        return follow(prefix, FollowOptions.defaults(), validator);
    }

    /**
     * Follows the keys under a prefix, and keeps the last valid settings if the validator rejects an update.
     * The validator runs on the calling thread at the start, and on a thread of the client for each update.
     * It always has the context class loader of the client's threads.
     *
     * @throws RejectedException with {@code invalid_argument} if the validator rejects the first settings,
     *     and no cache file contains valid settings
     */
    public <T> ValidatedSettings<T> follow(String prefix, FollowOptions options, Validator<T> validator)
            throws InterruptedException {
        Objects.requireNonNull(validator, "validator");
        return new ValidatedSettings<>(open(FollowedKeys.of(prefix), options, validator));
    }

    /**
     * Follows 1 to 32 layers, of which a later one overrides an earlier one. The getters take the name that
     * follows the prefix. No prefix may contain another.
     */
    public Settings followLayers(List<String> prefixes, FollowOptions options) throws InterruptedException {
        return new Settings(open(FollowedKeys.of(prefixes), options, null));
    }

    /** Follows layers, and validates the merged settings as {@link #follow(String, Validator)} does. */
    public <T> ValidatedSettings<T> followLayers(List<String> prefixes, FollowOptions options,
            Validator<T> validator) throws InterruptedException {
        Objects.requireNonNull(validator, "validator");
        return new ValidatedSettings<>(open(FollowedKeys.of(prefixes), options, validator));
    }

    private <T> Follower<T> open(FollowedKeys keys, FollowOptions options, Validator<T> validator)
            throws InterruptedException {
        return new Follower<>(core, keys, options, validator).open(deadlines.get());
    }

    private Keys keys() {
        return new Keys(core, deadlines.get());
    }
}
