package holdfast;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Connects the parts of a client, and orders its shutdown. Closing stops the open resources and waits for the
 * running calls. The session, the renewals and the connections last until the last held lock is released.
 */
final class Core {
    static final Logger LOG = System.getLogger("holdfast");
    private static final long DISCOVERY_HEARTBEAT_MILLIS = 10_000;
    private static final long MIN_CLEANUP_MILLIS = 1000;

    private final Config config;
    private final Tasks tasks = new Tasks("holdfast-worker");
    private final Members members;
    private final Transport transport;
    private final Authenticator authenticator;
    private final Leases leases;
    private final Session session = new Session(this);

    // Guarded by this.
    private final Set<Runnable> closeActions = new HashSet<>();
    private final Set<CompletableFuture<?>> jobs = new HashSet<>();
    private CompletableFuture<Void> discovery;
    private int runningCalls;
    private int heldLocks;
    private boolean isClosing;

    Core(Config config) {
        this.config = config;
        members = new Members(config.addresses());
        transport = new Transport(config, tasks);
        authenticator = new Authenticator(this, config);
        leases = new Leases(this, config);
    }

    long timeoutMillis() {
        return config.timeoutMillis();
    }

    Tasks tasks() {
        return tasks;
    }

    Members members() {
        return members;
    }

    Transport transport() {
        return transport;
    }

    Authenticator authenticator() {
        return authenticator;
    }

    Leases leases() {
        return leases;
    }

    Session session() {
        return session;
    }

    /** Starts member discovery at the first request. */
    synchronized void prepare() {
        if (discovery == null && config.discovers() && !isClosing) {
            discovery = tasks.start(() -> new EventStream(this, DISCOVERY_HEARTBEAT_MILLIS, false)
                    .watch("cluster", Json::object, (event, data) -> {
                        members.discovered(data.texts("endpoints"));
                        return false;
                    }));
        }
    }

    /** Runs a call of the application on its own thread. */
    <T> T call(Tasks.Job<T> job) throws InterruptedException {
        synchronized (this) {
            requireOpen();
            runningCalls++;
        }
        return leaveAfter(job);
    }

    /** Like {@link #call}, but also works while held locks keep a closed client running. */
    <T> T callUnderLock(Tasks.Job<T> job) throws InterruptedException {
        enter();
        return leaveAfter(job);
    }

    /** Runs a call that may wait indefinitely, so closing the client ends it. */
    <T> CompletableFuture<T> cancellable(Tasks.Job<T> job, Consumer<? super T> discard) {
        CompletableFuture<T> result;
        Runnable cancel;
        synchronized (this) {
            if (isClosing) {
                return CompletableFuture.failedFuture(new ClientClosedException("client"));
            }
            runningCalls++;
            result = tasks.submit(() -> leaveAfter(job), discard);
            cancel = () -> tasks.execute(
                    () -> result.completeExceptionally(new ClientClosedException("client")));
            closeActions.add(cancel);
        }
        result.whenComplete((value, error) -> forget(cancel));
        return result;
    }

    /** Runs a job of the SDK. The shutdown waits for the job for one timeout, and then cancels it. */
    synchronized <T> CompletableFuture<T> background(Tasks.Job<T> job) {
        CompletableFuture<T> result = tasks.submit(job);
        jobs.add(result);
        result.whenComplete((value, error) -> finished(result));
        return result;
    }

    /** Runs a callback of the application once a signal completes. */
    void callBack(CompletableFuture<?> signal, Runnable callback) {
        Objects.requireNonNull(callback, "callback");
        signal.thenRunAsync(() -> runCallback(callback), tasks);
    }

    static void runCallback(Runnable callback) {
        try {
            callback.run();
        } catch (RuntimeException | Error e) {
            LOG.log(Level.ERROR, "a callback has failed", e);
        }
    }

    /** Registers an action that must not block. Fails if the client is already closed. */
    synchronized void onClose(Runnable action) {
        requireOpen();
        closeActions.add(action);
    }

    synchronized void forget(Runnable action) {
        closeActions.remove(action);
    }

    synchronized void addLock(Runnable signal) {
        onClose(signal);
        heldLocks++;
    }

    void removeLock(Runnable signal) {
        synchronized (this) {
            forget(signal);
            if (--heldLocks > 0 || !isClosing) {
                return;
            }
        }
        Tasks.join(tasks.start(() -> drain(true)));
    }

    void close() {
        List<Runnable> actions;
        boolean isLastUser;
        synchronized (this) {
            if (isClosing) {
                return;
            }
            isClosing = true;
            isLastUser = heldLocks == 0;
            actions = List.copyOf(closeActions);
            runningCalls++; // keeps the release of the last lock from overtaking the actions
        }
        actions.forEach(Runnable::run);
        leave();
        Tasks.join(tasks.start(() -> drain(isLastUser)));
    }

    private void drain(boolean shutsDown) throws InterruptedException {
        Deadline deadline = Deadline.in(timeoutMillis());
        awaitIdle(deadline);
        if (!shutsDown) {
            return;
        }
        session.close();
        awaitIdle(Deadline.in(Math.max(deadline.remainingMillis(), MIN_CLEANUP_MILLIS)));
        List<CompletableFuture<?>> unfinished;
        synchronized (this) {
            unfinished = new ArrayList<>(jobs);
            Optional.ofNullable(discovery).ifPresent(unfinished::add);
        }
        unfinished.forEach(job -> job.completeExceptionally(new ClientClosedException("client")));
        leases.close();
        transport.close();
        tasks.retire();
    }

    private synchronized void awaitIdle(Deadline deadline) throws InterruptedException {
        while ((runningCalls > 0 || !jobs.isEmpty()) && !deadline.hasPassed()) {
            deadline.waitOn(this);
        }
    }

    private void requireOpen() {
        if (isClosing) {
            throw new ClientClosedException("client");
        }
    }

    private <T> T leaveAfter(Tasks.Job<T> job) throws InterruptedException {
        try {
            return job.run();
        } finally {
            leave();
        }
    }

    private synchronized void enter() {
        runningCalls++;
    }

    private synchronized void leave() {
        runningCalls--;
        notifyAll();
    }

    private synchronized void finished(CompletableFuture<?> job) {
        jobs.remove(job);
        notifyAll();
    }
}
