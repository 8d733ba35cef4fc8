package holdfast;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** The instances of a resolver, with the routing policy of docs/internals/client-protocol.md#routing. */
final class Router {
    private static final long FIRST_MILLIS = 5000;
    private static final long LONGEST_MILLIS = 80_000;
    /** An exclusion that starts within this time after the previous exclusion lasts twice as long. */
    private static final long PROBATION_MILLIS = 30_000;
    private static final int MAX_FAILURES = 3;
    private static final int REQUESTS_PER_RETRY = 5;
    private static final int FULL_BUDGET = 50 * REQUESTS_PER_RETRY;
    /** 2^64 divided by the golden ratio. Steps of this size spread evenly over any list of weights. */
    private static final long ROTATION_STEP = 0x9E3779B97F4A7C15L;

    enum Outcome { SUCCESS, FAILURE, UNREACHABLE }

    private record Target(String id, String address, int port) {
        static Target of(Instance instance) {
            return new Target(instance.id(), instance.address(), instance.port());
        }
    }

    /** The failures in a row, and the length and the end of the last exclusion. */
    private record History(int failures, long millis, long end) {
        static final History NONE = new History(0, 0, Long.MIN_VALUE);

        History withFailures(int count) {
            return new History(Math.min(count, MAX_FAILURES), millis, end);
        }

        History excludedAt(long now) {
            long next = now > end + PROBATION_MILLIS ? FIRST_MILLIS : Math.min(2 * millis, LONGEST_MILLIS);
            return new History(failures, next, now + next);
        }
    }

    /** Empty without a preferred zone. */
    private final String near;
    private final LongSupplier clockMillis;
    private final AtomicLong rotation = new AtomicLong(ThreadLocalRandom.current().nextLong());
    /** Counts requests. A retry costs {@link #REQUESTS_PER_RETRY}. */
    private final AtomicInteger budget = new AtomicInteger(FULL_BUDGET);
    private final Monitor monitor = new Monitor();

    // Written under the monitor.
    private volatile List<Instance> instances = List.of();
    private volatile List<Instance> candidates = List.of();
    private Set<Target> listed = Set.of();
    private final Map<Target, History> histories = new ConcurrentHashMap<>();

    Router(String near, LongSupplier clockMillis) {
        this.near = near;
        this.clockMillis = clockMillis;
    }

    List<Instance> instances() {
        return instances;
    }

    /** Forgets the failures of the instances that were removed or have moved. */
    void setInstances(List<Instance> current) {
        monitor.run(() -> {
            candidates = narrow(current, instance -> instance.weight() > 0);
            instances = current;
            listed = current.stream().map(Target::of).collect(Collectors.toSet());
            histories.keySet().retainAll(listed);
        });
    }

    Optional<Instance> pick(Collection<Instance> tried) {
        List<Instance> remaining = candidates;
        if (remaining.isEmpty()) {
            return Optional.empty();
        }
        if (!tried.isEmpty()) {
            List<Target> avoided = tried.stream().map(Target::of).toList();
            remaining = narrow(remaining, instance -> !avoided.contains(Target.of(instance)));
        }
        if (!histories.isEmpty()) {
            long now = clockMillis.getAsLong();
            remaining = narrow(remaining, instance -> !isExcluded(Target.of(instance), now));
        }
        if (!near.isEmpty()) {
            int nearest = remaining.stream().mapToInt(this::nearness).max().orElseThrow();
            remaining = narrow(remaining, instance -> nearness(instance) == nearest);
        }
        return Optional.of(rotate(remaining));
    }

    void record(Instance instance, Outcome outcome) {
        var target = Target.of(instance);
        if (outcome == Outcome.SUCCESS && histories.getOrDefault(target, History.NONE).failures() == 0) {
            return;
        }
        monitor.run(() -> {
            long now = clockMillis.getAsLong();
            if (outcome == Outcome.SUCCESS) {
                histories.computeIfPresent(target, (key, history) -> history.withFailures(0));
            } else if (listed.contains(target) && !isExcluded(target, now)) {
                History history = histories.getOrDefault(target, History.NONE);
                if (outcome == Outcome.FAILURE) {
                    history = history.withFailures(history.failures() + 1);
                }
                boolean excludes = outcome == Outcome.UNREACHABLE
                        || history.failures() == MAX_FAILURES && leavesHalf(target, now);
                histories.put(target, excludes ? history.excludedAt(now) : history);
            }
        });
    }

    /** Adds a request's share to the retry budget. */
    void countRequest() {
        budget.updateAndGet(left -> Math.min(left + 1, FULL_BUDGET));
    }

    /** Takes one retry from the budget, and returns false if the budget is exhausted. */
    boolean takeRetry() {
        return budget.getAndUpdate(left -> left < REQUESTS_PER_RETRY ? left : left - REQUESTS_PER_RETRY)
                >= REQUESTS_PER_RETRY;
    }

    private boolean isExcluded(Target target, long now) {
        return now < histories.getOrDefault(target, History.NONE).end();
    }

    private boolean leavesHalf(Target next, long now) {
        return candidates.stream().map(Target::of)
                .filter(target -> target.equals(next) || isExcluded(target, now)).count()
                <= candidates.size() / 2;
    }

    private int nearness(Instance instance) {
        String zone = instance.zone();
        int limit = Math.min(zone.length(), near.length());
        int shared = 0;
        while (shared < limit && zone.charAt(shared) == near.charAt(shared)) {
            shared++;
        }
        return zone.equals(near) ? Integer.MAX_VALUE : shared;
    }

    /** Either all weights are above 0, or all are 0 and count as equal. */
    private Instance rotate(List<Instance> choices) {
        long total = choices.stream().mapToLong(instance -> Math.max(instance.weight(), 1)).sum();
        long point = Math.multiplyHigh(rotation.addAndGet(ROTATION_STEP) >>> 1, 2 * total); // below total
        int index = -1;
        while (point >= 0) {
            point -= Math.max(choices.get(++index).weight(), 1);
        }
        return choices.get(index);
    }

    /** Returns all instances if none matches. */
    private static List<Instance> narrow(List<Instance> all, Predicate<Instance> condition) {
        List<Instance> matching = all.stream().filter(condition).toList();
        return matching.isEmpty() ? all : matching;
    }
}
