package holdfast;

import java.lang.System.Logger.Level;
import java.util.concurrent.atomic.AtomicLong;

/** Recognizes a proxy that buffers responses, which makes every stream silent while calls work. */
final class SilentStreams {
    /** A single silent stream can be the result of a short stall. */
    private static final long LOGGED_COUNT = 2;

    private final Lanes lanes;
    private final AtomicLong count = new AtomicLong();

    SilentStreams(Lanes lanes) {
        this.lanes = lanes;
    }

    /** Records a stream that timed out before its first event, although its address served a call. */
    void add(Route route) {
        if (count.incrementAndGet() == LOGGED_COUNT) {
            lanes.log(Level.WARNING, "streams from " + route + " stay silent while calls work, so a proxy "
                    + "probably buffers responses; disable its response buffering for /v1/streams/");
        }
    }

    /** Records that a stream has delivered its first event. */
    void reset() {
        count.set(0);
    }
}
