package holdfast;

/** An operation of a {@link Transaction}. */
public final class Step {
    private final Json json;

    private Step(String operation, Json fields) {
        json = Json.object().put(operation, fields);
    }

    /** Writes a key. */
    public static Step put(String key, String value) {
        return put(key, Arguments.value(value));
    }

    /** Writes a key. */
    public static Step put(String key, byte[] value) {
        return new Step("put", Keys.pair(key, value));
    }

    /** Deletes a key if it exists. */
    public static Step delete(String key) {
        return new Step("delete", Json.object().put("range", Keys.key(key)));
    }

    /** Deletes all keys that start with a prefix, which must not be empty. */
    public static Step deletePrefix(String prefix) {
        Json range = Keys.prefix(Arguments.name("the prefix", prefix));
        return new Step("delete", Json.object().put("range", range));
    }

    /** Reads a key into {@link Transaction.Result#entries}. */
    public static Step get(String key) {
        return new Step("get", Json.object().put("range", Keys.key(key)));
    }

    static Step nested(Transaction transaction) {
        return new Step("transaction", transaction.json());
    }

    Json json() {
        return json;
    }
}
