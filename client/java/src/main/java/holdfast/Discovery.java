package holdfast;

import java.util.concurrent.atomic.AtomicBoolean;

/** Follows the addresses of the cluster's members. */
final class Discovery implements Feed.Listener {
    private final Core core;
    private final AtomicBoolean isPending;

    Discovery(Core core, Config config) {
        this.core = core;
        isPending = new AtomicBoolean(config.discovers());
    }

    /** Runs before each request, because a client does not connect until its first call. */
    void start() {
        if (isPending.get() && isPending.getAndSet(false)) {
            core.multiplexer().add(new Feed("cluster", this, error -> { }));
        }
    }

    @Override
    public Json options() {
        return Json.object();
    }

    @Override
    public void handle(String event, Json data) {
        if (event.equals("cluster")) {
            core.members().discovered(data.texts("endpoints"));
        }
    }
}
