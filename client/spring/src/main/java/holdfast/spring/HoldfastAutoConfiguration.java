package holdfast.spring;

import holdfast.HoldfastClient;
import java.util.function.Supplier;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.aop.Advisor;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InjectionPoint;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.DependencyDescriptor;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;
import org.springframework.cloud.context.scope.refresh.RefreshScope;
import org.springframework.cloud.loadbalancer.annotation.LoadBalancerClients;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Role;
import org.springframework.context.annotation.Scope;
import org.springframework.context.event.EventListener;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.core.env.Environment;
import org.springframework.http.client.ClientHttpRequestInterceptor;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.util.function.SingletonSupplier;

/** Defines the beans of the starter. Each nested configuration needs an optional library. */
@AutoConfiguration
@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
public class HoldfastAutoConfiguration {
    /** The application's client. It exists before ordinary beans do, because they depend on its settings. */
    static final class SharedClient implements Supplier<HoldfastClient>, DisposableBean {
        private final SingletonSupplier<HoldfastClient> client;
        private volatile boolean isUsed;

        SharedClient(Environment environment) {
            SettingsSource imported = SettingsSource.in(environment);
            client = SingletonSupplier.of(() ->
                    (imported != null ? imported.layers().cluster() : cluster(environment)).connect());
        }

        @Override
        public HoldfastClient get() {
            HoldfastClient connected = client.obtain();
            isUsed = true;
            return connected;
        }

        @Override
        public void destroy() {
            if (isUsed) {
                Cluster.close(client.obtain());
            }
        }
    }

    private static Cluster cluster(Environment environment) {
        return Cluster.from(Binder.get(environment));
    }

    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static SharedClient holdfastSharedClient(Environment environment) {
        return new SharedClient(environment);
    }

    @Bean
    static LiveSettings holdfastSettings(ConfigurableApplicationContext context, SharedClient client) {
        return new LiveSettings(context, client);
    }

    @Bean(destroyMethod = "")
    HoldfastClient holdfastClient(SharedClient client) {
        return client.get();
    }

    @Bean
    @Scope(BeanDefinition.SCOPE_PROTOTYPE)
    @SuppressWarnings("unchecked") // The injection point has the type argument.
    <T> Live<T> holdfastLive(LiveSettings settings, InjectionPoint point) {
        Class<?> type = ((DependencyDescriptor) point).getResolvableType().getGeneric(0).toClass();
        return settings.live((Class<T>) type);
    }

    @Bean
    ServiceLifecycle holdfastRegistration(SharedClient client, ConfigurableApplicationContext context) {
        return new ServiceLifecycle(client.get(), cluster(context.getEnvironment()), context);
    }

    @Bean
    Resolvers holdfastResolvers(SharedClient client, Environment environment) {
        return new Resolvers(client.get(), cluster(environment));
    }

    /** Ordered before the transaction advisor, so that no database connection waits for the lock. */
    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static Advisor holdfastLockAdvisor(SharedClient client, Environment environment) {
        var advisor = new DefaultPointcutAdvisor(new AnnotationMatchingPointcut(null, Locked.class, true),
                new LockInterceptor(client, environment));
        advisor.setOrder(Ordered.LOWEST_PRECEDENCE - 1000);
        return advisor;
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(ClientHttpRequestInterceptor.class)
    static class Web {
        @Bean
        ServiceInterceptor holdfastInterceptor(Resolvers resolvers) {
            return new ServiceInterceptor(resolvers);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LoadBalancerClients.class)
    @ConditionalOnProperty(name = "holdfast.load-balancer", matchIfMissing = true)
    @LoadBalancerClients(defaultConfiguration = CloudBalancer.PerService.class)
    static class CloudBalancing {
    }

    /** Updates {@code @RefreshScope} beans and mutable properties beans after a valid change. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(RefreshScope.class)
    static class CloudRefresh {
        private final ConfigurableApplicationContext context;

        CloudRefresh(ConfigurableApplicationContext context) {
            this.context = context;
        }

        @EventListener
        @Order(Ordered.HIGHEST_PRECEDENCE)
        void refresh(SettingsChangedEvent event) {
            try {
                context.publishEvent(new EnvironmentChangeEvent(context, event.names()));
            } finally { // One listener's failure must not keep the other beans outdated.
                context.getBeanProvider(RefreshScope.class).ifAvailable(RefreshScope::refreshAll);
            }
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(TransactionExecutionListener.class)
    static class Transactions {
        @Bean
        static LockedTransactions holdfastLockedTransactions() {
            return new LockedTransactions();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockProvider.class)
    static class ShedLock {
        @Bean
        @ConditionalOnMissingBean
        LockProvider holdfastLockProvider(SharedClient client) {
            return new ShedLockProvider(client.get());
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(Endpoint.class)
    static class Actuator {
        @Bean
        HoldfastEndpoint holdfastEndpoint(LiveSettings settings, ServiceLifecycle service,
                Resolvers resolvers) {
            return new HoldfastEndpoint(settings, service, resolvers);
        }
    }
}
