package holdfast;

/**
 * Validates settings, and converts them to the application's own type.
 *
 * @param <T> the type of the converted settings, which should be immutable
 */
@FunctionalInterface
public interface Validator<T> {
    /**
     * Converts a snapshot, or throws an exception to reject it. Reading a malformed value through a typed
     * getter also rejects the snapshot. Calls never overlap, and may block.
     */
    T validate(Snapshot snapshot) throws Exception;
}
