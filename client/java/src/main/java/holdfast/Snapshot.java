package holdfast;

import java.util.Collections;
import java.util.Optional;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Function;

/** The followed keys at one revision. Read related settings from one snapshot to keep them consistent. */
public final class Snapshot extends Values {
    private final String prefix;
    private final long revision;
    private final SortedMap<String, Entry> entries;
    /** Receives each malformed entry that a getter reads, and a description of the problem. */
    private final BiConsumer<Entry, String> onMalformed;

    Snapshot(String prefix, long revision, SortedMap<String, Entry> entries,
            BiConsumer<Entry, String> onMalformed) {
        this.prefix = prefix;
        this.revision = revision;
        this.entries = Collections.unmodifiableSortedMap(entries);
        this.onMalformed = onMalformed;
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

    /** Runs a validator, and also fails if the validator has read a malformed value. */
    <T> T validate(Validator<T> validator) throws Exception {
        var firstProblem = new CompletableFuture<String>();
        var strict = new Snapshot(prefix, revision, entries, (entry, problem) -> {
            firstProblem.complete(problem);
            if (firstProblem.join() == null) { // The accepted value has kept this snapshot.
                onMalformed.accept(entry, problem);
            } else {
                throw new IllegalArgumentException(problem);
            }
        });
        T value = validator.validate(strict);
        if (!firstProblem.complete(null)) { // The validator has caught the exception.
            throw new IllegalArgumentException(firstProblem.join());
        }
        return value;
    }

    Optional<Entry> find(String key) {
        Arguments.require(key.startsWith(prefix),
                "key \"%s\" is outside the followed prefix \"%s\"; pass the full key", key, prefix);
        return Optional.ofNullable(entries.get(key));
    }

    <T> Optional<T> parse(String key, String expected, Function<String, Optional<T>> parser) {
        return find(key).flatMap(entry -> {
            Optional<T> value = parser.apply(Literals.trim(entry.text()));
            if (value.isEmpty()) {
                onMalformed.accept(entry, "setting " + key + " is not " + expected);
            }
            return value;
        });
    }
}
