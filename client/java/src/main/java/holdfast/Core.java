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
    private final Threads threads = new Threads();
    private final Tasks tasks = new Tasks(threads.newPool("holdfast-worker"));
    private final Threads.Pool callbacks = threads.newPool("holdfast-callback");
    private final Outage outage = new Outage(tasks);
    private final Members members;
    private final Transport transport;
    private final Authenticator authenticator;
    private final Leases leases;
    private final Session session = new Session(this);
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    private final Set<Runnable> closeActions = new HashSet<>();
    private final Set<CompletableFuture<?>> jobs = new HashSet<>();
    /** The results of the cancellable calls whose threads are still running. */
    private final Set<CompletableFuture<?>> requests = new HashSet<>();
    private CompletableFuture<Void> discovery;
    private int runningCalls;
    /** Counts the held locks, plus one until {@link #close} has waited for the calls. */
    private int users = 1;
    private boolean isClosing;

    Core(Config config) {
        this.config = config;
        members = new Members(config, tasks, outage);
        transport = new Transport(config.tls(), Route.Pool.CALLS);
        authenticator = new Authenticator(this, config);
        leases = new Leases(this, config, threads.newPool("holdfast-renewal"));
    }

    /** Returns the deadline of a call that starts now. */
    Deadline deadline() {
        return Deadline.in(config.timeoutMillis());
    }

    Outage outage() {
        return outage;
    }

    Threads.Pool callbacks() {
        return callbacks;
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
    void prepare() {
        monitor.update(() -> {
            if (discovery == null && config.discovers() && !isClosing) {
                discovery = tasks.start(() -> new EventStream(this, DISCOVERY_HEARTBEAT_MILLIS, false)
                        .watch("cluster", Json::object, (event, data) -> {
                            members.discovered(data.texts("endpoints"));
                            return false;
                        }));
            }
        });
    }

    /** Runs a call of the application on its own thread. */
    <T> T call(Tasks.Job<T> job) throws InterruptedException {
        monitor.enter();
        try (monitor) {
            requireOpen();
            runningCalls++;
        }
        return leaveAfter(job);
    }

    /** Like {@link #call}, but also works while held locks keep a closed client running. */
    <T> T callUnderLock(Tasks.Job<T> job) throws InterruptedException {
        monitor.update(() -> runningCalls++);
        return leaveAfter(job);
    }

    /**
     * Runs a call that may wait indefinitely, so closing the client ends it. Closing also waits until a
     * result that the application never received is discarded.
     */
    <T> CompletableFuture<T> cancellable(Tasks.Job<T> job, Consumer<? super T> discard) {
        monitor.enter();
        try (monitor) {
            if (isClosing) {
                return CompletableFuture.failedFuture(new ClientClosedException("client"));
            }
            var result = new CompletableFuture<T>();
            Runnable cancel = () -> tasks.execute(() -> {
                result.completeExceptionally(new ClientClosedException("client"));
                // The call may have succeeded instead, and a dependent stage may block its thread.
                monitor.update(() -> { });
            });
            requests.add(result);
            closeActions.add(cancel);
            tasks.call(result, job, discard, () -> {
                forget(cancel);
                finished(requests, result);
            });
            return result;
        }
    }

    /** Runs a job of the SDK. The shutdown waits for the job for one timeout, and then cancels it. */
    <T> CompletableFuture<T> background(Tasks.Job<T> job) {
        monitor.enter();
        try (monitor) {
            CompletableFuture<T> result = tasks.submit(job);
            jobs.add(result);
            result.whenComplete((value, error) -> finished(jobs, result));
            return result;
        }
    }

    /** Runs a callback of the application once a signal completes. */
    void callBack(CompletableFuture<?> signal, Runnable callback) {
        Objects.requireNonNull(callback, "callback");
        signal.thenRunAsync(() -> runCallback(callback), callbacks);
    }

    static void runCallback(Runnable callback) {
        try {
            callback.run();
        } catch (RuntimeException | Error e) {
            LOG.log(Level.ERROR, "a callback has failed", e);
        }
    }

    /** Registers an action that must not block. Fails if the client is already closed. */
    void onClose(Runnable action) {
        monitor.update(() -> {
            requireOpen();
            closeActions.add(action);
        });
    }

    void forget(Runnable action) {
        monitor.update(() -> closeActions.remove(action));
    }

    void addLock(Runnable signal) {
        monitor.update(() -> {
            onClose(signal);
            users++;
        });
    }

    void removeLock(Runnable signal) {
        forget(signal);
        if (removeUser()) {
            tasks.finish(() -> shutDown(deadline()));
        }
    }

    void close() {
        List<Runnable> actions;
        monitor.enter();
        try (monitor) {
            if (isClosing) {
                return;
            }
            isClosing = true;
            actions = List.copyOf(closeActions);
        }
        actions.forEach(Runnable::run);
        tasks.finish(() -> {
            Deadline deadline = deadline();
            awaitIdle(deadline);
            if (removeUser()) {
                shutDown(deadline);
            }
        });
    }

    /** Returns whether the caller was the last user, which must shut the client down. */
    private boolean removeUser() {
        return monitor.get(() -> --users == 0);
    }

    private void shutDown(Deadline deadline) throws InterruptedException {
        awaitIdle(deadline);
        session.close();
        awaitIdle(Deadline.in(Math.max(deadline.remainingMillis(), MIN_CLEANUP_MILLIS)));
        List<CompletableFuture<?>> unfinished;
        monitor.enter();
        try (monitor) {
            unfinished = new ArrayList<>(jobs);
            Optional.ofNullable(discovery).ifPresent(unfinished::add);
        }
        unfinished.forEach(job -> job.completeExceptionally(new ClientClosedException("client")));
        leases.close();
        members.close();
        threads.retire();
    }

    private void awaitIdle(Deadline deadline) throws InterruptedException {
        monitor.enter();
        try (monitor) {
            while (!isIdle() && !deadline.hasPassed()) {
                monitor.await(deadline);
            }
        }
    }

    /** The thread of a successful request runs only dependent stages, which may close the client. */
    private boolean isIdle() {
        return runningCalls == 0 && jobs.isEmpty()
                && requests.stream().allMatch(call -> call.isDone() && !call.isCompletedExceptionally());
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
            monitor.update(() -> runningCalls--);
        }
    }

    private void finished(Set<CompletableFuture<?>> running, CompletableFuture<?> result) {
        monitor.update(() -> running.remove(result));
    }
}
