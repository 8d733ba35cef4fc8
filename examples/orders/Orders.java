import holdfast.HoldfastClient;
import holdfast.Instance;
import holdfast.LockOptions;
import holdfast.Step;
import holdfast.Transaction;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;

/** Every copy serves requests, and the elected copy ships orders. */
public final class Orders {
    public static void main(String[] args) throws Exception {
        if (args.length != 2 || !args[1].matches("\\d{1,5}")) {
            throw new IllegalArgumentException("usage: Orders ID PORT");
        }
        String id = args[0];
        var server = new ServerSocket(Integer.parseInt(args[1]), 0, InetAddress.getByName("127.0.0.1"));
        var client = HoldfastClient.connect();
        var pause = client.follow("orders/", settings -> {
            Duration value = settings.getDuration("orders/pause", Duration.ofMillis(100));
            if (value.isZero()) {
                throw new IllegalArgumentException("orders/pause must be positive");
            }
            return value;
        });
        var registration = client.register("orders", Instance.of(id, "127.0.0.1", server.getLocalPort()));
        var options = LockOptions.defaults().ttl(Duration.ofSeconds(2));
        var leading = client.async().lead("shipping", id, options, leadership -> {
            while (true) { // An interruption ends the loop.
                leadership.transact(Transaction.of(Step.put("shipped", Long.toString(leadership.token()))));
                System.out.print(id + " ships an order with token " + leadership.token() + "\n");
                Thread.sleep(pause.value().toMillis());
            }
        });
        leading.whenComplete((none, error) -> System.err.println(id + " has stopped leading: " + error));
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            leading.cancel(true);
            registration.drainAsync(Duration.ofSeconds(3)).join();
            client.close();
        }));
        System.out.print(id + " is ready\n");
        while (true) {
            try (var connection = server.accept()) {
                new PrintStream(connection.getOutputStream()).print(id + "\n"); // ignores a reset connection
            }
        }
    }
}
