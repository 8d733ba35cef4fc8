package holdfast;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/** The instances of a resolver, and the temporary exclusions of the instances whose calls have failed. */
final class Exclusions {
    private static final long FIRST_MILLIS = 5000;
    private static final long LONGEST_MILLIS = 80_000;
    /** A failure within this time after an exclusion doubles the next exclusion. */
    private static final long PROBATION_MILLIS = 60_000;

    private record Target(String id, String address, int port) {
        static Target of(Instance instance) {
            return new Target(instance.id(), instance.address(), instance.port());
        }
    }

    private record Exclusion(long millis, long end) {
    }

    private final LongSupplier clockMillis;
    private final Monitor monitor = new Monitor();

    // Replaced under the monitor, and never modified.
    private volatile List<Instance> instances = List.of();
    private volatile List<Instance> eligible = List.of(); // without weight 0, unless all weights are 0
    private volatile Map<Target, Exclusion> exclusions = Map.of();

    Exclusions(LongSupplier clockMillis) {
        this.clockMillis = clockMillis;
    }

    List<Instance> instances() {
        return instances;
    }

    /** Forgets the failures of the instances that were removed or have moved. */
    void setInstances(List<Instance> current) {
        List<Instance> weighted = current.stream().filter(instance -> instance.weight() > 0).toList();
        monitor.update(() -> {
            eligible = weighted.isEmpty() ? current : weighted;
            instances = current;
            if (!exclusions.isEmpty()) {
                publish(new HashMap<>(exclusions));
            }
        });
    }

    void reportFailure(Instance instance) {
        var target = Target.of(instance);
        monitor.update(() -> {
            long now = clockMillis.getAsLong();
            Exclusion last = exclusions.get(target);
            if (last == null || now >= last.end()) {
                long millis = last == null || now - last.end() > PROBATION_MILLIS ? FIRST_MILLIS
                        : Math.min(2 * last.millis(), LONGEST_MILLIS);
                Map<Target, Exclusion> next = new HashMap<>(exclusions);
                next.put(target, new Exclusion(millis, now + millis));
                publish(next);
            }
        });
    }

    /** Returns the eligible instances that are not excluded, or all of them if all are excluded. */
    List<Instance> candidates() {
        List<Instance> all = eligible;
        if (exclusions.isEmpty()) {
            return all;
        }
        long now = clockMillis.getAsLong();
        List<Instance> admitted = all.stream().filter(instance -> {
            Exclusion exclusion = exclusions.get(Target.of(instance));
            return exclusion == null || now >= exclusion.end();
        }).toList();
        return admitted.isEmpty() ? all : admitted;
    }

    private void publish(Map<Target, Exclusion> next) {
        Set<Target> listed = instances.stream().map(Target::of).collect(Collectors.toSet());
        next.keySet().retainAll(listed);
        exclusions = next;
    }
}
