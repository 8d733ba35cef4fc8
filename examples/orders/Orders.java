import holdfast.HoldfastClient;
import holdfast.HoldfastException;
import holdfast.Instance;
import holdfast.Lock;
import holdfast.LockOptions;
import holdfast.Settings;
import holdfast.Snapshot;
import holdfast.Step;
import holdfast.Transaction;
import java.time.Duration;

/** Registers an instance, follows its settings, and takes turns with the other copies at shipping orders. */
public final class Orders {
    public static void main(String[] args) throws InterruptedException {
        if (args.length != 2 || !args[1].matches("\\d{1,5}")) {
            System.err.println("usage: Orders ID PORT");
            System.exit(2);
        }
        String id = args[0];
        try (var client = HoldfastClient.connect()) {
            client.register("orders", Instance.of(id, "127.0.0.1", Integer.parseInt(args[1])));
            Settings settings = client.follow("orders/");
            System.out.print(id + " is ready\n");
            while (true) {
                boolean acquired = false;
                try (var lock = client.lock("shipping", LockOptions.defaults().ttl(Duration.ofSeconds(2)))) {
                    acquired = true;
                    ship(id, lock, settings.snapshot());
                } catch (HoldfastException e) {
                    System.err.println(id + ": " + e.getMessage());
                    Thread.sleep(acquired ? 0 : 1000);
                }
            }
        }
    }

    private static void ship(String id, Lock lock, Snapshot settings) throws InterruptedException {
        int batch = settings.getInt("orders/batch", 3);
        Duration pause = settings.getDuration("orders/pause", Duration.ofMillis(100));
        for (int order = 1; order <= batch; order++) {
            // printf would write the line in pieces, which could mix with the lines of other copies.
            String line = "%s ships order %s of %s with token %s\n".formatted(id, order, batch, lock.token());
            if (!lock.isSafe()) {
                return; // Closing the lock throws LockLostException.
            }
            System.out.print(line);
            Thread.sleep(pause.toMillis());
        }
        lock.transact(Transaction.of(Step.put("shipped", Long.toString(lock.token()))));
    }
}
