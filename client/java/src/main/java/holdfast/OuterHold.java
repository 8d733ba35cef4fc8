package holdfast;

import java.lang.System.Logger.Level;

/**
 * The hold of another process that a nested reader shares. That process renews the lease and releases the
 * token, so this class only copies the cluster's state into a {@link Lease}.
 */
final class OuterHold {
    private static final String ENDED = "the enclosing hold has ended";
    /** The holder renews after a third of the TTL. At this rate, about half of the TTL stays safe. */
    private static final int POLLS_PER_SAFE_TIME = 6;
    private static final long MIN_POLL_MILLIS = 5;
    /** Also limits the delay after a suspend, during which timers stop. */
    private static final long MAX_POLL_MILLIS = 1000;

    private record Reading(long ttlMillis, Timestamp renewed) {
    }

    private final Core core;
    private final String name;
    private final long token;
    private final Lease lease;

    /** Reads the hold from the cluster. Fails with {@code lease_not_found} if the hold has ended. */
    OuterHold(Core core, String name, Json grant, Deadline deadline) throws InterruptedException {
        this.core = core;
        this.name = name;
        token = grant.number("token");
        long id = grant.number("outerLease");
        Reading first = read(id, deadline);
        lease = new Lease(id, first.ttlMillis(), first.renewed());
    }

    long token() {
        return token;
    }

    Lease lease() {
        return lease;
    }

    /** Keeps the lease current until it ends. */
    void follow(Hold reader) {
        pollLater();
        watchSafeTime();
        core.tasks().start(() -> {
            var subscription = new Subscription(core);
            reader.released().thenRun(() -> subscription.close("watch"));
            // A lagging member can lack the token, so an event only causes a read from the leader.
            Elections.watchHolders(subscription, name, holders -> {
                if (holders.stream().noneMatch(this::isIntact)) {
                    core.tasks().start(this::refresh);
                }
            });
        });
    }

    private boolean isIntact(Json holder) {
        return holder.number("token") == token && holder.text("unlockedBy").isEmpty();
    }

    /** Reports the loss in time even if a poll hangs. */
    private void watchSafeTime() {
        if (!lease.hasEnded()) {
            core.tasks().schedule(pauseMillis(1), this::watchSafeTime);
        }
    }

    private void pollLater() {
        if (!lease.hasEnded()) {
            core.tasks().schedule(pauseMillis(POLLS_PER_SAFE_TIME),
                    () -> core.tasks().start(this::refresh).whenComplete((none, error) -> pollLater()));
        }
    }

    private long pauseMillis(int timesPerSafeTime) {
        return Math.max(MIN_POLL_MILLIS, Math.min(lease.safeMillis() / timesPerSafeTime, MAX_POLL_MILLIS));
    }

    private void refresh() throws InterruptedException {
        if (lease.hasEnded()) {
            return;
        }
        try {
            // A hung member must leave enough time to try another member.
            Timestamp renewed = read(lease.id(), core.deadline().atMost(lease.ttlMillis() / 3)).renewed();
            lease.apply(Belief.NO_CLAIM, new Lease.Renewal(renewed, true, Verdict.NONE, -1, 0));
        } catch (RejectedException e) {
            if (e.is("lease_not_found")) {
                lease.end(ENDED);
            }
            Core.LOG.log(Level.DEBUG, "cannot confirm the enclosing hold: " + e.getMessage());
        }
    }

    /** Returns the send time of a renewal after which 90% of the lease's remaining time is safe. */
    private Reading read(long id, Deadline deadline) throws InterruptedException {
        Timestamp sent = core.clock().now();
        Json request = Json.object().put("lease", id).put("page", Json.object().put("limit", 1));
        Json shown = new Call(core, Call.Kind.READ, "leases/show", request).run(deadline);
        long remaining = shown.number("remainingMs");
        if (remaining == 0 || shown.flag("unlocked") || !mayHoldLock(deadline)) {
            throw new RejectedException("lease_not_found", ENDED);
        }
        long ttl = shown.number("ttlMs");
        return new Reading(ttl, sent.minus(Math.max(0, Lease.safePart(ttl) - Lease.safePart(remaining))));
    }

    /** A user who may not read the lock relies on the lease, which its holder revokes after the release. */
    private boolean mayHoldLock(Deadline deadline) throws InterruptedException {
        Json request = Json.object().put("lock", name).put("token", token);
        try {
            return new Call(core, Call.Kind.READ, "locks/check", request).run(deadline).flag("holds");
        } catch (RejectedException e) {
            if (e.is("permission_denied")) {
                return true;
            }
            throw e;
        }
    }
}
