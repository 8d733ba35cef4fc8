package holdfast;

import java.util.Locale;

/** The health of a service instance. */
public enum Health {
    /** The instance works. */
    PASSING,
    /** The instance has a problem, but still receives traffic. */
    WARNING,
    /** The instance receives traffic only if all instances are critical. */
    CRITICAL;

    String json() {
        return name().toLowerCase(Locale.ROOT);
    }
}
