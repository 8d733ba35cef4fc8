import holdfast.ClientBuilder;
import holdfast.Compare;
import holdfast.FollowOptions;
import holdfast.HoldfastClient;
import holdfast.Instance;
import holdfast.LockOptions;
import holdfast.RegisterOptions;
import holdfast.ResolverOptions;
import holdfast.Step;
import holdfast.Transaction;
import holdfast.Validator;
import java.nio.file.Path;

/** Converts the fields of a request into arguments for the SDK. */
final class Requests {
    private Requests() {}

    static ClientBuilder clientBuilder(Message request) {
        ClientBuilder builder = HoldfastClient.builder();
        if (request.has("endpoints")) {
            builder.endpoints(request.list("endpoints", String.class).toArray(String[]::new));
        }
        if (request.has("timeout_ms")) {
            builder.timeout(request.millis("timeout_ms"));
        }
        if (request.has("discovery")) {
            builder.discovery(request.flag("discovery"));
        }
        if (request.has("certs")) {
            builder.certs(Path.of(request.text("certs")));
        }
        if (request.has("ca")) {
            builder.ca(Path.of(request.text("ca")));
        }
        if (request.has("user")) {
            builder.user(request.text("user"));
        }
        if (request.has("password_file")) {
            builder.passwordFile(Path.of(request.text("password_file")));
        }
        return builder;
    }

    static Transaction transaction(Message request) {
        var compares = request.list("compares", Message.class).stream().map(Requests::compare);
        return Transaction.when(compares.toArray(Compare[]::new))
                .then(steps(request, "then"))
                .otherwise(steps(request, "otherwise"));
    }

    private static Compare compare(Message compare) {
        return compare.has("value")
                ? Compare.valueEquals(compare.text("key"), compare.bytes("value"))
                : Compare.revisionEquals(compare.text("key"), compare.integer("revision"));
    }

    private static Step[] steps(Message request, String branch) {
        return request.list(branch, Message.class).stream().map(Requests::step).toArray(Step[]::new);
    }

    private static Step step(Message step) {
        String key = step.text("key");
        return step.has("value") ? Step.put(key, step.bytes("value")) : Step.delete(key);
    }

    static FollowOptions followOptions(Message request) {
        FollowOptions options = FollowOptions.defaults();
        return request.has("cache_file") ? options.cacheFile(Path.of(request.text("cache_file"))) : options;
    }

    static Validator<Long> validator(Message request) {
        return snapshot -> {
            long value = snapshot.getLong(request.text("validate"), 1);
            if (value < 1) {
                throw new IllegalArgumentException("must be positive");
            }
            return value;
        };
    }

    static ResolverOptions resolverOptions(Message request) {
        String[] tags = request.list("tags", String.class).toArray(String[]::new);
        ResolverOptions options = ResolverOptions.defaults().tags(tags);
        if (request.has("near")) {
            options = options.near(request.text("near"));
        }
        return request.has("cache_file") ? options.cacheFile(Path.of(request.text("cache_file"))) : options;
    }

    static LockOptions lockOptions(Message request) {
        LockOptions options = LockOptions.defaults().ttl(request.millis("ttl_ms"));
        if (request.has("wait_ms")) {
            options = options.maxWait(request.millis("wait_ms"));
        }
        if (request.flag("shared")) {
            options = options.shared();
        }
        if (request.has("permits")) {
            options = options.permits(request.number("permits").intValue());
        }
        if (request.has("also")) {
            options = options.also(request.list("also", String.class).toArray(String[]::new));
        }
        if (request.has("delay_ms")) {
            options = options.lockDelay(request.millis("delay_ms"));
        }
        if (request.has("once")) {
            options = options.once(request.text("once"));
        }
        if (request.has("keep_ms")) {
            options = options.keep(request.millis("keep_ms"));
        }
        if (request.has("at_least_ms")) {
            options = options.atLeast(request.millis("at_least_ms"));
        }
        if (request.has("at_most_ms")) {
            options = options.atMost(request.millis("at_most_ms"));
        }
        if (request.flag("outlast_outages")) {
            options = options.outlastOutages();
        }
        if (request.flag("reentrant")) {
            options = options.reentrant();
        }
        return options;
    }

    static Instance instance(Message request) {
        int port = request.number("port").intValue();
        return withProperties(Instance.of(request.text("instance"), request.text("address"), port), request);
    }

    static Instance withProperties(Instance old, Message request) {
        Instance instance = request.has("zone") ? old.withZone(request.text("zone")) : old;
        if (request.has("metadata")) {
            instance = instance.withMetadata(request.texts("metadata"));
        }
        return request.has("weight") ? instance.withWeight(request.number("weight").intValue()) : instance;
    }

    static RegisterOptions registerOptions(Message request) {
        RegisterOptions options = RegisterOptions.defaults().ttl(request.millis("ttl_ms"));
        if (request.flag("shared")) {
            options = options.shared();
        }
        if (request.flag("outlast_outages")) {
            options = options.outlastOutages();
        }
        return request.has("check_ms") ? options.ttlCheck(request.millis("check_ms")) : options;
    }
}
