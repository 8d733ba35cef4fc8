package holdfast;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;

/** Follows the addresses of the cluster's members. */
final class Discovery implements Feed.Listener {
    /** Limits a call of cluster/endpoints and the lookup of the returned names. */
    private static final long LIST_MILLIS = 1000;

    private final Core core;
    private final AtomicBoolean isPending;
    private volatile boolean needsList;

    Discovery(Core core, Config config) {
        this.core = core;
        isPending = new AtomicBoolean(config.discovers());
        needsList = config.discovers();
    }

    /** Runs after each attempt and before each watch, because a client connects only when it is used. */
    void start() {
        if (isPending.get() && isPending.getAndSet(false)) {
            core.multiplexer().defer(new Feed("cluster", this, error -> { }));
        }
    }

    /** Returns whether the client uses discovery, and has not received a list of members yet. */
    boolean needsList() {
        return needsList;
    }

    /** The watch needs a stream, so a client that knows only overloaded members gets its list with a call. */
    void requestFirstList(Route route, Deadline opening) throws InterruptedException {
        if (!needsList) {
            return;
        }
        Deadline deadline = opening.atMost(LIST_MILLIS);
        Json request = Json.object().put("known", List.of());
        try (Response response = core.transport().open(route, "cluster/endpoints", request, "", deadline)) {
            handle("cluster", Json.parse(response.readAll(deadline)));
        } catch (Failure | IOException e) {
            // The client stays on the member, because the renewals may not get another connection.
            Core.LOG.log(Level.TRACE, "an overloaded member has not sent the list of members");
        }
        core.members().awaitCapacity(deadline);
    }

    @Override
    public Json options() {
        return Json.object();
    }

    @Override
    public void handle(String event, Json data) {
        if (event.equals("cluster") && !data.texts("endpoints").isEmpty()) {
            core.members().discovered(data.texts("endpoints"));
            needsList = false;
        }
    }
}
