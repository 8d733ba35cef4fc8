import holdfast.Change;
import holdfast.ClientClosedException;
import holdfast.Entry;
import holdfast.Health;
import holdfast.HoldfastClient;
import holdfast.HoldfastException;
import holdfast.Instance;
import holdfast.Leader;
import holdfast.Leadership;
import holdfast.Listing;
import holdfast.Lock;
import holdfast.LockOptions;
import holdfast.Registration;
import holdfast.Resolver;
import holdfast.Revision;
import holdfast.Settings;
import holdfast.Snapshot;
import holdfast.Transaction;
import holdfast.ValidatedSettings;
import holdfast.Watch;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/** Translates each {@code op} of the adapter protocol into calls of the SDK. */
final class Operations {
    private final Map<Long, AutoCloseable> handles = new ConcurrentHashMap<>();
    private final Set<Long> cancelled = ConcurrentHashMap.newKeySet();
    private final Jobs jobs = new Jobs(handles);
    private volatile HoldfastClient client;

    Message run(Message request) throws Exception {
        return switch (request.text("op")) {
            case "get" -> Message.of("entry",
                    client.get(request.text("key")).map(Operations::entry).orElse(null));
            case "list" -> listing(client.listWithRevision(request.text("prefix")));
            case "put" -> Message.of("revision", put(request));
            case "transact" -> Message.of("succeeded", transact(request).succeeded());
            case "snapshot" -> snapshot(handle(request, Settings.class));
            case "setting" -> Message.of("value", setting(request));
            case "lock" -> lock(request);
            case "campaign" -> campaign(request);
            case "lead" -> jobs.lead(client, request);
            case "run_once" -> jobs.runOnce(client, request);
            case "contend" -> Loads.contend(client, request);
            case "cycles" -> Loads.cycles(client, request);
            case "is_safe" -> Message.of("safe", handle(request, Lock.class).isSafe());
            case "leader" -> leader(client.leader(request.text("name")));
            case "is_stale" -> staleness(handle(request, Resolver.class));
            case "pick" -> pick(request).map(Operations::instance).orElse(Message.of("instance", null));
            case "call" -> handle(request, Caller.class).call(request);
            default -> {
                runWithoutResult(request);
                yield new Message();
            }
        };
    }

    private void runWithoutResult(Message request) throws Exception {
        long id = request.integer("id");
        switch (request.text("op")) {
            case "connect" -> client = Requests.clientBuilder(request)
                    .onAvailabilityChange(isUp -> emit(id, "availability", Message.of("available", isUp)))
                    .build();
            case "close" -> client.close();
            case "release" -> release(request);
            case "delete" -> client.delete(request.text("key"));
            case "watch" -> forward(id, watch(request), "revision", Operations::revision);
            case "follow" -> follow(id, request);
            case "finish" -> jobs.finish(request);
            case "proclaim" -> handle(request, Leadership.class).proclaim(request.text("value"));
            case "observe" -> forward(id, client.observe(request.text("name")), "leader", Operations::leader);
            case "register" -> handles.put(id, client.register(
                    request.text("service"), Requests.instance(request), Requests.registerOptions(request)));
            case "set_health" -> handle(request, Registration.class)
                    .setHealth(Health.valueOf(request.text("health").toUpperCase(Locale.ROOT)));
            case "update" -> handle(request, Registration.class)
                    .update(instance -> Requests.withProperties(instance, request));
            case "caller" -> handles.put(id, new Caller(client, request));
            case "drain" -> handle(request, Registration.class).drain(request.millis("wait_ms"));
            case "resolver" -> resolver(id, request);
            default -> throw new UnsupportedOperationException(request.text("op"));
        }
    }

    boolean isLock(long handle) {
        return handles.get(handle) instanceof Lock;
    }

    void forget(long after) {
        handles.keySet().removeIf(handle -> handle > after);
        cancelled.removeIf(handle -> handle > after);
    }

    void markCancelled(long handle) {
        cancelled.add(handle);
    }

    private void release(Message request) throws Exception {
        long handle = request.integer("handle");
        if (request.has("failure")) {
            if (handles.get(handle) instanceof Lock lock) {
                lock.markFailed(request.text("failure"));
            } else {
                handle(request, Registration.class).markFailed(request.text("failure"));
            }
        }
        if (cancelled.contains(handle)) {
            Thread.currentThread().interrupt(); // An interrupted program leaves its block in this state.
        }
        handles.get(handle).close();
    }

    private <T> T handle(Message request, Class<T> type) {
        return type.cast(handles.get(request.integer("handle")));
    }

    static void emit(long handle, String event, Message fields) {
        fields.with("handle", handle).with("event", event).print();
    }

    // Keys

    private long put(Message request) throws InterruptedException {
        String key = request.text("key");
        if (request.has("ttl_ms")) {
            Duration ttl = request.millis("ttl_ms");
            return request.has("expected")
                    ? client.compareAndSwap(key, request.bytes("value"), request.integer("expected"), ttl)
                    : client.put(key, request.bytes("value"), ttl);
        }
        return request.has("expected")
                ? client.compareAndSwap(key, request.bytes("value"), request.integer("expected"))
                : client.put(key, request.bytes("value"));
    }

    private Transaction.Result transact(Message request) throws InterruptedException {
        Transaction transaction = Requests.transaction(request);
        return request.has("handle")
                ? handle(request, Lock.class).transact(transaction)
                : client.transact(transaction);
    }

