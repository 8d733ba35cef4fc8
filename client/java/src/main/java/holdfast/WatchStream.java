package holdfast;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * One request to streams/watch and its reader. Feeds can leave a stream but cannot join it, and the stream
 * closes when its last feed has left. The monitor of the multiplexer guards the state.
 */
final class WatchStream {
    /** Three silent intervals break a stream, which leaves time to resume on another member within 3 s. */
    private static final long HEARTBEAT_MILLIS = 500;
    private static final long DISCOVERY_HEARTBEAT_MILLIS = 10_000;
    /** Every event confirms all feeds. The interval keeps a busy stream from visiting them each time. */
    private static final long CONFIRMATION_MILLIS = 100;

    private final Core core;
    private final Multiplexer multiplexer;
    private final Monitor monitor;
    private final boolean onlyDiscovers;
    private final int detour;
    private final EventStream events;
    private final Tasks.Worker reader = new Tasks.Worker();
    private final List<Json> watches = new ArrayList<>();
    private final Map<String, Feed> byId = new HashMap<>();
    private final Map<Feed, String> ids = new LinkedHashMap<>();
    /** The number of watches that the member has ended. */
    private int ended;

    // Owned by the reader.
    private Deadline nextConfirmation = Deadline.in(0);
    private String token = "";

    WatchStream(Core core, Monitor monitor, List<Feed> feeds, int detour) {
        this.core = core;
        this.detour = detour;
        this.monitor = monitor;
        multiplexer = core.multiplexer();
        onlyDiscovers = feeds.stream().allMatch(Feed::isDiscovery);
        long heartbeat = onlyDiscovers ? DISCOVERY_HEARTBEAT_MILLIS : HEARTBEAT_MILLIS;
        events = new EventStream(core, heartbeat);
        events.skipAddresses(detour);
        for (Feed feed : feeds) {
            String id = Integer.toString(watches.size());
            watches.add(feed.open(id));
            byId.put(id, feed);
            ids.put(feed, id);
        }
    }

    List<Feed> feeds() {
        return List.copyOf(ids.keySet());
    }

    int size() {
        return ids.size();
    }

    /** Returns whether the member still serves a watch that has left the stream. */
    boolean hasRemovedFeeds() {
        return size() + ended < watches.size();
    }

    int detour() {
        return detour;
    }

    /** Returns whether reopening would discard no partial data. */
    boolean isSettled() {
        return ids.keySet().stream().allMatch(Feed::isSettled);
    }

    /** Returns whether reopening would neither discard partial data nor add load during an outage. */
    boolean canReopen() {
        return isSettled() && ids.keySet().stream().allMatch(Feed::hasLeader);
    }

    void remove(Feed feed) {
        byId.remove(ids.remove(feed));
        if (ids.isEmpty()) {
            reader.interrupt();
        }
    }

    void run() {
        try {
            reader.run((Tasks.Action) this::read);
        } catch (InterruptedException e) { // Feeds remain only if the application has interrupted the thread.
            monitor.run(() -> feeds().forEach(multiplexer::add));
        } catch (RuntimeException | Error e) {
            RuntimeException error = e instanceof RuntimeException same ? same : new IllegalStateException(e);
            monitor.run(() -> feeds().forEach(feed -> multiplexer.end(feed, error)));
        }
    }

    private void read() throws InterruptedException {
        try {
            token = onlyDiscovers ? "" : core.authenticator().token(Deadline.never());
            events.read(Json.object().put("watches", watches), token, this::handle);
        } catch (Failure failure) {
            if (failure.isBadRequest() && watches.size() > 1) {
                monitor.run(() -> multiplexer.split(this));
            } else {
                fail(this::feeds, failure, false);
            }
        }
    }

    private void fail(Supplier<List<Feed>> feeds, Failure failure, boolean isMemberFull) {
        if (isMemberFull || detour > 0 && failure.kind() != Failure.Kind.REJECTED) {
            multiplexer.skipAddress(detour);
        }
        boolean hasNewCredentials = !onlyDiscovers && core.authenticator().recover(failure, token);
        monitor.run(() -> feeds.get().forEach(feed -> multiplexer.failed(feed, failure, hasNewCredentials)));
    }

    private boolean handle(String event, Json data) throws InterruptedException {
        String id = data.text("id");
        if (!event.equals("ended")) {
            monitor.run(() -> dispatch(id, event, data));
        } else if (!monitor.get(() -> recipients(id)).isEmpty()) {
            Failure failure = Failure.of(data.get("error"), 0);
            events.report(failure);
            fail(() -> markEnded(id), failure, failure.is("overloaded"));
            if (failure.suspect() != null && monitor.get(() -> ended == watches.size())) {
                Thread.interrupted(); // The member ends the response, so the retry can reuse the connection.
                return true;
            }
        }
        Tasks.checkInterruption(); // The end of a stream without feeds is no failure of the member.
        return false;
    }

    private List<Feed> markEnded(String id) {
        List<Feed> feeds = recipients(id);
        feeds.forEach(Feed::markEnded);
        ended += feeds.size();
        return feeds;
    }

    private List<Feed> recipients(String id) {
        return id.isEmpty() ? feeds() : byId.containsKey(id) ? List.of(byId.get(id)) : List.of();
    }

    private void dispatch(String id, String event, Json data) {
        for (Feed feed : recipients(id)) {
            try {
                feed.handle(event, data);
            } catch (RuntimeException e) {
                multiplexer.end(feed, e);
            }
        }
        // A member reports its view of the cluster without a leader.
        if (events.isCurrent() && nextConfirmation.hasPassed() && !event.equals("cluster")) {
            nextConfirmation = Deadline.in(CONFIRMATION_MILLIS);
            boolean isStable = events.isStable();
            ids.keySet().forEach(feed -> feed.confirm(isStable));
            if (ids.keySet().stream().anyMatch(Feed::isSettled)) {
                events.confirm();
            }
        }
    }
}
