package holdfast;

import java.lang.System.Logger.Level;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.Function;

/** The followed keys at one revision. Read related settings from one snapshot to keep them consistent. */
public final class Snapshot extends Values {
    private final String prefix;
    private final long revision;
    private final SortedMap<String, Entry> entries;
    /** The last malformed revision that was logged for each key. Successive snapshots share the map. */
    private final Map<String, Long> reported;

    Snapshot(String prefix, long revision, SortedMap<String, Entry> entries, Map<String, Long> reported) {
        this.prefix = prefix;
        this.revision = revision;
        this.entries = Collections.unmodifiableSortedMap(entries);
        this.reported = reported;
    }

    /** Returns the revision at which the keys had these values. */
    public long revision() {
        return revision;
    }

    /** Returns an immutable map from full keys to entries. */
    public SortedMap<String, Entry> entries() {
        return entries;
    }

    @Override
    Snapshot current() {
        return this;
    }

    Optional<Entry> find(String key) {
        Arguments.require(key.startsWith(prefix),
                "key \"%s\" is outside the followed prefix \"%s\"; pass the full key", key, prefix);
        return Optional.ofNullable(entries.get(key));
    }

    <T> Optional<T> parse(String key, String expected, Function<String, Optional<T>> parser) {
        return find(key).flatMap(entry -> {
            Optional<T> value = parser.apply(Literals.trim(entry.text()));
            if (value.isEmpty() && !Objects.equals(reported.put(key, entry.revision()), entry.revision())) {
                Core.LOG.log(Level.WARNING, "setting " + key + " is not " + expected + "; using the default");
            }
            return value;
        });
    }
}
