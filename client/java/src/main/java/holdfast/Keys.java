package holdfast;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** The requests that read and write keys. */
final class Keys {
    /** The keys of a range at one revision. */
    record Read(List<Entry> entries, long revision, long epoch) {
    }

    /** A revision in one history. An epoch of 0 is unknown. */
    record Seen(long revision, long epoch) {
        Json json() {
            return Json.object().put("revision", revision).put("epoch", epoch);
        }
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

    Read read(Json range) throws InterruptedException {
        return read(List.of(range));
    }

    /** Reads all ranges at one revision. */
    Read read(List<Json> ranges) throws InterruptedException {
        Json first = Json.object().put("get", Json.object().put("range", ranges.get(0)));
        List<Entry> entries = new ArrayList<>();
        Json request = first;
        int index = 0;
        for (Deadline limit = deadline; ; limit = core.deadline()) {
            try {
                Json page = new Call(core, Call.Kind.READ, "config/get", request).run(limit);
                page.list("entries").forEach(entry -> entries.add(Entry.from(entry)));
                var seen = new Seen(page.number("revision"), page.number("epoch"));
                if (!page.has("next") && ++index == ranges.size()) {
                    return new Read(List.copyOf(entries), seen.revision(), seen.epoch());
                }
                request = page.has("next") ? page.get("next")
                        : Json.object().put("get", seen.json().put("range", ranges.get(index)));
            } catch (RejectedException e) {
                if (request == first || !e.is("compacted", "history_changed")) {
                    throw e;
                }
                entries.clear();
                request = first;
                index = 0;
            }
        }
    }

    /** Returns the flags "lost" and "restored". */
    Json compareHistory(Seen seen) throws InterruptedException {
        Json request = Json.object().put("seen", seen.json());
        return new Call(core, Call.Kind.READ, "cluster/compareHistory", request).run(deadline);
    }

    long put(Json put) throws InterruptedException {
        return write("put", "put", put).number("revision");
    }

    /** Attaches the key to a lease of its own, which is never renewed and outlives the client. */
    long put(Json put, Duration ttl) throws InterruptedException {
        long ttlMillis = Arguments.millis("the TTL", ttl, Leases.MIN_TTL_MILLIS);
        while (true) {
            long lease = core.leases().grantCall(ttlMillis).run(deadline).number("lease");
            try {
                return put(put.put("lease", lease));
            } catch (RejectedException e) {
                if (!e.is("lease_not_found")) {
                    core.leases().revokeUnused(lease);
                    throw e;
                }
            }
        }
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
