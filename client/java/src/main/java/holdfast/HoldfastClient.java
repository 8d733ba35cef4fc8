package holdfast;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * A thread-safe client of a Holdfast cluster. Create one client for the whole program.
 *
 * <pre>{@code
 * try (var client = HoldfastClient.connect("127.0.0.1:2379");
 *      var lock = client.lock("deploy")) {
 *     work(lock.token());
 * }
 * }</pre>
 *
 * <p>A call retries on other members until its timeout, and a retried write takes effect once. A call either
 * succeeds, throws {@link RejectedException} and had no effect, or throws {@link UnknownOutcomeException}. A
 * write that throws {@link InterruptedException} also has an unknown outcome. An invalid argument causes an
 * {@link IllegalArgumentException}.
 */
public final class HoldfastClient implements AutoCloseable {
    private final Core core;
    private final Supplier<Deadline> deadlines;
    private final AsyncClient async;
    /** The futures of blocking calls have no dependent stages, so any thread can complete them. */
    private final AsyncClient direct;

    HoldfastClient(Core core) {
        this(core, core::deadline);
    }

    /** Creates a view of the client whose calls use the supplied deadline. */
    HoldfastClient(Core core, Supplier<Deadline> deadlines) {
        this.core = core;
        this.deadlines = deadlines;
        async = new AsyncClient(core, core.lanes().completions());
        direct = new AsyncClient(core, Runnable::run);
    }

    /**
     * Creates a client, which connects at its first call. The other options come from the {@code HOLDFAST_*}
     * variables.
     *
     * @param endpoints members as HOST:PORT or URLs, by default HOLDFAST_ENDPOINTS or 127.0.0.1:2379
     */
    public static HoldfastClient connect(String... endpoints) {
        return builder().endpoints(endpoints).build();
    }

    /** Starts the configuration of a client with TLS, a login or other options. */
    public static ClientBuilder builder() {
        return new ClientBuilder();
    }

    /** Returns the calls of this client as methods that return futures. */
    public AsyncClient async() {
        return async;
    }

    /** Reads a key. The result is empty if the key does not exist. */
    public Optional<Entry> get(String key) throws InterruptedException {
        return core.call(() -> keys().read(Keys.key(key))).entries().stream().findFirst();
    }

    /** Reads all keys that start with a prefix, at one revision and in the order of their bytes. */
    public List<Entry> list(String prefix) throws InterruptedException {
        return core.call(() -> keys().read(Keys.prefix(prefix))).entries();
    }

    /** Writes a key, and returns the revision of the write. */
    public long put(String key, String value) throws InterruptedException {
        return put(key, Arguments.value(value));
    }

    /** Writes a key, and returns the revision of the write. */
    public long put(String key, byte[] value) throws InterruptedException {
        return core.call(() -> keys().put(Keys.pair(key, value)));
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
        return Settings.open(core, prefix, deadlines.get());
    }

    /** Waits for an exclusive lock with the default options. */
    public Lock lock(String name) throws InterruptedException {
        return lock(name, LockOptions.defaults());
    }

    /**
     * Waits for a lock. Each request has its own lease, so requests exclude each other even in one thread.
     * A waiting request keeps its place through outages, and an interruption removes it from the queue.
     *
     * @throws RejectedException with {@code wait_timed_out}, or {@code unavailable} if no member is reachable
     *     at the start
     */
    public Lock lock(String name, LockOptions options) throws InterruptedException {
        return await(() -> direct.lock(name, options));
    }

    /** Acquires an exclusive lock with the default options if the lock is free. */
    public Optional<Lock> tryLock(String name) throws InterruptedException {
        return tryLock(name, LockOptions.defaults());
    }

    /**
     * Acquires a lock if it is free, or if it becomes free within {@link LockOptions#maxWait}. Without that
     * option, the call does not wait for a holder. The result is empty if the lock is busy.
     *
     * @throws RejectedException with {@code unavailable} if no member responds in time
     */
    public Optional<Lock> tryLock(String name, LockOptions options) throws InterruptedException {
        return await(() -> direct.tryLock(name, options));
    }

    /** Campaigns with the default options. */
    public Leadership campaign(String name, String value) throws InterruptedException {
        return campaign(name, value, LockOptions.defaults());
    }

    /**
     * Waits until this client is the leader of an election, even if no member is reachable at the start.
     *
     * @param value what observers see, such as the leader's address
     */
    public Leadership campaign(String name, String value, LockOptions options) throws InterruptedException {
        return await(() -> direct.campaign(name, value, options));
    }

    /** Returns the current leader of an election. */
    public Optional<Leader> leader(String name) throws InterruptedException {
        Arguments.name("the election name", name);
        return core.call(() -> Elections.leader(core, name, deadlines.get()));
    }

    /** Watches an election. The first event is the current leader, and brief states may be skipped. */
    public Watch<Optional<Leader>> observe(String name) throws InterruptedException {
        return Elections.observe(core, Arguments.name("the election name", name), deadlines.get());
    }

    /** Registers an instance with the default options. */
    public Registration register(String service, Instance instance) throws InterruptedException {
        return register(service, instance, RegisterOptions.defaults());
    }

    /** Registers an instance until the registration is closed, and replaces an instance with the same ID. */
    public Registration register(String service, Instance instance, RegisterOptions options)
            throws InterruptedException {
        return await(() -> direct.register(service, instance, options));
    }

    /** Reads the instances of a service, and keeps the list current until the resolver is closed. */
    public Resolver resolver(String service) throws InterruptedException {
        return Resolver.open(core, service, deadlines.get());
    }

    /**
     * Ends all waiting lock requests, watches and registrations, and waits for running calls. A held lock is
     * not released, because its work may still be running. Its {@link Lock#onLost} callbacks run, and the
     * client keeps renewing it until {@link Lock#close}.
     */
    @Override
    public void close() {
        core.close();
    }

    private Keys keys() {
        return new Keys(core, deadlines.get());
    }

    private static <T> T await(Supplier<CompletableFuture<T>> call) throws InterruptedException {
        Tasks.checkInterruption();
        return Tasks.await(call.get());
    }
}
