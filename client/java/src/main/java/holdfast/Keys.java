package holdfast;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** The requests that read and write keys. */
final class Keys {
    /** The keys of a range at one revision. */
    record Listing(List<Entry> entries, long revision, long epoch) {
    }

    private final Core core;
    private final Deadline deadline;

    /** The deadline applies to the first request. Each further page has its own timeout. */
    Keys(Core core, Deadline deadline) {
        this.core = core;
        this.deadline = deadline;
    }

    static Json key(String key) {
        return Json.object().put("key", Arguments.name("the key", key));
    }

    static Json prefix(String prefix) {
        return Json.object().put("prefix", Arguments.text("the prefix", prefix));
    }

    static Json pair(String key, byte[] value) {
        return key(key).put("value", Objects.requireNonNull(value, "value"));
    }

    Listing read(Json range) throws InterruptedException {
        Json first = Json.object().put("get", Json.object().put("range", range));
        List<Entry> entries = new ArrayList<>();
        Json request = first;
        for (Deadline limit = deadline; ; limit = core.deadline()) {
            try {
                Json page = new Call(core, Call.Kind.READ, "config/get", request).run(limit);
                page.list("entries").forEach(entry -> entries.add(Entry.from(entry)));
                if (!page.has("next")) {
                    return new Listing(List.copyOf(entries), page.number("revision"), page.number("epoch"));
                }
                request = page.get("next");
            } catch (RejectedException e) {
                if (request == first || !e.is("compacted", "history_changed")) {
                    throw e;
                }
                entries.clear();
                request = first;
            }
        }
    }

    long put(Json put) throws InterruptedException {
        return write("put", "put", put).number("revision");
    }

    boolean delete(Json delete) throws InterruptedException {
        return write("delete", "delete", delete).number("deleted") > 0;
    }

    Json transact(Transaction transaction) throws InterruptedException {
        return write("transact", "transaction", transaction.json());
    }

    private Json write(String method, String field, Json value) throws InterruptedException {
        return new Call(core, Call.Kind.WRITE, "config/" + method, Json.object().put(field, value))
                .run(deadline);
    }
}
