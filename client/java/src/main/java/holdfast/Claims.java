package holdfast;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The pending claims of a client, and the watch that reports their outcomes.
 *
 * <p>One monitor guards this table, every {@link Claim} and every {@link Acquisition}. The multiplexer enters
 * that monitor to deliver events, so this class calls the multiplexer only through the timer.
 */
final class Claims {
    private static final long LINGER_MILLIS = 30_000;

    record Key(String lock, long lease, long attempt) {
        static Key from(Json claim) {
            return new Key(claim.text("lock"), claim.number("lease"), claim.number("attempt"));
        }

        Json addTo(Json request) {
            return request.put("lock", lock).put("lease", lease).put("attempt", attempt);
        }
    }

    /** The state of a claim at a revision. The state is null if a snapshot lacks the claim. */
    record Report(Json state, long revision) {
    }

    private final Core core;
    private final long group = ThreadLocalRandom.current().nextLong(1, 1L << 31);
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    private final Map<Key, Claim> pending = new HashMap<>();
    private final Set<Claim> waiters = new HashSet<>();
    private Deadline linger = Deadline.in(0);
    /** Null without a watch. */
    private Feed feed;
    private String feedCredential;

    Claims(Core core) {
        this.core = core;
    }

    Monitor monitor() {
        return monitor;
    }

    Key key(String lock, LockLeases.Use use) {
        return new Key(lock, use.lease().id(), group << 32 | use.number());
    }

    /** Must precede the request, because an event can arrive before the response. */
    void add(Claim claim) {
        pending.put(claim.key(), claim);
    }

    void remove(Claim claim) {
        pending.remove(claim.key());
        if (waiters.remove(claim)) {
            linger = Deadline.in(LINGER_MILLIS);
        }
    }

    /** Keeps the watch open for a claim that has joined a queue. */
    void watch(Claim claim, String credential) {
        waiters.add(claim);
        if (feed != null && !credential.equals(feedCredential)) { // A watch reports what its user may see.
            Feed outdated = feed;
            feed = null;
            core.tasks().schedule(0, () -> core.multiplexer().close(outdated));
        }
        if (feed == null) {
            feedCredential = credential;
            Feed added = new Listener().source;
            feed = added;
            core.tasks().schedule(0, () -> {
                core.multiplexer().add(added);
                closeWhenUnused(added);
            });
        }
    }

    private void closeWhenUnused(Feed watch) {
        long millis = monitor.get(() -> {
            long remaining = waiters.isEmpty() ? linger.remainingMillis() : LINGER_MILLIS;
            if (feed == watch && remaining == 0) {
                feed = null;
            }
            return feed == watch ? remaining : 0;
        });
        if (millis == 0) {
            core.multiplexer().close(watch);
        } else {
            core.tasks().schedule(millis, () -> closeWhenUnused(watch));
        }
    }

    private static RuntimeException explain(RuntimeException error) {
        return error instanceof RejectedException rejection
                ? new RejectedException(rejection.code(),
                        "cannot watch the queued lock request: " + rejection.detail())
                : error;
    }

    private final class Listener implements Feed.Listener {
        private final Map<Key, Json> snapshot = new HashMap<>();
        private final Feed source = new Feed("claims", this, error -> monitor.run(() -> ended(error)));
        private long snapshotRevision;

        @Override
        public Json options() {
            snapshot.clear();
            return Json.object().put("group", group);
        }

        @Override
        public void handle(String event, Json data) {
            if (event.equals("claims")) {
                monitor.run(data.flag("snapshot") ? () -> applySnapshot(data) : () -> applyChanges(data));
            }
        }

        private void applyChanges(Json data) {
            for (Json state : data.list("claims")) {
                Claim claim = pending.get(Key.from(state));
                if (claim != null) {
                    claim.report(new Report(state, data.number("revision")));
                }
            }
        }

        private void applySnapshot(Json data) {
            if (snapshotRevision != data.number("revision")) { // A new snapshot replaces a partial snapshot.
                snapshotRevision = data.number("revision");
                snapshot.clear();
            }
            data.list("claims").forEach(state -> snapshot.put(Key.from(state), state));
            if (!data.flag("more")) {
                for (Claim claim : List.copyOf(pending.values())) {
                    claim.report(new Report(snapshot.get(claim.key()), snapshotRevision));
                }
                snapshot.clear();
            }
        }

        private void ended(RuntimeException error) {
            if (feed == source) {
                feed = null;
                List.copyOf(waiters).forEach(claim -> claim.watchFailed(explain(error)));
            }
        }
    }
}
