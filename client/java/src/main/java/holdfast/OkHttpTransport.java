package holdfast;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.UnknownHostException;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import okhttp3.OkHttpClient;

/**
 * Lets OkHttp call services by name, such as {@code http://pay.service.holdfast/charge}. Other requests pass
 * through. See docs/internals/client-protocol.md#routing. The application must provide OkHttp 4.12 or later.
 *
 * <p>Each method that sets an option returns a changed copy.
 */
public final class OkHttpTransport {
    private static final long CANCELLATION_CHECK_MILLIS = 20;

    private final HoldfastClient client;
    private final Function<String, ResolverOptions> options;
    private final boolean requiresServiceName;
    /** The exact names of services, by their lower-case form. */
    private final Map<String, String> names;
    private final Map<String, CompletableFuture<Resolver>> resolvers = new ConcurrentHashMap<>();

    private OkHttpTransport(HoldfastClient client, Function<String, ResolverOptions> options,
            boolean requiresServiceName, Map<String, String> names) {
        this.client = Objects.requireNonNull(client, "client");
        this.options = Objects.requireNonNull(options, "options");
        this.requiresServiceName = requiresServiceName;
        this.names = names;
    }

    /** Returns a transport that opens a service's resolver at its first request, until the client closes. */
    public static OkHttpTransport of(HoldfastClient client) {
        return new OkHttpTransport(client, service -> ResolverOptions.defaults(), false, Map.of());
    }

    /** Sets the options of each service's resolver, such as the zone or a cache file for that service. */
    public OkHttpTransport resolverOptions(Function<String, ResolverOptions> byService) {
        return new OkHttpTransport(client, byService, requiresServiceName, names);
    }

    /** Accepts only a certificate for the service's name, and not for the instance's address. */
    public OkHttpTransport requireServiceName() {
        return new OkHttpTransport(client, options, true, names);
    }

    /**
     * Adds services whose names contain capital letters, because OkHttp converts hosts to lower case.
     *
     * @throws IllegalArgumentException if two names differ only in case
     */
    public OkHttpTransport serviceNames(String... services) {
        Map<String, String> all = new HashMap<>(names);
        for (String service : services) {
            String other = all.put(service.toLowerCase(Locale.ROOT), service);
            Arguments.require(other == null || other.equals(service), "the services " + other + " and "
                    + service + " have the same host name; use a separate transport for each");
        }
        return new OkHttpTransport(client, options, requiresServiceName, all);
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

    UnknownHostException noInstance(String lowerCaseName) {
        String hint = names.containsKey(lowerCaseName) ? ""
                : "; if its name contains capital letters, pass the name to OkHttpTransport.serviceNames";
        return new UnknownHostException("service " + names.getOrDefault(lowerCaseName, lowerCaseName)
                + " has no available instance" + hint);
    }

    /** Waits for the resolver to start. If the start fails, the next request starts another resolver. */
    Router router(String lowerCaseName, okhttp3.Call call) throws IOException {
        String service = names.getOrDefault(lowerCaseName, lowerCaseName);
        CompletableFuture<Resolver> resolver = resolvers.get(service);
        try {
            if (resolver == null || resolver.isCompletedExceptionally()) {
                resolver = resolvers.compute(service, (name, old) ->
                        old != null && !old.isCompletedExceptionally() ? old
                                : client.async().resolver(name, options.apply(name)));
            }
            while (!resolver.isDone() && !Tasks.completes(resolver, Deadline.in(CANCELLATION_CHECK_MILLIS))) {
                if (call.isCanceled()) {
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
