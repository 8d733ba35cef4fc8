package holdfast;

import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Delayed;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * The daemon threads of a client. At the thread limit of a process, starting a thread throws an
 * OutOfMemoryError. The task then waits in a backlog, which the timer retries until a thread is available.
 */
final class Threads {
    private static final long RETRY_MILLIS = 10;
    /** The JVM prints a warning for each thread that it cannot start. */
    static final long START_INTERVAL_MILLIS = 250;
    static final long MAX_EXIT_MILLIS = 500;

    private static final class Daemon extends Thread {
        private volatile boolean runsApplicationCode;

        Daemon(String name, Runnable task) {
            super(null, task, name, 0, false);
        }

        boolean isExpectedToExit() {
            return isAlive() && !runsApplicationCode && this != currentThread();
        }
    }

    /** The threads keep the class loader alive, and a closed client without threads must not. */
    private final WeakReference<ClassLoader> classLoader = new WeakReference<>(applicationClassLoader());
    private final ScheduledThreadPoolExecutor timer =
            new ScheduledThreadPoolExecutor(1, task -> daemon("holdfast-timer", task));
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    private final List<Pool> pools = new ArrayList<>();
    private final Set<Daemon> daemons = Collections.newSetFromMap(new WeakHashMap<>());
    private final List<BooleanSupplier> backlog = new ArrayList<>();
    private Deadline nextStart = Deadline.in(0);
    private boolean isRetired;

    Threads() {
        timer.setRemoveOnCancelPolicy(true);
        timer.prestartCoreThread();
    }

    static RejectedException exhausted() {
        return new RejectedException("unavailable",
                "cannot start a thread, because the process has reached its thread or memory limit");
    }

    Pool newPool(String name) {
        var pool = new Pool(name);
        monitor.run(() -> pools.add(pool));
        return pool;
    }

    /**
     * Drops the delayed steps, and lets each thread exit as soon as it is idle. Late tasks, such as
     * callbacks, still run.
     */
    void retire() {
        monitor.run(() -> {
            isRetired = true;
            timer.getQueue().removeIf(task -> ((Delayed) task).getDelay(TimeUnit.MILLISECONDS) > 0);
            if (!backlog.isEmpty()) {
                retryBacklogLater();
            }
            timer.setKeepAliveTime(1, TimeUnit.MILLISECONDS);
            timer.allowCoreThreadTimeOut(true);
            for (Pool pool : pools) {
                pool.executor.setKeepAliveTime(1, TimeUnit.NANOSECONDS);
                pool.executor.allowCoreThreadTimeOut(true);
            }
        });
    }

