package holdfast;

import java.lang.System.Logger.Level;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/** The lock of an election's leader. Closing it resigns. */
public final class Leadership extends Lock {
    private record Proclamation(String value, long revision) {
    }

    private final AtomicReference<Proclamation> newest = new AtomicReference<>(new Proclamation("", 0));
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
            Json done = hold().use(
                    () -> new Call(core, Call.Kind.WRITE, "locks/proclaim", request).run(core.deadline()));
            remember(value, done.number("revision"));
        } catch (RejectedException e) {
            throw e.is("not_holder") ? hold().lose() : e;
        }
        try {
            watchElection();
        } catch (ClientClosedException e) {
            core.lanes().log(Level.DEBUG, "a closed client does not watch election " + name());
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
        hold().core().callBack(askedToResign, callback);
        watchElection();
    }

    private void watchElection() {
        Core core = hold().core();
        if (isWatching.getAndSet(true)) {
            return;
        }
        var subscription = new Subscription(core);
        Elections.watchHolders(subscription, name(), holders -> holders.stream()
                .filter(holder -> holder.number("token") == token()).forEach(this::checkOwnHolder));
        subscription.ended().thenAccept(error -> {
            if (!(error instanceof ClientClosedException)) {
                core.lanes().log(Level.WARNING,
                        "cannot watch election " + name() + " for requests: " + error);
            }
        });
        hold().released().thenRun(() -> subscription.close("watch"));
    }

    private void checkOwnHolder(Json holder) {
        if (holder.flag("askedToResign")) {
            askedToResign.complete(null);
        }
        Proclamation known = remember(holder.text("value"), holder.number("valueRevision"));
        if (!known.value().equals(holder.text("value"))) {
            proclaimAgain(known);
        }
    }

    /** Returns the newest known proclamation. */
    private Proclamation remember(String value, long revision) {
        return newest.updateAndGet(
                old -> revision < old.revision() ? old : new Proclamation(value, revision));
    }

    /** Repeats a value that a restore has undone. The cluster ignores the request if it has a newer value. */
    private void proclaimAgain(Proclamation lost) {
        Core core = hold().core();
        Json request = hold().identity().put("value", lost.value()).put("valueRevision", lost.revision());
        var call = new Call(core, Call.Kind.READ, "locks/proclaim", request);
        Tasks.submit(core.lanes().calls(), () -> hold().use(() -> call.run(core.deadline())))
                .whenComplete((done, error) -> {
                    if (Acquisition.hasCode(error, "unavailable")) {
                        proclaimAgain(lost);
                    }
                });
    }

    /** Returns whether the leadership was lost, the leader was asked to resign, or the client was closed. */
    @Override
    boolean mustStop() {
        return super.mustStop() || askedToResign.isDone();
    }
}
