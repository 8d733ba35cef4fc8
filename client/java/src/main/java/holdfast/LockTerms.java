package holdfast;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * What a lock request asks for, and what its hold then provides.
 *
 * @param mode is empty for an exclusive lock
 * @param atMostMillis is 0 without a maximum hold time
 */
record LockTerms(List<String> names, String mode, long permits, long atLeastMillis, long atMostMillis,
        long delayMillis) {
    static LockTerms of(String name, Json fields) {
        List<String> names = new ArrayList<>(fields.texts("also"));
        names.add(0, name);
        return new LockTerms(names, fields.text("mode"), fields.number("permits"), fields.number("atLeastMs"),
                fields.number("atMostMs"), fields.number("delayMs"));
    }

    boolean overlaps(LockTerms other) {
        return !Collections.disjoint(names, other.names);
    }

    LockTerms downgraded() {
        return new LockTerms(names, "shared", permits, atLeastMillis, atMostMillis, delayMillis);
    }

    /** Rejects a reentrant request that needs more than the hold provides. */
    void requireCoveredBy(LockTerms held) {
        require(held.names.containsAll(names), "locks that the hold lacks");
        require(mode.equals(held.mode) || mode.equals("shared") && held.mode.isEmpty(), "another mode");
        require(permits == held.permits, "another number of permits");
        require(delayMillis <= held.delayMillis, "a longer lock delay");
        require(atLeastMillis <= held.atLeastMillis, "a longer minimum hold time");
        require(atMostMillis == 0 || held.atMostMillis != 0 && atMostMillis >= held.atMostMillis,
                "a shorter maximum hold time");
    }

    private void require(boolean isCovered, String excess) {
        Arguments.require(isCovered, "the reentrant request for lock \"%s\" needs %s; use the same options "
                + "in the outer request, or release the lock first", names.get(0), excess);
    }
}
