package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.util.Arrays;

/**
 * Reads the server-sent events of one request. The stream fails when the member is silent. It also fails when
 * the member has no leader, but only after the {@link Search} has found a better member.
 */
final class EventStream {
    private static final long MAX_HEARTBEAT_MILLIS = 60_000;
    private static final long STABLE_MILLIS = 1000;
    private static final long DRAIN_MILLIS = 20;
    private static final long PROBE_MILLIS = 1500;

    @FunctionalInterface
    interface Handler {
        /** Returns true if the event is the last one. */
        boolean handle(String event, Json data) throws Failure, InterruptedException;
    }

    private final Core core;

    private long heartbeatMillis;
    private Route route;
    private int detour;
    private Deadline probation;
    private Deadline stable;
    /** The deadline of the first event, or null before the request is sent and after that event. */
    private Deadline firstEvent;
    private boolean isLive;
    /** Null until the member reports leaderLost. */
    private Search.Waiter waiter;

    EventStream(Core core, long heartbeatMillis) {
        this.core = core;
        this.heartbeatMillis = heartbeatMillis;
    }

    void skipAddresses(int count) {
        detour = count;
    }

    /** The first events confirm nothing, because leaderLost may be about to follow them. */
    boolean isCurrent() {
        return isLive && probation.hasPassed();
    }

    boolean isStable() {
        return isLive && stable.hasPassed();
    }

    /** Records that the member works and has a leader. */
    void confirm() {
        core.outage().succeeded();
        core.members().connected();
        // The connection has outlived any earlier failure of its address, so its own failure counts.
        route = core.members().latest(route);
    }

    void report(Failure failure) {
        core.members().report(route, failure);
    }

    /** Returns after the handler's last event. */
    void read(Json request, String token, Handler handler) throws Failure, InterruptedException {
        route = core.members().withCapacity(Deadline.never(), detour);
        if (route.isOverloaded() || detour > 0) {
            core.discovery().requestFirstList(route, Deadline.never());
            route = core.members().withCapacity(Deadline.never(), detour);
        }
        if (route.isOverloaded()) {
            throw Failure.temporary("all members are overloaded");
        }
        long roundTrip = core.transport().linkDelayMillis();
        long limit = 3 * heartbeatMillis + roundTrip;
        Failure failure;
        try (Response response = core.transport().open(route, "streams/watch",
                request.put("heartbeatMs", heartbeatMillis), token,
                Deadline.in(limit + roundTrip), // TCP and TLS each need a round trip.
                () -> firstEvent = Deadline.in(limit))) {
            readEvents(response, handler);
            drain(response);
            return;
        } catch (IOException e) {
            failure = Failure.ambiguous(Transport.describe(route, e));
        } catch (Failure e) {
            failure = e;
        }
        Tasks.checkInterruption(); // An interruption closes the connection, which is not the member's fault.
        if (waiter != null && waiter.hasMoved()) {
            throw noLeader();
        } else if (firstEvent == null || !firstEvent.hasPassed()) {
            report(failure);
        } else if (core.members().moveCalls(route, failure)) { // Renewals work through a buffering proxy.
            core.background((Tasks.Action) this::probe);
        }
        throw failure;
    }

    /** Distinguishes a buffering proxy from an outage, after the stream has stayed silent. */
    private void probe() throws InterruptedException {
        Deadline deadline = Deadline.in(PROBE_MILLIS + 3 * core.transport().linkDelayMillis());
        try {
            core.transport().open(route, "cluster/self", Json.object(), "", deadline).close();
            core.outage().streamBuffered(route);
        } catch (Failure failure) {
            core.outage().failed(failure);
        }
    }

    private void readEvents(Response response, Handler handler)
            throws Failure, IOException, InterruptedException {
        probation = Deadline.in(heartbeatMillis / 2);
        stable = Deadline.in(STABLE_MILLIS);
        isLive = true;
        boolean wasStable = false;
        try {
            while (true) {
                Event event = nextEvent(response);
                firstEvent = null;
                core.outage().streamDelivered();
                apply(event, response);
                // Later events must not end a search, because leaderLost arrives after calls start to fail.
                if (!wasStable && isStable()) {
                    wasStable = true;
                    core.search().succeeded();
                }
                if (handler.handle(event.name(), event.data())) {
                    return;
                }
            }
        } finally {
            core.search().remove(waiter);
        }
    }

    private void apply(Event event, Response response) {
        switch (event.name()) {
            case "started", "heartbeat" -> {
                long millis = event.data().number("heartbeatMs");
                heartbeatMillis = millis > 0 ? Math.min(millis, MAX_HEARTBEAT_MILLIS) : heartbeatMillis;
            }
            case "leaderLost" -> {
                if (isLive) {
                    isLive = false;
                    waiter = core.search().addStream(route, noLeader(), response::abort);
                }
            }
            case "leaderFound" -> {
                isLive = true;
                core.search().remove(waiter);
                core.search().succeeded();
            }
            default -> { }
        }
    }

    private Failure noLeader() {
        return Failure.ambiguous(route + ": the member has no leader");
    }

    private record Event(String name, Json data) {
    }

    private Event nextEvent(Response response) throws IOException, InterruptedException {
        String name = "";
        Json data = Json.object();
        while (true) {
            long silenceMillis = firstEvent == null ? 3 * heartbeatMillis : firstEvent.totalMillis();
            byte[] line = response.readLine(silenceMillis, Deadline.never());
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
