package holdfast;

/**
 * A put or a deletion of one key.
 *
 * @param entry the key after the change, with an empty value after a deletion
 * @param deleted whether the key was deleted
 */
public record Change(Entry entry, boolean deleted) {
    /** Returns the key that has changed. */
    public String key() {
        return entry.key();
    }
}
