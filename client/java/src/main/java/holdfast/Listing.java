package holdfast;

import java.util.List;

/**
 * The keys under a prefix at one revision.
 *
 * @param entries the keys, in the order of their bytes
 * @param revision the revision of the read. A watch from {@code revision + 1} misses no change.
 */
public record Listing(List<Entry> entries, long revision) {
    /** Copies the list. */
    public Listing {
        entries = List.copyOf(entries);
    }
}