    /**
     * Waits briefly for the retired threads to exit, because a servlet container reports the remaining
     * threads as a leak. Does not wait for application code, and preserves the interrupt status.
     */
    void awaitExit() {
        Deadline limit = Deadline.in(MAX_EXIT_MILLIS);
        boolean wasInterrupted = false;
        while (!limit.hasPassed()
                && monitor.get(() -> isRetired && daemons.stream().anyMatch(Daemon::isExpectedToExit))) {
            wasInterrupted |= Thread.interrupted();
            LockSupport.parkNanos(1_000_000); // A join would miss a thread that enters application code.
        }
        if (wasInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Runs code that may block indefinitely, so that {@link #awaitExit} skips the current thread. */
    static void runApplicationCode(Runnable code) {
        boolean wasMarked = markApplicationCode(true);
        try {
            code.run();
        } finally {
            markApplicationCode(wasMarked);
        }
    }

    /** Like {@link #runApplicationCode}, and lends the client's context class loader to any thread. */
    <T> T callApplicationCode(Callable<T> code) throws Exception {
        ClassLoader previous = Thread.currentThread().getContextClassLoader();
        useClassLoader(classLoader.get());
        boolean wasMarked = markApplicationCode(true);
        try {
            return code.call();
        } finally {
            markApplicationCode(wasMarked);
            useClassLoader(previous); // The common pool ignores this, and resets its threads later.
        }
    }

    /** Returns the previous mark. */
    private static boolean markApplicationCode(boolean isMarked) {
        boolean wasMarked = false;
        if (Thread.currentThread() instanceof Daemon daemon) {
            wasMarked = daemon.runsApplicationCode;
            daemon.runsApplicationCode = isMarked;
        }
        return wasMarked;
    }

    private static void useClassLoader(ClassLoader loader) {
        try {
            Thread.currentThread().setContextClassLoader(loader);
        } catch (SecurityException e) {
            // Some threads of the JDK reject a change, and most code works with any context class loader.
        }
    }

    /**
     * Returns the context class loader of the thread that creates the client. The SDK's own class loader
     * replaces its ancestors, such as the system class loader that a thread of the common pool has in a fat
     * jar.
     */
    private static ClassLoader applicationClassLoader() {
        ClassLoader context = Thread.currentThread().getContextClassLoader();
        ClassLoader own = Threads.class.getClassLoader();
        ClassLoader ancestor = own;
        while (ancestor != null && ancestor != context) {
            ancestor = ancestor.getParent();
        }
        return ancestor == context ? own : context;
    }

    /** By default, the context class loader of a new thread would be the system class loader. */
    private Thread daemon(String name, Runnable task) {
        var thread = new Daemon(name, task);
        thread.setDaemon(true);
        thread.setContextClassLoader(classLoader.get());
        monitor.run(() -> daemons.add(thread));
        return thread;
    }

    /** A closed client accepts only the short delays, which start threads for its last callbacks. */
    private boolean isDropped(long delayMillis) {
        return isRetired && delayMillis > START_INTERVAL_MILLIS;
    }

    private void retryBacklogLater() {
        timer.schedule(() -> monitor.run(() -> {
            backlog.removeIf(BooleanSupplier::getAsBoolean);
            if (!backlog.isEmpty()) {
                retryBacklogLater();
            }
        }), RETRY_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Runs each task on an idle or a new thread, so a blocked task does not delay other tasks. */
    final class Pool implements Executor {
        private final ThreadPoolExecutor executor;

        private Pool(String name) {
            var count = new AtomicInteger();
            executor = new ThreadPoolExecutor(0, Integer.MAX_VALUE, 30, TimeUnit.SECONDS,
                    new SynchronousQueue<>(), task -> daemon(name + "-" + count.incrementAndGet(), task));
        }

        /** Keeps threads until the client is closed, for the tasks that must also run at the limit. */
        void reserve(int count) {
            try {
                if (executor.getCorePoolSize() < count) {
                    executor.setCorePoolSize(count);
                }
                for (int i = 0; i < count; i++) {
                    executor.prestartCoreThread();
                }
            } catch (OutOfMemoryError e) {
                throw exhausted();
            }
        }

        /** Runs a step on the client's only timer thread, so the step must not block. */
        Future<?> schedule(long millis, Runnable step) {
            return monitor.get(() -> isDropped(millis) ? new CompletableFuture<Void>()
                    : timer.schedule(() -> Core.runCallback(step), millis, TimeUnit.MILLISECONDS));
        }

        /** Returns false if no thread is available. */
        boolean tryExecute(Runnable task) {
            try {
                executor.execute(task);
                return true;
            } catch (OutOfMemoryError e) {
                return false;
            }
        }

        @Override
        public void execute(Runnable task) {
            if (!tryExecute(task)) {
                monitor.run(() -> {
                    if (backlog.isEmpty()) {
                        retryBacklogLater();
                    }
                    backlog.add(() -> retry(task));
                });
            }
        }

        private boolean retry(Runnable task) {
            if (!nextStart.hasPassed()) {
                return executor.getQueue().offer(task); // succeeds only if a thread is idle
            }
            boolean isStarted = tryExecute(task);
            nextStart = Deadline.in(isStarted ? 0 : START_INTERVAL_MILLIS);
            return isStarted;
        }
    }
}
