package holdfast;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The instances of a service that should receive traffic, kept current in the background. The resolver keeps
 * its last instances during an outage, and also if the leases of all instances expire. Reads never block.
 */
public final class Resolver implements AutoCloseable {
    private final String service;
    private final Subscription subscription;
    private volatile List<Instance> instances = List.of();

    // Owned by the subscription's thread. The maps are indexed by instance ID.
    private final List<Json> incomplete = new ArrayList<>();
    private final Map<String, Json> listed = new TreeMap<>();
    private final Map<String, Json> usable = new TreeMap<>();
    private long clusterId;
    private boolean hasOpened;

    private Resolver(Core core, String service) {
        this.service = Arguments.name("the service name", service);
        subscription = new Subscription(core);
    }

    static Resolver open(Core core, String service) throws InterruptedException {
        var resolver = new Resolver(core, service);
        resolver.subscription.openPersistently("the instances of " + service, resolver::follow);
        return resolver;
    }

    /** Chooses an instance at random, in proportion to the weights. The result is empty if there is none. */
    public Optional<Instance> pick() {
        List<Instance> candidates = instances;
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

    /** Returns the instances among which {@link #pick} chooses. */
    public List<Instance> instances() {
        return instances;
    }

    /** Returns the time since a member last confirmed that the list is current. It grows in an outage. */
    public Duration age() {
        return subscription.stream().age();
    }

    /** Stops the updates. The last instances remain readable. */
    @Override
    public void close() {
        subscription.close("watch");
    }

    private void follow() throws InterruptedException {
        clusterId = 0; // After history_changed, the resolver adopts the new cluster.
        subscription.stream().watch("service", this::request, (event, data) -> {
            if (event.equals("started") && clusterId == 0) {
                clusterId = data.number("clusterId");
            } else if (event.equals("service")) {
                incomplete.addAll(data.list("changes"));
                if (data.flag("complete")) {
                    apply(data.texts("lost"));
                }
            }
            return false;
        });
    }

    /** Every new watch starts with all instances, and reports no removals from before its start. */
    private Json request() {
        incomplete.clear();
        listed.clear();
        return Json.object().put("service", service).put("routable", true).put("clusterId", clusterId)
                .put("linearizable", hasOpened);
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
        instances = usable.values().stream().map(Instance::from).toList();
        hasOpened = true;
        subscription.markReady();
    }
}
