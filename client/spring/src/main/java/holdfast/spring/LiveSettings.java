package holdfast.spring;

import holdfast.HoldfastClient;
import holdfast.RejectedException;
import holdfast.Snapshot;
import holdfast.ValidatedSettings;
import java.lang.System.Logger.Level;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.InstantiationAwareBeanPostProcessor;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.env.DefaultPropertiesPropertySource;
import org.springframework.boot.logging.LogLevel;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.core.PriorityOrdered;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.util.Assert;

/**
 * Follows the imported layers, and changes the environment only if all beans accept the new values.
 *
 * <pre>
 * SDK -> TrialBinding -> environment, Live objects, log levels -> SettingsChangedEvent
 * </pre>
 *
 * This class is a post-processor, so that invalid values are replaced before a bean reads them.
 */
final class LiveSettings implements InstantiationAwareBeanPostProcessor, PriorityOrdered,
        SmartInitializingSingleton, DisposableBean {
    private static final long RETRY_SECONDS = 2;

    private final ConfigurableApplicationContext context;
    private final MutablePropertySources sources;
    /** Null without an import. */
    private final SettingsSource imported;
    private final Supplier<HoldfastClient> client;
    private final AtomicBoolean hasStarted = new AtomicBoolean();
    private volatile TrialBinding binding;
    private volatile TrialBinding.Result current;
    /** Null until the cluster or the cache file has supplied valid settings. */
    private volatile ValidatedSettings<TrialBinding.Result> followed;
    private volatile boolean isClosed;

    LiveSettings(ConfigurableApplicationContext context, Supplier<HoldfastClient> client) {
        this.context = context;
        this.client = client;
        sources = context.getEnvironment().getPropertySources();
        imported = SettingsSource.in(context.getEnvironment());
    }

    @Override
    public int getOrder() {
        return Ordered.LOWEST_PRECEDENCE;
    }

    @Override
    public Object postProcessBeforeInstantiation(Class<?> type, String name) {
        if (imported != null && !hasStarted.get() && isOrdinary(type, name) && !hasStarted.getAndSet(true)) {
            start();
        }
        return null;
    }

    /** Other beans are created before all post-processors exist, which is too early for the converters. */
    private boolean isOrdinary(Class<?> type, String name) {
        return !BeanPostProcessor.class.isAssignableFrom(type) && context.containsBeanDefinition(name)
                && context.getBeanFactory().getBeanDefinition(name)
                        .getRole() != BeanDefinition.ROLE_INFRASTRUCTURE;
    }

    private void start() {
        // Spring Cloud passes only the default properties and the command line to a refresh.
        Map<String, Object> defaults = new HashMap<>(Map.of(SettingsImport.FOLLOWING, true));
        if (sources.remove(DefaultPropertiesPropertySource.NAME) instanceof MapPropertySource existing) {
            defaults.putAll(existing.getSource());
        }
        sources.addLast(new MapPropertySource(DefaultPropertiesPropertySource.NAME, defaults));
        binding = new TrialBinding(context);
        SettingsImport.Layers layers = imported.layers();
        try {
            if (!imported.isStale()) { // Otherwise the import has already waited for the cluster.
                followed = client.get().followLayers(layers.prefixes(), layers.options(), this::validate);
            }
        } catch (RejectedException e) {
            if (!e.code().equals("unavailable")) {
                throw new IllegalStateException("cannot start with " + layers + ": " + e.getMessage(), e);
            }
        } catch (InterruptedException e) {
            throw Cluster.interrupted("reading " + layers, e);
        }
        apply(followed != null ? followed.value() : binding.run(imported));
    }

    private TrialBinding.Result validate(Snapshot keys) {
        return binding.run(new SettingsSource(imported.layers(), keys));
    }

    @Override
    public void afterSingletonsInstantiated() {
        if (followed != null) {
            followed.onValue(this::update);
        } else if (imported != null) {
            followInBackground("");
        }
    }

    private void followInBackground(String loggedCode) {
        SettingsImport.Layers layers = imported.layers();
        client.get().async().followLayers(layers.prefixes(), layers.options(), this::validate)
                .whenComplete((settings, error) -> {
                    if (settings != null) {
                        followed = settings;
                        settings.onValue(this::update);
                    } else if (!isClosed) {
                        String code = error instanceof RejectedException rejection
                                ? rejection.code() : "other";
                        if (!code.equals(loggedCode)) {
                            Cluster.LOG.log(Level.WARNING, "cannot follow " + layers + " yet: " + error);
                        }
                        CompletableFuture.delayedExecutor(RETRY_SECONDS, TimeUnit.SECONDS)
                                .execute(() -> followInBackground(code));
                    }
                });
    }

    private void update(TrialBinding.Result next) {
        Set<String> names = next.settings().namesChangedSince(current.settings());
        if (!names.isEmpty() && !isClosed) {
            apply(next);
            context.publishEvent(new SettingsChangedEvent(context, names));
        }
    }

    private void apply(TrialBinding.Result next) {
        Map<String, LogLevel> levels =
                current != null ? current.levels() : LogLevels.bind(Binder.get(context.getEnvironment()));
        next.settings().sources().forEach(source -> sources.replace(source.getName(), source));
        current = next;
        LogLevels.apply(levels, next.levels(), context);
    }

    <T> Live<T> live(Class<T> type) {
        if (imported == null) {
            T fixed = context.getBean(type);
            return () -> fixed;
        }
        Assert.state(current.objects().containsKey(type), "Live<" + type.getSimpleName() + "> needs a "
                + "@ConfigurationProperties class that is registered with @EnableConfigurationProperties or "
                + "@ConfigurationPropertiesScan");
        return () -> type.cast(current.objects().get(type));
    }

    /** For the actuator. Contains no values, and no reason for a rejection, which may quote a value. */
    Map<String, Object> describe() {
        if (imported == null) {
            return Map.of();
        }
        ValidatedSettings<TrialBinding.Result> settings = followed;
        return Map.of("layers", imported.layers().prefixes(),
                "revision", settings == null ? 0 : settings.snapshot().revision(),
                "stale", settings == null || settings.isStale(),
                "rejected", settings != null && settings.rejection().isPresent());
    }

    @Override
    public void destroy() {
        isClosed = true;
        Optional.ofNullable(followed).ifPresent(ValidatedSettings::close);
    }
}
