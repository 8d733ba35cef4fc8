package holdfast;

import java.time.Duration;

/** Immutable registration options. Each method returns a changed copy. See docs/guides/services.md. */
public final class RegisterOptions {
    private static final RegisterOptions DEFAULTS =
            new RegisterOptions(Leases.DEFAULT_TTL_MILLIS, false, false, Json.object())
                    .health(Health.PASSING);

    private final long ttlMillis;
    private final boolean isShared;
    private final boolean outlastsOutages;
    private final Json fields;

    private RegisterOptions(long ttlMillis, boolean isShared, boolean outlastsOutages, Json fields) {
        this.ttlMillis = ttlMillis;
        this.isShared = isShared;
        this.outlastsOutages = outlastsOutages;
        this.fields = fields;
    }

    /** Returns the options of a passing instance with a TTL of 10 s and no health check. */
    public static RegisterOptions defaults() {
        return DEFAULTS;
    }

    /** Sets how long the instance outlives a process that has crashed. The client renews the lease. */
    public RegisterOptions ttl(Duration ttl) {
        return new RegisterOptions(Arguments.millis("the TTL", ttl, Leases.MIN_TTL_MILLIS), isShared,
                outlastsOutages, fields);
    }

    /** Sets the initial health. */
    public RegisterOptions health(Health health) {
        return with("health", health.json());
    }

    /** Makes the instance critical whenever {@link Registration#setHealth} was not called for this long. */
    public RegisterOptions ttlCheck(Duration interval) {
        return with("check", Json.object().put("kind", "ttl")
                .put("intervalMs", Arguments.millis("the check interval", interval, 1)));
    }

    /** Keeps traffic away from the instance while it is critical or lost, even if no other one is left. */
    public RegisterOptions strictHealth() {
        return with("strictHealth", true);
    }

    /**
     * Lets several processes register the same instance, which stays listed until the last process leaves.
     * See docs/guides/services.md#shared-registrations.
     */
    public RegisterOptions shared() {
        return new RegisterOptions(ttlMillis, true, outlastsOutages, fields);
    }

    /**
     * Lets {@code register} return during an outage, and registers the instance in the background.
     * {@link Registration#isRegistered} is false until then.
     */
    public RegisterOptions outlastOutages() {
        return new RegisterOptions(ttlMillis, isShared, true, fields);
    }

    boolean outlastsOutages() {
        return outlastsOutages;
    }

    boolean isShared() {
        return isShared;
    }

    long ttlMillis() {
        return ttlMillis;
    }

    /** Returns a copy of the options as fields of the instance. */
    Json fields() {
        return fields.copy();
    }

    private RegisterOptions with(String field, Object value) {
        return new RegisterOptions(ttlMillis, isShared, outlastsOutages, fields().put(field, value));
    }
}
