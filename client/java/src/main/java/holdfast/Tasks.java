package holdfast;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** Pools of daemon threads. A blocked task never delays another task, except in {@link #enqueue}. */
final class Tasks implements Executor {
    /** Blocking code that ends soon after an interruption. */
    @FunctionalInterface
    interface Job<T> {
        T run() throws InterruptedException;
    }

    /** A job without a result. */
    @FunctionalInterface
    interface Action extends Job<Void> {
        void perform() throws InterruptedException;

        @Override
        default Void run() throws InterruptedException {
            perform();
            return null;
        }
    }

    private static final int MAX_QUEUED_THREADS = 128;

    private final ThreadPoolExecutor pool;
    private final ThreadPoolExecutor queued;

    Tasks(String name) {
        var count = new AtomicInteger();
        ThreadFactory threads = task -> {
            var thread = new Thread(null, task, name + "-" + count.incrementAndGet(), 0, false);
            thread.setDaemon(true);
            return thread;
        };
        pool = new ThreadPoolExecutor(0, Integer.MAX_VALUE, 30, TimeUnit.SECONDS, new SynchronousQueue<>(),
                threads);
        queued = new ThreadPoolExecutor(MAX_QUEUED_THREADS, MAX_QUEUED_THREADS, 30, TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(), threads);
        queued.allowCoreThreadTimeOut(true);
    }

    @Override
    public void execute(Runnable task) {
        pool.execute(task);
    }

    /** Lets each thread exit as soon as it is idle. Late tasks, such as callbacks, still run. */
    void retire() {
        pool.setKeepAliveTime(1, TimeUnit.NANOSECONDS);
        queued.setKeepAliveTime(1, TimeUnit.NANOSECONDS);
    }

    CompletableFuture<Void> start(Action action) {
        return submit(action);
    }

    <T> CompletableFuture<T> submit(Job<T> job) {
        return submit(job, unused -> { });
    }

    /**
     * Runs a job. Completing the future in any other way, such as by cancellation or a timeout, interrupts
     * the job. The job always starts, so its cleanup always runs.
     *
     * @param discard receives a result that the future did not accept
     */
    <T> CompletableFuture<T> submit(Job<T> job, Consumer<? super T> discard) {
        var result = new CompletableFuture<T>();
        submit(result, job, discard, () -> { });
        return result;
    }

    /**
     * Like {@link #submit(Job, Consumer)}, but completes the given future.
     *
     * @param onEnd runs after the value was accepted or discarded, or before a failure is reported
     */
    <T> void submit(CompletableFuture<T> result, Job<T> job, Consumer<? super T> discard, Runnable onEnd) {
        var worker = new Worker();
        result.whenComplete((value, error) -> worker.interrupt());
        pool.execute(() -> {
            try {
                T value = worker.run(job);
                if (!result.complete(value)) {
                    discard.accept(value);
                }
                onEnd.run();
            } catch (InterruptedException | RuntimeException | Error e) {
                onEnd.run();
                result.completeExceptionally(e);
            }
        });
    }

    /**
     * Like {@link #submit(Job)}, but limits the number of running jobs, so that a burst of calls cannot use
     * up the threads and descriptors that renewals need. The future's dependents run outside the limit.
     */
    <T> CompletableFuture<T> enqueue(Job<T> job) {
        var result = new CompletableFuture<T>();
        var worker = new Worker();
        result.whenComplete((value, error) -> worker.interrupt());
        queued.execute(() -> {
            try {
                T value = worker.run(job);
                pool.execute(() -> result.complete(value));
            } catch (InterruptedException | RuntimeException | Error e) {
                pool.execute(() -> result.completeExceptionally(e));
            }
        });
        return result;
    }

    /** Waits for a task, and cancels it on interruption. If the task has won that race, keeps its result. */
    static <T> T await(CompletableFuture<T> task) throws InterruptedException {
        try {
            task.get();
        } catch (InterruptedException e) {
            if (task.cancel(true)) {
                throw e;
            }
            Thread.currentThread().interrupt();
        } catch (ExecutionException e) {
            e.getCause().fillInStackTrace(); // The caller's stack is more useful than the pool thread's.
        }
        return join(task);
    }

    /** Waits for a task regardless of interruptions, and preserves the thread's interrupt status. */
    static <T> T join(CompletableFuture<T> task) {
        try {
            return task.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    /** Returns whether a task has completed by the deadline. Never cancels the task. */
    static boolean completes(CompletableFuture<?> task, Deadline deadline) throws InterruptedException {
        try {
            task.get(deadline.remainingMillis(), TimeUnit.MILLISECONDS);
            return true;
        } catch (ExecutionException | CancellationException | TimeoutException e) {
            return task.isDone();
        }
    }

    /** Confines an interruption to one job, so it reaches neither the future's dependents nor a later job. */
    private static final class Worker {
        private Thread thread;
        private boolean isInterrupted;

        <T> T run(Job<T> job) throws InterruptedException {
            runOn(Thread.currentThread());
            try {
                return job.run();
            } finally {
                runOn(null);
                Thread.interrupted();
            }
        }

        private synchronized void runOn(Thread current) {
            thread = current;
            if (isInterrupted) {
                interrupt();
            }
        }

        synchronized void interrupt() {
            isInterrupted = true;
            if (thread != null) {
                thread.interrupt();
            }
        }
    }
}
