package holdfast;

/**
 * A reading of both clocks. {@code System.nanoTime} stops while the machine is suspended, and the wall clock
 * can be set back, so only the larger of the two elapsed times is never too small.
 */
record Timestamp(long nanos, long wallMillis) {
    static Timestamp now() {
        return new Timestamp(System.nanoTime(), System.currentTimeMillis());
    }

    long elapsedMillis() {
        return Math.max((System.nanoTime() - nanos) / 1_000_000, System.currentTimeMillis() - wallMillis);
    }

    boolean isAfter(Timestamp other) {
        return nanos - other.nanos > 0;
    }
}
