package holdfast;

/**
 * A reading of both clocks. {@code System.nanoTime} stops while the machine is suspended, and the wall clock
 * can be set back, so only the larger of the two elapsed times is never too small.
 */
record Timestamp(Clock clock, long nanos, long wallMillis) {
    static Timestamp now() {
        return Clock.SYSTEM.now();
    }

    /** Converts a time that another process has recorded. A time in the future becomes the present. */
    static Timestamp ofWallMillis(long wallMillis) {
        Timestamp now = now();
        long age = Math.min(Math.max(0, now.wallMillis - wallMillis), Deadline.MAX_MILLIS);
        return now.minus(age);
    }

    long elapsedMillis() {
        return Math.max((clock.nanos() - nanos) / 1_000_000, clock.wallMillis() - wallMillis);
    }

    Timestamp minus(long millis) {
        return new Timestamp(clock, nanos - millis * 1_000_000, wallMillis - millis);
    }

    boolean isAfter(Timestamp other) {
        return nanos - other.nanos > 0;
    }
}
