import holdfast.HoldfastClient;
import holdfast.LockOptions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;

/** The operations that run many lock requests. */
final class Loads {
    private Loads() {}

    static Message contend(HoldfastClient client, Message request) {
        LockOptions options = Requests.lockOptions(request);
        var holders = new AtomicIntegerArray((int) request.integer("locks"));
        var overlaps = new AtomicLong();
        List<CompletableFuture<Throwable>> tasks = new ArrayList<>();
        for (int i = 0; i < request.integer("tasks"); i++) {
            int index = i % holders.length();
            tasks.add(client.async().lock("contend/" + index, options).thenCompose(lock -> {
                if (holders.incrementAndGet(index) > 1) {
                    overlaps.incrementAndGet();
                }
                Thread.yield();
                holders.decrementAndGet(index);
                return lock.closeAsync();
            }).handle((none, error) -> error));
        }
        List<Throwable> errors = tasks.stream().map(task -> task.join()).filter(Objects::nonNull).toList();
        return Message.of("succeeded", tasks.size() - errors.size()).with("overlaps", overlaps.get())
                .with("error", errors.isEmpty() ? "" : errors.get(0).getMessage());
    }

    static Message cycles(HoldfastClient client, Message request) throws Exception {
        int workers = (int) request.integer("workers");
        var next = new AtomicLong();
        Callable<Void> worker = () -> {
            for (long i = next.getAndIncrement(); i < request.integer("count"); i = next.getAndIncrement()) {
                client.lock(request.text("prefix") + i).close();
            }
            return null;
        };
        ExecutorService threads = Executors.newCachedThreadPool();
        long start = System.nanoTime();
        try {
            for (var result : threads.invokeAll(Collections.nCopies(workers, worker))) {
                result.get();
            }
        } finally {
            threads.shutdown();
        }
        return Message.of("seconds", (System.nanoTime() - start) / 1e9);
    }
}
