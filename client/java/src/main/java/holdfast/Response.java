package holdfast;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodySubscriber;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A response that one thread reads as it arrives. Every read has a time limit and honors interruption, which
 * the body handlers of java.net.http do not offer.
 */
final class Response implements BodySubscriber<Void>, AutoCloseable {
    private static final int MAX_MESSAGE_BYTES = 64 << 20;

    /** A part of the body, or its end. Parts are requested singly, so a slow reader slows the member. */
    private record Part(List<ByteBuffer> buffers, boolean isLast, Throwable error) {
    }

    private final BlockingQueue<Part> parts = new LinkedBlockingQueue<>();
    private final CompletableFuture<Integer> status = new CompletableFuture<>();
    private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
    private final CompletableFuture<Void> aborted = new CompletableFuture<>();
    private volatile boolean isComplete;

    // Owned by the reading thread.
    private final Deque<ByteBuffer> unread = new ArrayDeque<>();
    private boolean isAtEnd;

    Response start(HttpResponse.ResponseInfo head) {
        status.complete(head.statusCode());
        return this;
    }

    /** Runs the action if the response is closed before its end. */
    void onAbort(Runnable action) {
        aborted.thenRun(action);
    }

    @Override
    public CompletionStage<Void> getBody() {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public void onSubscribe(Flow.Subscription source) {
        subscription.complete(source);
        onAbort(source::cancel);
        source.request(1);
    }

    @Override
    public void onNext(List<ByteBuffer> buffers) {
        parts.add(new Part(buffers, false, null));
    }

    @Override
    public void onError(Throwable error) {
        status.completeExceptionally(error);
        parts.add(new Part(List.of(), true, error));
    }

    @Override
    public void onComplete() {
        isComplete = true;
        parts.add(new Part(List.of(), true, null));
    }

    int status(Deadline deadline) throws IOException, InterruptedException {
        try {
            return status.get(deadline.remainingMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
        } catch (TimeoutException e) {
            throw new IOException("no response in time", e);
        }
    }

    byte[] readAll(Deadline deadline) throws IOException, InterruptedException {
        var body = new ByteArrayOutputStream();
        while (fill(deadline)) {
            take(unread.element().remaining(), body);
        }
        return body.toByteArray();
    }

    /** Returns the next line without its terminator. Fails if no byte arrives for the given time. */
    byte[] readLine(long silenceMillis, Deadline deadline) throws IOException, InterruptedException {
        var line = new ByteArrayOutputStream();
        while (fill(deadline.atMost(silenceMillis))) {
            ByteBuffer buffer = unread.element();
            int length = 0;
            while (length < buffer.remaining() && buffer.get(buffer.position() + length) != '\n') {
                length++;
            }
            take(length, line);
            if (buffer.hasRemaining()) {
                buffer.get();
                return line.toByteArray();
            }
        }
        throw new IOException("the stream ended early");
    }

    private void take(int length, ByteArrayOutputStream target) throws IOException {
        if (target.size() + length > MAX_MESSAGE_BYTES) {
            throw new IOException("a message is larger than 64 MiB");
        }
        byte[] bytes = new byte[length];
        unread.element().get(bytes);
        target.writeBytes(bytes);
    }

    /** Makes the first unread buffer non-empty, or returns false at the end of the body. */
    private boolean fill(Deadline deadline) throws IOException, InterruptedException {
        while (true) {
            unread.removeIf(buffer -> !buffer.hasRemaining());
            if (!unread.isEmpty() || isAtEnd) {
                return !unread.isEmpty();
            }
            Part part = parts.poll(deadline.remainingMillis(), TimeUnit.MILLISECONDS);
            if (part == null) {
                throw new IOException("the member is silent");
            } else if (part.error() != null) {
                throw new IOException(part.error());
            }
            unread.addAll(part.buffers());
            isAtEnd = part.isLast();
            if (!isAtEnd) {
                subscription.join().request(1);
            }
        }
    }

    /** Closes the connection unless the response is complete, in which case the pool reuses it. */
    @Override
    public void close() {
        if (!isComplete) {
            aborted.complete(null);
        }
    }
}
