package holdfast;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** The immutable options of a lock request. Each method returns a changed copy. See docs/guides/locks.md. */
public final class LockOptions {
    private static final long NO_LIMIT = -1;
    private static final LockOptions DEFAULTS = new LockOptions(Leases.DEFAULT_TTL_MILLIS, NO_LIMIT,
            Json.object(), new Local(null, false, false));

    /** The options that the client applies itself. The outer lock can be null. */
    private record Local(Lock outer, boolean isReentrant, boolean outlastsOutages) {
    }

    private final long ttlMillis;
    private final long waitMillis;
    private final Json fields;
    private final Local local;

    private LockOptions(long ttlMillis, long waitMillis, Json fields, Local local) {
        this.ttlMillis = ttlMillis;
        this.waitMillis = waitMillis;
        this.fields = fields;
        this.local = local;
    }

    /** Returns the options of an exclusive lock with a TTL of 10 s and an unlimited wait. */
    public static LockOptions defaults() {
        return DEFAULTS;
    }

    /** Sets how long the lock outlives a holder that has crashed. The client renews the lease. */
    public LockOptions ttl(Duration ttl) {
        return new LockOptions(Arguments.millis("the TTL", ttl, Leases.MIN_TTL_MILLIS), waitMillis, fields,
                local);
    }

    /**
     * Limits the wait, counted from the call. After that time, {@code lock} and {@code campaign} fail with
     * {@code wait_timed_out}, and {@code tryLock} returns an empty result if the lock is busy. If an outage
     * has ended the wait, the reason of the error is {@code cluster_unavailable}.
     */
    public LockOptions maxWait(Duration limit) {
        return new LockOptions(ttlMillis, Arguments.millis("the wait limit", limit, 0), fields, local);
    }

    /** Requests a read lock, which any number of clients can hold together. */
    public LockOptions shared() {
        return mode("shared");
    }

    /** Makes the lock a semaphore that this many clients can hold. */
    public LockOptions permits(int count) {
        return mode("permit").with("permits", Arguments.atLeast("the number of permits", count, 1));
    }

    /** Acquires further locks atomically, under the same token. */
    public LockOptions also(String... names) {
        return with("also", Stream.concat(fields.texts("also").stream(),
                Stream.of(names).map(name -> Arguments.name("the lock name", name))).toList());
    }

    /** Keeps the lock unavailable for this long if the holder loses its lease. */
    public LockOptions lockDelay(Duration delay) {
        return with("delayMs", Arguments.millis("the lock delay", delay, 0));
    }

    /**
     * Grants the lock only once for the named run, and rejects later requests with {@code lock_held}. A
     * cancelled request may have used up the run, and so may one that throws
     * {@link UnknownOutcomeException}.
     */
    public LockOptions once(String run) {
        return with("once", Arguments.name("the name of the run", run));
    }

    /**
     * Sets how long the cluster remembers the run of {@link #once} or {@code runOnce}, from 1 s to the
     * default of 30 days. After that time, the run can be granted again.
     */
    public LockOptions keep(Duration retention) {
        return with("keepMs", Arguments.millis("the retention of the run", retention, 1000));
    }

    /** Keeps the lock unavailable for this long after the grant, even if it is released earlier. */
    public LockOptions atLeast(Duration hold) {
        return with("atLeastMs", Arguments.millis("the minimum hold time", hold, 0));
    }

    /**
     * Limits the hold time, so that stuck work cannot keep the lock forever. After that time, the lock counts
     * as lost, and becomes free when it is closed or its lease expires. Elections do not support the option.
     */
    public LockOptions atMost(Duration hold) {
        return with("atMostMs", Arguments.millis("the maximum hold time", hold, 1));
    }

    /** Lets a waiting request retry until its wait limit even if no member is reachable at the start. */
    public LockOptions outlastOutages() {
        return with(new Local(local.outer(), local.isReentrant(), true));
    }

    /**
     * Declares that the request belongs to the work of a held lock of the same client. The request then
     * overtakes the waiters that the outer lock blocks, which prevents a deadlock. Use this option with
     * futures or on another thread. A blocking call finds the locks of its own thread automatically.
     */
    public LockOptions inside(Lock outer) {
        Objects.requireNonNull(outer, "outer");
        return with(new Local(outer, local.isReentrant(), local.outlastsOutages()));
    }

    /**
     * Re-enters the lock if it was passed to {@link #inside}, or if the same thread has acquired it and both
     * calls are blocking. The result is another {@link Lock} with the same token, and the last
     * {@link Lock#close} releases the lock. Re-entering throws {@link LockLostException} if the lock was
     * lost, and {@link IllegalArgumentException} if the request needs more than the hold provides. Once
     * that exception or {@link Lock#isSafe} has reported the loss to a thread, the thread acquires the lock
     * again.
     */
    public LockOptions reentrant() {
        return with(new Local(local.outer(), true, local.outlastsOutages()));
    }

    /** Sets the label that {@code holdfast locks} shows. The default is HOST:PID. */
    public LockOptions owner(String label) {
        return with("owner", Arguments.name("the owner", label));
    }

    LockOptions candidate(String value) {
        Arguments.require(!isReentrant() && !fields.has("atMostMs"),
                "an election supports neither reentrant nor atMost; remove these options");
        return mode("candidate").with("value", Arguments.text("the value", value)).outlastOutages();
    }

    Optional<Lock> outer() {
        return Optional.ofNullable(local.outer());
    }

    boolean isReentrant() {
        return local.isReentrant();
    }

    boolean outlastsOutages() {
        return local.outlastsOutages();
    }

    long ttlMillis() {
        return ttlMillis;
    }

    boolean hasMaxWait() {
        return waitMillis != NO_LIMIT;
    }

    long waitMillis() {
        return hasMaxWait() ? waitMillis : Deadline.MAX_MILLIS;
    }

    /** Returns a copy of the options as fields of the request. */
    Json fields() {
        return fields.copy();
    }

    private LockOptions mode(String mode) {
        Arguments.require(!fields.has("mode") || fields.text("mode").equals(mode),
                "a lock cannot have both the modes %s and %s; choose one", fields.text("mode"), mode);
        return with("mode", mode);
    }

    private LockOptions with(String field, Object value) {
        return new LockOptions(ttlMillis, waitMillis, fields().put(field, value), local);
    }

    private LockOptions with(Local changed) {
        return new LockOptions(ttlMillis, waitMillis, fields, changed);
    }
}
