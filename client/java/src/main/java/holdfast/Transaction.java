package holdfast;

import java.util.List;
import java.util.stream.Stream;

/**
 * An immutable description of an atomic, conditional change.
 *
 * <pre>{@code
 * Transaction.when(Compare.absent("app/owner")).then(Step.put("app/owner", "web-1"))
 * }</pre>
 */
public final class Transaction {
    /**
     * The outcome of a transaction.
     *
     * @param succeeded whether all conditions were true
     * @param revision the revision of the cluster after the transaction
     * @param entries the keys that the {@link Step#get} steps have found
     */
    public record Result(boolean succeeded, long revision, List<Entry> entries) {
        static Result from(Json outcome, long revision) {
            return new Result(outcome.flag("succeeded"), revision, outcome.list("steps").stream()
                    .flatMap(step -> step.get("range").list("entries").stream()).map(Entry::from).toList());
        }
    }

    private final Json json;

    private Transaction(Json json) {
        this.json = json;
    }

    /** Starts a transaction with conditions. */
    public static Transaction when(Compare... conditions) {
        List<Json> compares = Stream.of(conditions).map(Compare::json).toList();
        return new Transaction(Json.object().put("compares", compares));
    }

    /** Returns a transaction without conditions. */
    public static Transaction of(Step... steps) {
        return when().then(steps);
    }

    /** Returns a copy with additional steps that run if all conditions are true. */
    public Transaction then(Step... steps) {
        return append("then", steps);
    }

    /** Returns a copy with additional steps that run if a condition is false. */
    public Transaction otherwise(Step... steps) {
        return append("otherwise", steps);
    }

    private Transaction append(String branch, Step... steps) {
        return new Transaction(json.copy().put(branch,
                Stream.concat(json.list(branch).stream(), Stream.of(steps).map(Step::json)).toList()));
    }

    Json json() {
        return json;
    }
}
