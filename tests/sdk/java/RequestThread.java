import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.BooleanSupplier;

/** The thread of a request. After acquiring a lock, the thread also serves the requests inside that lock. */
final class RequestThread {
    private enum State { RUNNING, CANCELLED }

    private final BlockingQueue<Runnable> requests = new LinkedBlockingQueue<>();
    private final Map<Long, State> states = new ConcurrentHashMap<>();
    private final long firstRequest;
    private Thread thread;
    private boolean isReleased;

    private RequestThread(long firstRequest) {
        this.firstRequest = firstRequest;
    }

    static RequestThread start(long firstRequest, BooleanSupplier hasLock) {
        var started = new RequestThread(firstRequest);
        started.thread = Adapter.startDaemon(() -> started.serve(hasLock));
        return started;
    }

    void submit(long id, Runnable request) {
        requests.add(() -> {
            if (states.putIfAbsent(id, State.RUNNING) == State.CANCELLED) {
                thread.interrupt();
            }
            request.run();
            states.remove(id);
            Thread.interrupted();
        });
    }

    /** Interrupts only the given request, even if it has not started yet. */
    void cancel(long id) {
        states.compute(id, (unused, state) -> {
            if (state == State.RUNNING) {
                thread.interrupt();
            }
            return State.CANCELLED;
        });
    }

    /** Ends the thread after its pending requests, if the handle is its outermost lock. */
    void release(long handle) {
        requests.add(() -> isReleased = handle == firstRequest);
    }

    private void serve(BooleanSupplier hasLock) {
        try {
            do {
                requests.take().run();
            } while (!isReleased && hasLock.getAsBoolean());
        } catch (InterruptedException e) {
            throw new IllegalStateException("the thread was interrupted between requests", e);
        }
    }
}
