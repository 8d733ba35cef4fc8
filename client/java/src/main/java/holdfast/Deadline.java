package holdfast;

import java.util.concurrent.TimeUnit;

/** A time limit on the monotonic clock, and its original length. */
record Deadline(Clock clock, long nanos, long totalMillis) {
    /** A century, which keeps differences of nanoseconds from overflowing. */
    static final long MAX_MILLIS = TimeUnit.DAYS.toMillis(36_500);

    static Deadline in(long millis) {
        return Clock.SYSTEM.in(millis);
    }

    static Deadline never() {
        return in(MAX_MILLIS);
    }

    /** Returns the remaining time, rounded up, or 0. */
    long remainingMillis() {
        return Math.max(0, (nanos - clock.nanos() + 999_999) / 1_000_000);
    }

    boolean hasPassed() {
        return remainingMillis() == 0;
    }

    Deadline atMost(long millis) {
        return remainingMillis() <= millis ? this : clock.in(millis);
    }

    Deadline orEarlier(Deadline other) {
        return nanos - other.nanos <= 0 ? this : other;
    }

    Deadline halfway() {
        return clock.in(remainingMillis() / 2);
    }

    RejectedException unavailable(String cause) {
        return new RejectedException("unavailable",
                "no member responded within " + totalMillis + " ms: " + cause);
    }
}