    private Watch<Revision> watch(Message request) throws InterruptedException {
        String prefix = request.text("prefix");
        return request.has("from") ? client.watch(prefix, request.integer("from")) : client.watch(prefix);
    }

    private <T> void forward(long handle, Watch<T> watch, String event, Function<T, Message> convert) {
        handles.put(handle, watch);
        Adapter.startDaemon(() -> {
            try {
                while (true) {
                    emit(handle, event, convert.apply(watch.take()));
                }
            } catch (ClientClosedException e) {
                // Closing a watch is not a failure.
            } catch (HoldfastException | InterruptedException e) {
                emit(handle, "ended", Message.of("error", Adapter.error(e)));
            }
        });
    }

    private void follow(long handle, Message request) throws InterruptedException {
        var options = Requests.followOptions(request);
        List<String> layers = request.list("layers", String.class);
        Settings settings;
        if (request.has("validate")) {
            settings = request.has("layers")
                    ? client.followLayers(layers, options, Requests.validator(request))
                    : client.follow(request.text("prefix"), options, Requests.validator(request));
        } else {
            settings = request.has("layers") ? client.followLayers(layers, options)
                    : client.follow(request.text("prefix"), options);
        }
        handles.put(handle, settings);
        settings.onChange(snapshot -> {
            emit(handle, "changed", snapshot(snapshot));
            try {
                Thread.sleep(request.has("block_ms") ? request.integer("block_ms") : 0);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            if (request.flag("fail")) {
                throw new IllegalStateException("the listener is broken");
            }
        });
    }

    private Object setting(Message request) {
        Settings settings = handle(request, Settings.class);
        String key = request.text("key");
        return switch (request.text("type")) {
            case "string" -> settings.getString(key, request.text("default"));
            case "int" -> settings.getLong(key, request.integer("default"));
            case "float" -> settings.getDouble(key, request.number("default").doubleValue());
            case "bool" -> settings.getBoolean(key, request.flag("default"));
            case "duration" -> settings.getDuration(key, request.millis("default")).toMillis();
            default -> throw new UnsupportedOperationException(request.text("type"));
        };
    }

    // Locks and elections

    private Message lock(Message request) throws InterruptedException {
        String name = request.text("name");
        LockOptions options = Requests.lockOptions(request);
        Lock lock = request.flag("try")
                ? client.tryLock(name, options).orElseThrow(Adapter.LockHeld::new)
                : client.lock(name, options);
        return hold(request.integer("id"), lock);
    }

    private Message campaign(Message request) throws InterruptedException {
        long handle = request.integer("id");
        Leadership leadership =
                client.campaign(request.text("name"), request.text("value"), Requests.lockOptions(request));
        leadership.onAskedToResign(() -> emit(handle, "asked_to_resign", new Message()));
        return hold(handle, leadership);
    }

    private Message hold(long handle, Lock lock) {
        handles.put(handle, lock);
        lock.onLost(() -> emit(handle, "interrupted", new Message()));
        return Message.of("token", lock.token());
    }

    // Services

    private void resolver(long handle, Message request) throws InterruptedException {
        Resolver resolver = client.resolver(request.text("service"), Requests.resolverOptions(request));
        handles.put(handle, resolver);
        if (request.flag("listen")) {
            resolver.onChange(instances -> emit(handle, "instances",
                    Message.of("ids", instances.stream().map(Instance::id).sorted().toList())));
        }
    }

    private Optional<Instance> pick(Message request) {
        Resolver resolver = handle(request, Resolver.class);
        Optional<Instance> picked = resolver.pick();
        if (request.has("failing")) {
            picked.filter(instance -> request.list("failing", String.class).contains(instance.id()))
                    .ifPresent(resolver::reportFailure);
        }
        return picked;
    }

    // Results

    private static Message entry(Entry entry) {
        return Message.of("key", entry.key()).with("value", entry.value()).with("revision", entry.revision());
    }

    private static Message listing(Listing listing) {
        return Message.of("revision", listing.revision())
                .with("entries", listing.entries().stream().map(Operations::entry).toList());
    }

    private static Message revision(Revision revision) {
        return Message.of("revision", revision.number())
                .with("changes", revision.changes().stream().map(Operations::change).toList());
    }

    private static Message change(Change change) {
        byte[] value = change.deleted() ? null : change.entry().value();
        return Message.of("key", change.key()).with("value", value);
    }

    private static Message snapshot(Settings settings) {
        Message result = snapshot(settings.snapshot()).with("age_ms", settings.age().toMillis())
                .with("stale", settings.isStale());
        if (settings instanceof ValidatedSettings<?> validated) {
            result.with("value", validated.value())
                    .with("rejection", validated.rejection().map(Throwable::getMessage).orElse(null));
        }
        return result;
    }

    private static Message snapshot(Snapshot snapshot) {
        var values = new Message();
        snapshot.entries().forEach((key, entry) -> values.with(key, entry.value()));
        var layers = new Message();
        snapshot.entries().keySet().forEach(key -> layers.with(key, snapshot.layerOf(key).orElseThrow()));
        return Message.of("revision", snapshot.revision()).with("values", values).with("layers", layers);
    }

    private static Message leader(Optional<Leader> leader) {
        return Message.of("value", leader.map(Leader::value).orElse(null));
    }

    private static Message staleness(Resolver resolver) {
        return Message.of("stale", resolver.isStale()).with("age_ms", resolver.age().toMillis())
                .with("last_known", resolver.isLastKnown());
    }

    private static Message instance(Instance instance) {
        return Message.of("instance", instance.id())
                .with("address", instance.address())
                .with("port", instance.port());
    }
}
