package holdfast;

import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** Reads and watches the leader of an election. */
final class Elections {
    private Elections() {
    }

    static Optional<Leader> leader(Core core, String name, Deadline deadline) throws InterruptedException {
        // Holders precede waiters, so the first page suffices.
        Json request = Json.object().put("lock", name).put("page", Json.object().put("limit", 1));
        return leaderAmong(holders(new Call(core, Call.Kind.READ, "locks/show", request).run(deadline)));
    }

    static Watch<Optional<Leader>> observe(Core core, String name, Deadline deadline)
            throws InterruptedException {
        var subscription = new Subscription(core);
        var watch = new Watch<Optional<Leader>>(core, subscription);
        watchHolders(subscription, name, new Consumer<>() {
            private Optional<Leader> last;

            @Override
            public void accept(List<Json> holders) {
                Optional<Leader> leader = leaderAmong(holders);
                if (!leader.equals(last)) {
                    last = leader;
                    watch.add(leader, leader.map(current -> current.value().length()).orElse(0));
                }
            }
        });
        subscription.awaitReady(deadline);
        return watch;
    }

    static void watchHolders(Subscription subscription, String name, Consumer<List<Json>> sink) {
        Json request = Json.object().put("lock", name).put("holdersOnly", true);
        subscription.start("locks", new Feed.Listener() {
            @Override
            public Json options() {
                return request.copy();
            }

            @Override
            public void handle(String event, Json data) {
                if (event.equals("locks")) {
                    request.put("after", data.number("changedRevision"));
                    sink.accept(holders(data));
                    subscription.markReady();
                }
            }
        });
    }

    private static List<Json> holders(Json state) {
        return state.list("locks").stream().flatMap(lock -> lock.list("holders").stream()).toList();
    }

    private static Optional<Leader> leaderAmong(List<Json> holders) {
        return holders.stream().findFirst()
                .map(first -> new Leader(first.text("value"), first.number("token"), first.text("owner")));
    }
}
