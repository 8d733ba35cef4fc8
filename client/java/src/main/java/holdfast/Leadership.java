package holdfast;

import java.lang.System.Logger.Level;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/** The lock of an election's leader. Closing it resigns. */
public final class Leadership extends Lock {
    private final CompletableFuture<Void> askedToResign = new CompletableFuture<>();
    private final AtomicBoolean isWatching = new AtomicBoolean();

    Leadership(Hold hold, String name) {
        super(hold, name);
    }

    /**
     * Changes the value that observers see.
     *
     * @throws LockLostException if this client is not the leader
     */
    public void proclaim(String value) throws InterruptedException {
        Json request = hold().identity().put("value", Arguments.text("the value", value));
        Core core = hold().core();
        try {
            hold().use(() -> new Call(core, Call.Kind.WRITE, "locks/proclaim", request).run(core.deadline()));
        } catch (RejectedException e) {
            throw e.is("not_holder") ? hold().lose() : e;
        }
    }

    /** The asynchronous variant of {@link #proclaim}. */
    public CompletableFuture<Void> proclaimAsync(String value) {
        return hold().core().tasks().call((Tasks.Action) () -> proclaim(value), unused -> { });
    }

    /**
     * Runs a callback on a thread of the client when an operator asks this leader to resign. The leader
     * should then stop its work and call {@link #close}.
     */
    public void onAskedToResign(Runnable callback) {
        Core core = hold().core();
        core.callBack(askedToResign, callback);
        if (isWatching.getAndSet(true)) {
            return;
        }
        var subscription = new Subscription(core);
        Elections.watchHolders(subscription, name(), holders -> {
            if (holders.stream().filter(holder -> holder.number("token") == token())
                    .anyMatch(holder -> holder.flag("askedToResign"))) {
                askedToResign.complete(null);
            }
        });
        subscription.ended().thenAccept(error -> {
            if (!(error instanceof ClientClosedException)) {
                core.lanes().log(Level.WARNING,
                        "cannot watch election " + name() + " for requests: " + error);
            }
        });
        hold().released().thenRun(() -> subscription.close("watch"));
    }

    /** Returns whether the leadership was lost, the leader was asked to resign, or the client was closed. */
    @Override
    boolean mustStop() {
        return super.mustStop() || askedToResign.isDone();
    }
}
