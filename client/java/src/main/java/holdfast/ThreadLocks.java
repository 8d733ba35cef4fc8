package holdfast;

import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.stream.Stream;

/** The open locks that each thread has acquired with the blocking calls of one client. */
final class ThreadLocks {
    private final ThreadLocal<Deque<Lock>> locks = ThreadLocal.withInitial(ConcurrentLinkedDeque::new);

    /** Attributes a lock to the current thread. Any thread can undo that with the returned action. */
    Runnable add(Lock lock) {
        Deque<Lock> own = locks.get();
        own.push(lock);
        return () -> own.remove(lock);
    }

    /** Returns the locks of the current thread, starting with the newest. */
    Stream<Lock> current() {
        return locks.get().stream();
    }
}
