package holdfast;

import java.util.List;

/**
 * All changes that one write made to the watched keys.
 *
 * @param number the revision of the write
 * @param changes at least one change
 */
public record Revision(long number, List<Change> changes) {
    /** Copies the changes. */
    public Revision {
        changes = List.copyOf(changes);
    }
}
