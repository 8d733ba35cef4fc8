import holdfast.HoldfastClient;
import holdfast.Lock;
import holdfast.RunResult;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;

/** Runs the work of {@code lead} and {@code run_once} until a {@code finish} request arrives. */
final class Jobs {
    private static final class Failed extends Exception {
        private static final long serialVersionUID = 1;
    }

    private final Map<Long, BlockingQueue<Message>> finishes = new ConcurrentHashMap<>();
    private final Map<Long, AutoCloseable> handles;

    Jobs(Map<Long, AutoCloseable> handles) {
        this.handles = handles;
    }

    Message lead(HoldfastClient client, Message request) throws InterruptedException {
        try {
            client.lead(request.text("name"), request.text("value"), Requests.lockOptions(request),
                    leadership -> work(request.integer("id"), leadership));
            return new Message();
        } catch (Failed e) {
            return Message.of("failed", true);
        }
    }

    Message runOnce(HoldfastClient client, Message request) throws InterruptedException {
        try {
            RunResult result = client.runOnceWithResult(request.text("name"), request.text("run"),
                    Requests.lockOptions(request), lock -> work(request.integer("id"), lock));
            Message outcome = Message.of("outcome", result.outcome().name().toLowerCase(Locale.ROOT));
            return result.lostLock() ? outcome.with("lost", true) : outcome;
        } catch (Failed e) {
            return Message.of("failed", true);
        }
    }

    void finish(Message request) {
        finishes.get(request.integer("handle")).add(request);
    }

    private void work(long handle, Lock lock) throws Failed {
        finishes.put(handle, new LinkedBlockingQueue<>());
        Operations.emit(handle, "started", Message.of("token", lock.token()));
        while (true) {
            try {
                Message finish = finishes.get(handle).take();
                if (finish.has("release")) {
                    ((Lock) handles.get(finish.integer("release"))).close();
                }
                if (finish.flag("fail")) {
                    throw new Failed();
                }
                return;
            } catch (InterruptedException e) {
                Operations.emit(handle, "interrupted", new Message());
            }
        }
    }
}
