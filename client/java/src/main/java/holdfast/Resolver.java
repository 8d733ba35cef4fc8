package holdfast;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The instances of a service that should receive traffic, kept current in the background. The resolver keeps
 * its last instances during an outage, and also if the leases of all instances expire. Reads never block.
 */
public final class Resolver implements AutoCloseable {
    private final String service;
    private final Subscription subscription;
    private final Exclusions exclusions = new Exclusions(() -> System.nanoTime() / 1_000_000);
    private final CompletableFuture<Void> firstConfirmation = new CompletableFuture<>();
    /** Whether the current watch has delivered a linearizable list. */
    private volatile boolean isConfirmed;

    // Owned by the listener. The maps are indexed by instance ID.
    private final List<Json> incomplete = new ArrayList<>();
    private final Map<String, Json> listed = new TreeMap<>();
    private final Map<String, Json> usable = new TreeMap<>();
    private long clusterId;
    private boolean hasOpened;

    private Resolver(Core core, String service) {
        this.service = Arguments.name("the service name", service);
        subscription = new Subscription(core);
    }

    /** Takes any member's list first, so that the resolver can start without a quorum. */
    static Resolver open(Core core, String service, Deadline deadline) throws InterruptedException {
        Deadline limit = deadline.halfway();
        var resolver = new Resolver(core, service);
        Subscription subscription = resolver.subscription;
        subscription.restartWith("the instances of " + service, resolver::restart);
        subscription.start("service", resolver.new Listener());
        subscription.awaitReady(deadline);
        try {
            Tasks.completes(CompletableFuture.anyOf(resolver.firstConfirmation, subscription.ended()), limit);
        } catch (InterruptedException e) {
            resolver.close();
            throw e;
        }
        return resolver;
    }

    /**
     * Chooses an instance at random, in proportion to the weights. Skips the instances that
     * {@link #reportFailure} has excluded, unless all are excluded. The result is empty without instances.
     * An instance with weight 0 is chosen only if all instances have weight 0.
     */
    public Optional<Instance> pick() {
        List<Instance> candidates = exclusions.candidates();
        if (candidates.isEmpty()) {
            return Optional.empty();
        }
        var random = ThreadLocalRandom.current();
        long total = candidates.stream().mapToLong(Instance::weight).sum();
        if (total == 0) {
            return Optional.of(candidates.get(random.nextInt(candidates.size())));
        }
        int index = 0;
        for (long point = random.nextLong(total); point >= candidates.get(index).weight(); index++) {
            point -= candidates.get(index).weight();
        }
        return Optional.of(candidates.get(index));
    }

    /**
     * Reports that a call to an instance has failed or timed out. {@link #pick} then excludes the instance
     * for 5 s, and for up to 80 s if it keeps failing. Do not report a call that you have cancelled.
     */
    public void reportFailure(Instance instance) {
        exclusions.reportFailure(Objects.requireNonNull(instance, "instance"));
    }

    /** Returns the instances among which {@link #pick} chooses, including the excluded instances. */
    public List<Instance> instances() {
        return exclusions.instances();
    }

    /** Returns whether the list may be out of date, because no member with a leader is updating it. */
    public boolean isStale() {
        return !subscription.feed().hasLeader() || !isConfirmed || subscription.ended().isDone();
    }

    /** Returns the time since a member last confirmed that the list is current. It grows in an outage. */
    public Duration age() {
        return subscription.feed().age();
    }

    /** Stops the updates. The last instances remain readable. */
    @Override
    public void close() {
        subscription.close("watch");
    }

    private void restart() {
        clusterId = 0; // After history_changed, the resolver adopts the new cluster.
        subscription.resume();
    }

    private final class Listener implements Feed.Listener {
        /** Every new watch starts with all instances, and reports no removals from before its start. */
        @Override
        public Json options() {
            incomplete.clear();
            listed.clear();
            return Json.object().put("service", service).put("routable", true).put("clusterId", clusterId)
                    .put("linearizable", hasOpened);
        }

        @Override
        public void handle(String event, Json data) {
            if (event.equals(Feed.BROKEN)) {
                isConfirmed = false;
            } else if (event.equals("started") && clusterId == 0) {
                clusterId = data.number("clusterId");
            } else if (event.equals("service")) {
                incomplete.addAll(data.list("changes"));
                if (data.flag("complete")) {
                    apply(data.texts("lost"));
                }
            }
        }
    }

    private void apply(List<String> lost) {
        for (Json change : incomplete) {
            String id = change.get("instance").text("id");
            listed.compute(id, (key, old) -> change.flag("removed") ? null : change.get("instance"));
            if (change.flag("unroutable")) {
                usable.remove(id);
            }
        }
        incomplete.clear();
        if (listed.isEmpty()) {
            usable.keySet().retainAll(Set.copyOf(lost));
            usable.values().removeIf(instance -> instance.flag("strictHealth"));
        } else {
            usable.clear();
            usable.putAll(listed);
        }
        exclusions.setInstances(usable.values().stream().map(Instance::from).toList());
        if (hasOpened) {
            isConfirmed = true;
            firstConfirmation.complete(null);
        } else {
            hasOpened = true;
            subscription.resume(); // The next watch is linearizable.
            subscription.markReady();
        }
    }
}
