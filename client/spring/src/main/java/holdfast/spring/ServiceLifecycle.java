package holdfast.spring;

import holdfast.Health;
import holdfast.HoldfastClient;
import holdfast.Instance;
import holdfast.RegisterOptions;
import holdfast.Registration;
import java.lang.System.Logger.Level;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.Environment;

/** Registers the application when it is ready, and drains it before the web server stops. */
final class ServiceLifecycle implements SmartLifecycle {
    /** Limits the wait for the deregistration. After an outage, the instance expires instead. */
    private static final long DEREGISTRATION_MILLIS = 1000;

    private final HoldfastClient client;
    private final Cluster cluster;
    private final HoldfastProperties.RegistrationProperties options;
    private final ConfigurableApplicationContext context;
    private final ReentrantLock mutex = new ReentrantLock();

    // Written under the mutex.
    private volatile boolean isRunning;
    private volatile boolean wasReady;
    private volatile Instance instance;
    private volatile Registration registration;

    ServiceLifecycle(HoldfastClient client, Cluster cluster, ConfigurableApplicationContext context) {
        this.client = client;
        this.cluster = cluster;
        this.context = context;
        options = cluster.properties().registration();
    }

    @EventListener
    void onReadiness(AvailabilityChangeEvent<ReadinessState> event) {
        boolean isReady = event.getState() == ReadinessState.ACCEPTING_TRAFFIC;
        exclusively(() -> {
            wasReady = isReady;
            if (registration != null) {
                registration.setHealthAsync(isReady ? Health.PASSING : Health.CRITICAL);
            } else if (isReady && isRunning) {
                register();
            }
        });
    }

    /** Spring stops and starts a context again around a checkpoint, and between tests. */
    @Override
    public void start() {
        exclusively(() -> {
            isRunning = true;
            if (wasReady) {
                register();
            }
        });
    }

    /** The default phase is the highest, so this runs before the web server's graceful shutdown. */
    @Override
    public void stop() {
        exclusively(() -> {
            isRunning = false;
            if (registration != null) {
                drain(registration);
                registration = null;
            }
        });
    }

    @Override
    public boolean isRunning() {
        return isRunning;
    }

    /** For the actuator. */
    Map<String, Object> describe() {
        Registration current = registration;
        return current == null ? Map.of("registered", false)
                : Map.of("registered", current.isRegistered(), "service", name(), "id", instance.id());
    }

    private String name() {
        return Objects.requireNonNullElse(options.name(), cluster.application());
    }

    private void register() {
        Environment environment = context.getEnvironment();
        // Unlike WebServerInitializedEvent, this property needs no dependency on Boot's web server module.
        int port = options.port() != null ? options.port()
                : environment.getProperty("local.server.port", Integer.class, 0);
        if (!options.enabled() || port <= 0 || name().isEmpty()) {
            return;
        }
        Map<String, String> metadata = new TreeMap<>(options.metadata());
        if (hasTls(environment)) {
            metadata.putIfAbsent(CloudBalancer.SECURE, "true");
        }
        try {
            String address = address(environment);
            String id = Instance.of("id", address, port).hostPort();
            instance = new Instance(id, address, port, options.weight(), options.tags(), metadata,
                    options.zone(), options.version());
            registration = client.register(name(), instance,
                    RegisterOptions.defaults().ttl(options.ttl()).outlastOutages());
            Cluster.LOG.log(Level.INFO, "registering " + id + " as an instance of " + name());
        } catch (InterruptedException e) {
            throw Cluster.interrupted("registering " + name(), e);
        }
    }

    private static boolean hasTls(Environment environment) {
        return environment.getProperty("server.ssl.enabled", Boolean.class,
                Stream.of("bundle", "key-store", "certificate")
                        .anyMatch(name -> environment.containsProperty("server.ssl." + name)));
    }

    private String address(Environment environment) throws InterruptedException {
        String address = options.address() != null ? options.address()
                : environment.getProperty("server.address", "");
        if (!address.matches("[0.:\\[\\]]*")) { // A wildcard address is of no use to callers.
            return address;
        }
        return client.localAddress()
                .orElseThrow(() -> new IllegalStateException("this host has only loopback "
                + "addresses, which callers may be unable to reach; set holdfast.registration.address"));
    }

    private void drain(Registration ending) {
        try {
            ending.drainAsync(options.drain())
                    .get(options.drain().toMillis() + DEREGISTRATION_MILLIS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException e) {
            Cluster.LOG.log(Level.WARNING, "cannot deregister " + instance.id() + " in time, so it stays "
                    + "listed for up to " + options.ttl().toSeconds() + " s: " + e);
        }
    }

    private void exclusively(Runnable action) {
        mutex.lock();
        try {
            action.run();
        } finally {
            mutex.unlock();
        }
    }
}
