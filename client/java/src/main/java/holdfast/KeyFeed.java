package holdfast;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Watches a range of keys, and keeps the position from which any member can resume the watch. */
final class KeyFeed {
    /** Keeps the position of an idle watch ahead of compaction. */
    private static final long PROGRESS_MILLIS = 5000;

    @FunctionalInterface
    interface Sink {
        /** Receives complete revisions in order. */
        void accept(List<Revision> revisions) throws InterruptedException;
    }

    private final Json range;
    private final List<Change> incomplete = new ArrayList<>();
    private long nextRevision;
    private boolean knowsHistory;
    private long epoch;
    private long clusterId;

    /** Starts at a revision, or with the next change if the revision is 0. */
    KeyFeed(Json range, long firstRevision) {
        this.range = range;
        nextRevision = firstRevision;
    }

    /** Continues after a read. */
    KeyFeed(Json range, Keys.Listing listing) {
        this(range, listing.revision() + 1);
        epoch = listing.epoch();
        knowsHistory = true;
    }

    static Watch<Revision> watch(Core core, Json range, long firstRevision) throws InterruptedException {
        var subscription = new Subscription(core);
        var watch = new Watch<Revision>(core, subscription);
        subscription.open(() -> new KeyFeed(range, firstRevision).run(subscription, revisions -> {
            for (Revision revision : revisions) {
                watch.add(revision);
            }
        }));
        return watch;
    }

    void run(Subscription subscription, Sink sink) throws InterruptedException {
        subscription.stream().watch("keys", this::request, (event, data) -> {
            if (event.equals("watching")) {
                opened(data);
                subscription.markReady();
            } else if (event.equals("keys")) {
                changed(data, sink);
            }
            return false;
        });
    }

    private Json request() {
        incomplete.clear();
        Json seen = Json.object().put("clusterId", clusterId).put("revision", nextRevision - 1)
                .put("epoch", epoch);
        return Json.object().put("range", range).put("startRevision", nextRevision)
                .putIf(knowsHistory, "seen", seen)
                .put("options", Json.object().put("progressMs", PROGRESS_MILLIS));
    }

    private void opened(Json data) {
        clusterId = data.get("seen").number("clusterId");
        if (!knowsHistory) {
            nextRevision = data.number("startRevision");
            epoch = data.get("seen").number("epoch");
            knowsHistory = true;
        }
    }

    private void changed(Json data, Sink sink) throws InterruptedException {
        for (Json change : data.list("changes")) {
            incomplete.add(new Change(Entry.from(change.get("entry")), change.flag("deleted")));
        }
        if (data.flag("more")) {
            return;
        }
        List<Revision> revisions = new ArrayList<>();
        Function<Change, Long> revisionOf = change -> change.entry().revision();
        incomplete.stream().collect(Collectors.groupingBy(revisionOf, TreeMap::new, Collectors.toList()))
                .forEach((number, changes) -> revisions.add(new Revision(number, changes)));
        incomplete.clear();
        nextRevision = data.number("nextRevision");
        epoch = data.number("epoch");
        if (!revisions.isEmpty()) {
            sink.accept(revisions);
        }
    }
}
