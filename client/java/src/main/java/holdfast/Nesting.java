package holdfast;

import java.util.List;
import java.util.stream.Stream;

/**
 * The holds that enclose a lock request. The cluster lets the request overtake the waiters that these holds
 * block, and uses the holds to detect deadlocks.
 *
 * @param inherited the leases of enclosing holdfast commands
 * @param holds the caller's own holds, starting with the newest
 */
record Nesting(List<Long> inherited, List<Hold> holds) {
    /** The limit of each of the two lists. */
    static final int MAX_LEASES = 16;

    /** A request inside a lock is also inside the holds that enclose that lock. */
    static Nesting of(List<Long> inherited, Stream<Lock> locks) {
        return new Nesting(inherited, locks.flatMap(lock -> lock.hold().withEnclosing().stream())
                .filter(hold -> !hold.isReleasing()).distinct().limit(MAX_LEASES).toList());
    }

    List<Long> ownLeases() {
        return holds.stream().map(Hold::leaseId).toList();
    }

    boolean overlaps(LockRequest request) {
        return leases(request, true).findAny().isPresent();
    }

    /** In {@code inside}, a hold of a requested lock would make the request a nested reader. */
    void addTo(Json fields, LockRequest request) {
        if (!inherited.isEmpty() || !holds.isEmpty()) {
            List<Long> inside = Stream.concat(inherited.stream(), leases(request, false)).distinct().toList();
            List<Long> around = leases(request, true).toList();
            fields.putIf(!inside.isEmpty(), "inside", inside).putIf(!around.isEmpty(), "around", around);
        }
    }

    /** Omits released holds, because another request may have taken their lease before it was pinned. */
    private Stream<Long> leases(LockRequest request, boolean overlapping) {
        return holds.stream()
                .filter(hold -> !hold.isReleasing() && hold.terms().overlaps(request.terms()) == overlapping)
                .map(Hold::leaseId);
    }
}
