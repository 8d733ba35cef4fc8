package holdfast;

import java.time.Duration;
import java.util.stream.Stream;

/** The immutable options of a lock request. Each method returns a changed copy. See docs/guides/locks.md. */
public final class LockOptions {
    private static final long NO_LIMIT = -1;
    private static final LockOptions DEFAULTS =
            new LockOptions(Leases.DEFAULT_TTL_MILLIS, NO_LIMIT, Json.object());

    private final long ttlMillis;
    private final long waitMillis;
    private final Json fields;

    private LockOptions(long ttlMillis, long waitMillis, Json fields) {
        this.ttlMillis = ttlMillis;
        this.waitMillis = waitMillis;
        this.fields = fields;
    }

    /** Returns the options of an exclusive lock with a TTL of 10 s and an unlimited wait. */
    public static LockOptions defaults() {
        return DEFAULTS;
    }

    /** Sets how long the lock outlives a holder that has crashed. The client renews the lease. */
    public LockOptions ttl(Duration ttl) {
        return new LockOptions(Arguments.millis("the TTL", ttl, Leases.MIN_TTL_MILLIS), waitMillis, fields);
    }

    /**
     * Limits the wait, counted from the call. After that time, {@code lock} and {@code campaign} fail with
     * {@code wait_timed_out}, and {@code tryLock} returns an empty result if the lock is busy.
     */
    public LockOptions maxWait(Duration limit) {
        return new LockOptions(ttlMillis, Arguments.millis("the wait limit", limit, 0), fields);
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
     * default of 30 days. After that time, the run can be granted again. It needs feature level 12.
     */
    public LockOptions keep(Duration retention) {
        return with("keepMs", Arguments.millis("the retention of the run", retention, 1000));
    }

    /** Keeps the lock unavailable for this long after the grant, even if it is released earlier. */
    public LockOptions atLeast(Duration hold) {
        return with("atLeastMs", Arguments.millis("the minimum hold time", hold, 0));
    }

    /** Sets the label that {@code holdfast locks} shows. The default is HOST:PID. */
    public LockOptions owner(String label) {
        return with("owner", Arguments.name("the owner", label));
    }

    LockOptions candidate(String value) {
        return mode("candidate").with("value", Arguments.text("the value", value));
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
        return new LockOptions(ttlMillis, waitMillis, fields().put(field, value));
    }
}
