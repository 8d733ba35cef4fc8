package holdfast;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The immutable options of a {@link Resolver}. Each method returns a changed copy. */
public final class ResolverOptions {
    private static final ResolverOptions DEFAULTS = new ResolverOptions(List.of(), null, "");

    /** Sorted, so that equal filters share a cache file. */
    private final List<String> tags;
    private final Path cacheFile;
    private final String zone;

    private ResolverOptions(List<String> tags, Path cacheFile, String zone) {
        this.tags = tags;
        this.cacheFile = cacheFile;
        this.zone = zone;
    }

    /** Returns options without a filter or a cache file. */
    public static ResolverOptions defaults() {
        return DEFAULTS;
    }

    /** Selects only the instances that have all these tags. */
    public ResolverOptions tags(String... required) {
        Stream<String> checked = Stream.of(required).map(tag -> Arguments.name("a tag", tag));
        return new ResolverOptions(checked.distinct().sorted().toList(), cacheFile, zone);
    }

    /**
     * Keeps the instances in a file in an existing directory. The resolver starts from that file if the
     * cluster is unavailable.
     */
    public ResolverOptions cacheFile(Path file) {
        return new ResolverOptions(tags, Arguments.file("the cache file", file), zone);
    }

    /**
     * Prefers the instances in this zone, and then the instances whose zone shares the longest prefix with
     * this zone. An empty string prefers no zone.
     */
    public ResolverOptions near(String callerZone) {
        return new ResolverOptions(tags, cacheFile, Arguments.text("the zone", callerZone));
    }

    String zone() {
        return zone;
    }

    boolean selects(Json instance) {
        return tags.isEmpty() || instance.texts("tags").containsAll(tags);
    }

    Optional<CacheFile> cacheOf(String service) {
        Json query = Json.object().put("service", service).put("tags", tags);
        return Optional.ofNullable(cacheFile).map(path -> new CacheFile(path, query));
    }
}
