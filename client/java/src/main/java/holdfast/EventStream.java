package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;

/** Reads server-sent events, and reopens the stream on a new connection when it breaks or becomes stale. */
final class EventStream {
    /** Three silent intervals break a stream, which leaves time to resume on another member within 3 s. */
    static final long HEARTBEAT_MILLIS = 500;
    private static final long STABLE_MILLIS = 1000;
    private static final long LEADER_WAIT_MILLIS = 1000;
    private static final long DRAIN_MILLIS = 20;
    private static final int MAX_LOGINS = 2;

    @FunctionalInterface
    interface Handler {
        /** Returns true if the event is the last one. */
        boolean handle(String event, Json data) throws InterruptedException;
    }

    private final Core core;
    private final long heartbeatMillis;
    private final boolean authenticates;

    private volatile Timestamp confirmed = Timestamp.now();
    private volatile Failure cause;
    private volatile boolean isLive;

    // Owned by the reading thread.
    private Route route;
    private boolean isEstablished;
    private boolean isAmbiguous;
    /** Whether a member has reported leaderLost since the last confirmation. */
    private boolean missesLeader;
    private String token = "";

    EventStream(Core core, long heartbeatMillis, boolean authenticates) {
        this.core = core;
        this.heartbeatMillis = heartbeatMillis;
        this.authenticates = authenticates;
    }

    /** Records that the data is current. */
    void confirm() {
        confirmed = Timestamp.now();
    }

    Duration age() {
        return Duration.ofMillis(confirmed.elapsedMillis());
    }

    /** Returns whether the stream is open, and its member has not reported the loss of the leader. */
    boolean isLive() {
        return isLive;
    }

    /** Returns whether a member has opened the watch or queued the lock request. */
    boolean isEstablished() {
        return isEstablished;
    }

    /** Returns whether an attempt may have taken effect without its last event. */
    boolean isAmbiguous() {
        return isAmbiguous;
    }

    String describeFailure() {
        return cause == null ? core.outage().describe() : cause.getMessage();
    }

    /** Runs one watch until the handler ends it or a member rejects it. Each attempt calls the supplier. */
    void watch(String kind, Supplier<Json> options, Handler handler) throws InterruptedException {
        Supplier<Json> request = () -> Json.object()
                .put("watches", List.of(Json.object().put("id", kind).put(kind, options.get())));
        run("streams/watch", request, handler, Deadline.never());
    }

    /** Returns false if the deadline passes before the last event. */
    boolean run(String method, Supplier<Json> request, Handler handler, Deadline deadline)
            throws InterruptedException {
        core.prepare();
        var backoff = new Backoff();
        int logins = 0;
        while (!deadline.hasPassed()) {
            Deadline stable = Deadline.in(STABLE_MILLIS);
            try {
                token = authenticates ? core.authenticator().token(deadline) : "";
                attempt(method, request.get().put("heartbeatMs", heartbeatMillis), handler, deadline);
                return true;
            } catch (Failure failure) {
                cause = failure.orMoreSpecific(cause);
                isAmbiguous |= failure.kind() == Failure.Kind.AMBIGUOUS;
                if (stable.hasPassed()) {
                    backoff.reset();
                    logins = 0;
                }
                boolean mayLogIn = authenticates && core.authenticator().recover(failure, token)
                        && logins++ < MAX_LOGINS;
                // A stream that has worked outlasts the rotation of a secret.
                if (failure.kind() == Failure.Kind.REJECTED && !mayLogIn
                        && !(isEstablished && failure.isAboutCredentials())) {
                    throw failure.toRejection();
                }
                backoff.pauseAfter(failure, deadline);
            }
        }
        return false;
    }

    private void attempt(String method, Json request, Handler handler, Deadline deadline)
            throws Failure, InterruptedException {
        route = core.members().current(deadline);
        Deadline opening = deadline.atMost(3 * heartbeatMillis);
        Failure failure;
        try (Response response = core.transport().open(route, method, request, token, opening)) {
            readEvents(response, handler, deadline);
            if (request.has("acquire")) { // A watch has no end.
                drain(response);
            }
            return;
        } catch (IOException e) {
            failure = Failure.ambiguous(Transport.describe(route, e));
        } catch (Failure e) {
            failure = e;
        } finally {
            isLive = false;
        }
        core.members().report(route, failure);
        throw failure;
    }

    private void readEvents(Response response, Handler handler, Deadline deadline)
            throws Failure, IOException, InterruptedException {
        // The first events confirm nothing, because leaderLost may be about to follow them.
        Deadline probation = Deadline.in(heartbeatMillis / 2);
        boolean isWatching = false;
        Deadline limit = deadline;
        isLive = true;
        while (true) {
            Event event;
            try {
                event = nextEvent(response, limit);
            } catch (SocketTimeoutException e) {
                throw isLive ? e : new IOException("the member has no leader");
            }
            switch (event.name()) {
                case "ended" -> throw Failure.of(event.data().get("error"), 0);
                case "leaderLost" -> limit = deadline.atMost(loseLeader());
                case "leaderFound" -> {
                    isLive = true;
                    limit = deadline;
                }
                case "watching", "queued" -> isWatching = true;
                case "granted" -> core.members().succeeded();
                default -> { }
            }
            isEstablished |= isWatching;
            if (handler.handle(event.name(), event.data())) {
                return;
            } else if (isWatching && isLive && probation.hasPassed() && !event.data().flag("more")) {
                confirm();
                missesLeader = false;
                if (!event.name().equals("cluster")) { // A member reports its own view without a leader.
                    core.members().succeeded();
                }
                // The connection has outlived any earlier failure of its address, so its own failure counts.
                route = core.members().latest(route);
            }
        }
    }

    /** Returns how long to wait for leaderFound. The stream leaves the first such member immediately. */
    private long loseLeader() {
        boolean waits = missesLeader;
        missesLeader = true;
        isLive = false;
        return waits ? ThreadLocalRandom.current().nextLong(LEADER_WAIT_MILLIS / 2, LEADER_WAIT_MILLIS) : 0;
    }

    private record Event(String name, Json data) {
    }

    private Event nextEvent(Response response, Deadline deadline) throws IOException, InterruptedException {
        String name = "";
        Json data = Json.object();
        while (true) {
            byte[] line = response.readLine(3 * heartbeatMillis, deadline);
            String start = new String(line, 0, Math.min(line.length, 64), UTF_8).stripTrailing();
            if (start.startsWith("event:")) {
                name = start.substring("event:".length()).strip();
            } else if (start.startsWith("data:")) {
                data = Json.parse(Arrays.copyOfRange(line, "data:".length(), line.length));
            } else if (start.isEmpty() && !name.isEmpty()) {
                return new Event(name, data);
            }
        }
    }

    /** Reads the end of the response, so that the connection can be reused. */
    private static void drain(Response response) {
        try {
            response.readAll(Deadline.in(DRAIN_MILLIS));
        } catch (IOException e) {
            Core.LOG.log(Level.TRACE, "closing a connection whose stream has not ended");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
