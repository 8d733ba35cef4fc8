package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.Objects;

/**
 * A key and its value.
 *
 * @param key the key, in which bytes that are not UTF-8 appear as U+FFFD
 * @param value the value
 * @param revision the revision of the last change, which a compare-and-swap expects
 * @param createRevision the revision at which the key was created
 * @param version the number of writes since the key was created
 */
public record Entry(String key, byte[] value, long revision, long createRevision, long version) {
    /** Copies the value. */
    public Entry {
        value = value.clone();
    }

    static Entry from(Json entry) {
        return new Entry(new String(entry.bytes("key"), UTF_8), entry.bytes("value"),
                entry.number("modRevision"), entry.number("createRevision"), entry.number("version"));
    }

    Json json() {
        return Json.object().put("key", key).put("value", value).put("modRevision", revision)
                .put("createRevision", createRevision).put("version", version);
    }

    /** Returns a copy of the value. */
    @Override
    public byte[] value() {
        return value.clone();
    }

    /** Returns the value as UTF-8 text. */
    public String text() {
        return new String(value, UTF_8);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Entry that && key.equals(that.key) && Arrays.equals(value, that.value)
                && revision == that.revision && createRevision == that.createRevision
                && version == that.version;
    }

    @Override
    public int hashCode() {
        return Objects.hash(key, revision);
    }

    /** Omits the value, which may be a secret. */
    @Override
    public String toString() {
        return "Entry[key=" + key + ", revision=" + revision + ", " + value.length + " bytes]";
    }
}
