package holdfast;

import java.util.Optional;
import java.util.function.Consumer;

/** One watch, which outlives the streams that carry it. The monitor of the multiplexer guards its state. */
final class Feed {
    /** The event that a listener receives when its watch has failed. A planned reopening causes no event. */
    static final String BROKEN = "(broken)";
    private static final int MAX_LOGINS = 2;
    /** Covers the ID, and a position that the options do not contain yet. */
    private static final int OVERHEAD_BYTES = 200;

    /** Runs under the monitor of the multiplexer, so it must neither block nor call the application. */
    interface Listener {
        /** Returns the options that open or resume the watch, and discards incomplete data. */
        Json options();

        void handle(String event, Json data);
    }

    private final String kind;
    private final Listener listener;
    private final Consumer<RuntimeException> onEnd;
    private final int requestBytes;
    private final Backoff backoff = Backoff.forBackground();

    private volatile Timestamp confirmed = Timestamp.now();
    private volatile Failure cause;
    /** A deferred watch follows a read, which needed a leader. */
    private volatile boolean hasLeader = true;

    private boolean startsWithState;
    private boolean isSettled;
    private boolean isEstablished;
    private boolean wasEnded;
    private boolean isClosed;
    private int logins;

    /** After a permanent error, the multiplexer removes the feed and calls onEnd. */
    Feed(String kind, Listener listener, Consumer<RuntimeException> onEnd) {
        this.kind = kind;
        this.listener = listener;
        this.onEnd = onEnd;
        requestBytes = listener.options().encode().length + OVERHEAD_BYTES;
    }

    boolean isDiscovery() {
        return kind.equals("cluster");
    }

    int requestBytes() {
        return requestBytes;
    }

    Backoff backoff() {
        return backoff;
    }

    Timestamp confirmedAt() {
        return confirmed;
    }

    Optional<Failure> lastFailure() {
        return Optional.ofNullable(cause);
    }

    boolean hasLeader() {
        return hasLeader;
    }

    /** Returns whether the watch has received its first state, and is not inside a split update. */
    boolean isSettled() {
        return isSettled;
    }

    /** Returns whether a member has ended the watch, and has not accepted it since. */
    boolean wasEnded() {
        return wasEnded;
    }

    void markEnded() {
        wasEnded = true;
    }

    boolean isClosed() {
        return isClosed;
    }

    void close() {
        isClosed = true;
    }

    Json open(String id) {
        if (!hasLeader) { // The data must not look current between the new stream's start and its leaderLost.
            listener.handle(BROKEN, Json.object());
        }
        Json options = listener.options();
        isSettled = false;
        startsWithState = !kind.equals("keys") && !options.has("after");
        return Json.object().put("id", id).put(kind, options);
    }

    void handle(String event, Json data) {
        if (event.equals(kind)) {
            isSettled = kind.equals("service") ? data.flag("complete") : !data.flag("more");
        } else if (event.equals("watching")) {
            isEstablished = true;
            wasEnded = false;
            isSettled = !startsWithState;
        } else if (event.equals("started") || event.equals("leaderFound")) {
            hasLeader = true;
        } else if (event.equals("leaderLost")) {
            hasLeader = false;
        }
        listener.handle(event, data);
    }

    /** Records that the stream is current. */
    void confirm(boolean isStable) {
        if (isSettled) {
            confirmed = Timestamp.now();
            if (isStable) {
                backoff.reset();
                logins = 0;
            }
        }
    }

    /**
     * Returns whether to open the watch again. A watch that has worked outlasts the rotation of a secret. So
     * does the watch of claims, because the cluster has accepted its requests.
     */
    boolean survives(Failure failure, boolean hasNewCredentials) {
        cause = failure.orMoreSpecific(cause);
        listener.handle(BROKEN, Json.object());
        return failure.kind() != Failure.Kind.REJECTED || isDiscovery()
                || hasNewCredentials && logins++ < MAX_LOGINS
                || (isEstablished || kind.equals("claims")) && failure.isAboutCredentials();
    }

    void end(RuntimeException error) {
        onEnd.accept(error);
    }
}
