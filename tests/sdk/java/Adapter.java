import holdfast.ClientClosedException;
import holdfast.LockLostException;
import holdfast.RejectedException;
import holdfast.UnknownOutcomeException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;

/** The conformance adapter of the Java SDK. ../README.md specifies the protocol. */
public final class Adapter {
    /** The protocol reports an empty result of {@code tryLock} as an error. */
    static final class LockHeld extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    private Adapter() {}

    /** Serves each request in its own thread or in that of its outer lock. {@code cancel} interrupts it. */
    public static void main(String[] arguments) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var operations = new Operations();
        Map<Long, RequestThread> threads = new HashMap<>();
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            Message request = Message.parse(line);
            long id = request.integer("id");
            if (request.text("op").equals("cancel")) {
                long handle = request.integer("handle");
                operations.markCancelled(handle);
                threads.get(handle).cancel(handle);
                Message.of("id", id).with("ok", new Message()).print();
            } else if (request.text("op").equals("forget")) {
                threads.keySet().removeIf(one -> one > request.integer("after"));
                operations.forget(request.integer("after"));
                Message.of("id", id).with("ok", new Message()).print();
            } else {
                RequestThread thread = request.has("inside") ? threads.get(request.integer("inside"))
                        : RequestThread.start(id, () -> operations.isLock(id));
                threads.put(id, thread);
                thread.submit(id, () -> serve(operations, request).with("id", id).print());
                if (request.text("op").equals("release")) {
                    threads.get(request.integer("handle")).release(request.integer("handle"));
                }
            }
        }
        // Returning with an open client shows that the SDK's threads do not keep a program alive.
    }

    static Message serve(Operations operations, Message request) {
        try {
            return Message.of("ok", operations.run(request));
        } catch (Exception e) {
            return Message.of("error", error(e));
        }
    }

    static Thread startDaemon(Runnable task) {
        var thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    static Message error(Exception e) {
        Message error = Message.of("message", e.toString());
        if (e instanceof RejectedException rejected) {
            return error.with("kind", "rejected").with("code", rejected.code())
                    .with("reason", rejected.reason());
        } else if (e instanceof LockHeld) {
            return error.with("kind", "rejected").with("code", "lock_held");
        } else if (e instanceof IllegalArgumentException) {
            return error.with("kind", "rejected").with("code", "invalid_argument");
        } else if (e instanceof UnknownOutcomeException) {
            return error.with("kind", "unknown");
        } else if (e instanceof LockLostException) {
            return error.with("kind", "lost");
        } else if (e instanceof InterruptedException || e instanceof ClientClosedException) {
            return error.with("kind", "cancelled");
        }
        e.printStackTrace();
        return error.with("kind", "other");
    }
}
