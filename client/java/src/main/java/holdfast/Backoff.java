package holdfast;

import java.util.concurrent.ThreadLocalRandom;

/** The growing pauses between attempts. */
final class Backoff {
    private final long firstMillis;
    private final long longestMillis;
    private long millis;

    private Backoff(long firstMillis, long longestMillis) {
        this.firstMillis = firstMillis;
        this.longestMillis = longestMillis;
        millis = firstMillis;
    }

    static Backoff forCalls() {
        return new Backoff(20, 500);
    }

    /** For work without a deadline, which every client of a cluster retries during an outage. */
    static Backoff forBackground() {
        return new Backoff(100, 5000);
    }

    static long jitter(long millis) {
        return ThreadLocalRandom.current().nextLong(millis / 2, millis + 1);
    }

    /** Returns the next pause without jitter. */
    long nextMillis() {
        long pause = millis;
        millis = Math.min(2 * millis, longestMillis);
        return pause;
    }

    void pause(Deadline deadline) throws InterruptedException {
        Thread.sleep(Math.min(jitter(nextMillis()), deadline.remainingMillis()));
    }

    void pauseAfter(Failure failure, Deadline deadline) throws InterruptedException {
        if (!failure.skipsPause()) {
            pause(deadline);
        }
    }

    void reset() {
        millis = firstMillis;
    }
}
