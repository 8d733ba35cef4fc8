package holdfast;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/**
 * The daemon threads of a client. At the thread limit of a process, starting a thread throws an
 * OutOfMemoryError. The task then waits in a backlog, which a supervisor retries until a thread is available.
 */
final class Threads {
    private static final long RETRY_MILLIS = 10;
    /** The JVM prints a warning for each thread that it cannot start. */
    private static final long START_INTERVAL_MILLIS = 250;

    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    private final List<Pool> pools = new ArrayList<>();
    private final List<BooleanSupplier> backlog = new ArrayList<>();
    private Deadline nextStart = Deadline.in(0);
    private boolean isSupervised = true;
    private boolean isRetired;

    Threads() {
        daemon("holdfast-supervisor", this::supervise).start();
    }

    static RejectedException exhausted() {
        return new RejectedException("unavailable",
                "cannot start a thread, because the process has reached its thread or memory limit");
    }

    Pool newPool(String name) {
        var pool = new Pool(name);
        monitor.update(() -> pools.add(pool));
        return pool;
    }

    /** Lets each thread exit as soon as it is idle. Late tasks, such as callbacks, still run. */
    void retire() {
        monitor.update(() -> {
            isRetired = true;
            for (Pool pool : pools) {
                pool.executor.setKeepAliveTime(1, TimeUnit.NANOSECONDS);
                pool.executor.allowCoreThreadTimeOut(true);
            }
        });
    }

    private static Thread daemon(String name, Runnable task) {
        var thread = new Thread(null, task, name, 0, false);
        thread.setDaemon(true);
        return thread;
    }

    private void supervise() {
        monitor.enter();
        try (monitor) {
            while (!isRetired || !backlog.isEmpty()) {
                try {
                    monitor.await(backlog.isEmpty() ? Deadline.never() : Deadline.in(RETRY_MILLIS));
                } catch (InterruptedException e) {
                    // Only closing the client ends the supervisor.
                }
                backlog.removeIf(BooleanSupplier::getAsBoolean);
            }
            isSupervised = false;
        }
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
                monitor.update(() -> {
                    if (!isSupervised) {
                        throw exhausted();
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
