package holdfast;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.UnknownHostException;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import okhttp3.OkHttpClient;

/**
 * Lets OkHttp call services by name, such as {@code http://pay.service.holdfast/charge}. Other requests pass
 * through. See docs/internals/client-routing.md. The application must provide OkHttp 3.13 or later.
 *
 * <p>Each method that sets an option returns a changed copy.
 */
public final class OkHttpTransport {
    private static final long CANCELLATION_CHECK_MILLIS = 20;

    private final HoldfastClient client;
    private final Function<String, ResolverOptions> options;
    private final boolean requiresServiceName;
    private final Map<String, CompletableFuture<Resolver>> resolvers = new ConcurrentHashMap<>();

    private OkHttpTransport(HoldfastClient client, Function<String, ResolverOptions> options,
            boolean requiresServiceName) {
        this.client = Objects.requireNonNull(client, "client");
        this.options = Objects.requireNonNull(options, "options");
        this.requiresServiceName = requiresServiceName;
    }

    /** Returns a transport that opens a service's resolver at its first request, until the client closes. */
    public static OkHttpTransport of(HoldfastClient client) {
        return new OkHttpTransport(client, service -> ResolverOptions.defaults(), false);
    }

    /** Sets the options of each service's resolver, such as the zone or a cache file for that service. */
    public OkHttpTransport resolverOptions(Function<String, ResolverOptions> byService) {
        return new OkHttpTransport(client, byService, requiresServiceName);
    }

    /** Accepts only a certificate for the service's name, and not for the instance's address. */
    public OkHttpTransport requireServiceName() {
        return new OkHttpTransport(client, options, true);
    }

    /**
     * Adds the interceptors to a builder, and returns the builder. Call this method last, because the
     * transport wraps the builder's current settings for DNS, proxies, redirects and host name verification.
     *
     * @throws IllegalArgumentException if the builder has a custom socket factory or already has a transport
     */
    public OkHttpClient.Builder install(OkHttpClient.Builder builder) {
        OkHttpClient settings = builder.build();
        var connector = new OkHttpConnector(settings, requiresServiceName);
        connector.install(builder);
        builder.networkInterceptors().add(0, OkHttpAttempt::interceptNetwork);
        return builder.addInterceptor(new OkHttpInterceptor(this, connector, settings));
    }

    /** Waits for the resolver to start. If the start fails, the next request starts another resolver. */
    Router router(String service, okhttp3.Call call) throws IOException {
        CompletableFuture<Resolver> resolver = resolvers.get(service);
        try {
            if (resolver == null || resolver.isCompletedExceptionally()) {
                resolver = resolvers.compute(service, (name, old) ->
                        old != null && !old.isCompletedExceptionally() ? old
                                : client.async().resolver(name, options.apply(name)));
            }
            while (!resolver.isDone() && !Tasks.completes(resolver, Deadline.in(CANCELLATION_CHECK_MILLIS))) {
                if (call.isCanceled()) { // OkHttp 3 has no callback for a cancellation.
                    throw new IOException("the call was cancelled while resolving service " + service);
                }
            }
            return Tasks.join(resolver).router();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while resolving service " + service);
        } catch (HoldfastException e) {
            var error = new UnknownHostException("cannot resolve service " + service + ": " + e.getMessage());
            error.initCause(e);
            throw error;
        }
    }
}
