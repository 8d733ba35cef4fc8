package holdfast;

import java.util.Objects;

/** A condition of a {@link Transaction}. */
public final class Compare {
    private final Json json;

    private Compare(String key, String relation, String property, Object operand) {
        json = Json.object().put("range", Keys.key(key)).put("relation", relation).put(property, operand);
    }

    /** Is true if the key exists and has this value. */
    public static Compare valueEquals(String key, String value) {
        return valueEquals(key, Arguments.value(value));
    }

    /** Is true if the key exists and has this value. */
    public static Compare valueEquals(String key, byte[] value) {
        return new Compare(key, "equal", "value", Objects.requireNonNull(value, "value"));
    }

    /** Is true if the key's last change has this revision. The revision of a missing key is 0. */
    public static Compare revisionEquals(String key, long revision) {
        return new Compare(key, "equal", "modRevision", Arguments.atLeast("the revision", revision, 0));
    }

    /** Is true if the key exists. */
    public static Compare exists(String key) {
        return new Compare(key, "greater", "version", 0);
    }

    /** Is true if the key does not exist. */
    public static Compare absent(String key) {
        return new Compare(key, "equal", "version", 0);
    }

    static Compare holds(String lock, long token) {
        return new Compare(lock, "equal", "lockToken", token);
    }

    Json json() {
        return json;
    }
}
