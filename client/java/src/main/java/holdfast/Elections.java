package holdfast;

import java.util.List;
import java.util.Optional;

/** Reads and watches the leader of an election. */
final class Elections {
    @FunctionalInterface
    interface Sink {
        void accept(List<Json> holders) throws InterruptedException;
    }

    private Elections() {
    }

    static Optional<Leader> leader(Core core, String name, Deadline deadline) throws InterruptedException {
        // Holders precede waiters, so the first page suffices.
        Json request = Json.object().put("lock", name).put("page", Json.object().put("limit", 1));
        return leaderAmong(holders(new Call(core, Call.Kind.READ, "locks/show", request).run(deadline)));
    }

    static Watch<Optional<Leader>> observe(Core core, String name) throws InterruptedException {
        var subscription = new Subscription(core);
        var watch = new Watch<Optional<Leader>>(core, subscription);
        subscription.open(() -> watchHolders(subscription, name, new Sink() {
            private Optional<Leader> last;

            @Override
            public void accept(List<Json> holders) throws InterruptedException {
                Optional<Leader> leader = leaderAmong(holders);
                if (!leader.equals(last)) {
                    last = leader;
                    watch.add(leader);
                }
            }
        }));
        return watch;
    }

    static void watchHolders(Subscription subscription, String name, Sink sink) throws InterruptedException {
        Json request = Json.object().put("lock", name).put("holdersOnly", true);
        subscription.stream().watch("locks", () -> request, (event, data) -> {
            if (event.equals("locks")) {
                request.put("after", data.number("changedRevision"));
                sink.accept(holders(data));
                subscription.markReady();
            }
            return false;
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
