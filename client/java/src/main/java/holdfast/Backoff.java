package holdfast;

import java.util.concurrent.ThreadLocalRandom;

/** The growing pauses between attempts. */
final class Backoff {
    private static final long FIRST_MILLIS = 20;
    private static final long LONGEST_MILLIS = 500;

    private long millis = FIRST_MILLIS;

    void pause(Deadline deadline) throws InterruptedException {
        long pause = ThreadLocalRandom.current().nextLong(millis / 2, millis + 1);
        millis = Math.min(2 * millis, LONGEST_MILLIS);
        Thread.sleep(Math.min(pause, deadline.remainingMillis()));
    }

    void pauseAfter(Failure failure, Deadline deadline) throws InterruptedException {
        if (!failure.skipsPause()) {
            pause(deadline);
        }
    }

    void reset() {
        millis = FIRST_MILLIS;
    }
}
