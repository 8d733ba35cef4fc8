package holdfast;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** A mutex with a condition. Follow {@link #enter} with {@code try (monitor)}. */
final class Monitor implements AutoCloseable {
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();

    void enter() {
        lock.lock();
    }

    @Override
    public void close() {
        lock.unlock();
    }

    <T> T get(Supplier<T> section) {
        enter();
        try {
            return section.get();
        } finally {
            close();
        }
    }

    void run(Runnable section) {
        enter();
        try {
            section.run();
        } finally {
            close();
        }
    }

    /** Runs a critical section, and wakes all waiting threads. */
    void update(Runnable section) {
        enter();
        try {
            section.run();
            signalAll();
        } finally {
            close();
        }
    }

    void signal() {
        changed.signal();
    }

    void signalAll() {
        changed.signalAll();
    }

    boolean hasWaiters() {
        return lock.hasWaiters(changed);
    }

    void await() throws InterruptedException {
        changed.await();
    }

    /** Enters the monitor, and waits until the condition holds or the deadline has passed. */
    void awaitUntil(Deadline deadline, BooleanSupplier condition) throws InterruptedException {
        enter();
        try {
            while (!condition.getAsBoolean() && !deadline.hasPassed()) {
                await(deadline);
            }
        } finally {
            close();
        }
    }

    /** Returns false if the deadline had already passed. */
    boolean await(Deadline deadline) throws InterruptedException {
        long millis = deadline.remainingMillis();
        if (millis > 0) {
            changed.await(millis, TimeUnit.MILLISECONDS);
        }
        return millis > 0;
    }
}
