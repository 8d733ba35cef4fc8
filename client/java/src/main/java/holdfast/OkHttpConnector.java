package holdfast;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.SocketFactory;
import javax.net.ssl.SSLSession;
import okhttp3.HttpUrl;
import okhttp3.OkHttpClient;

/**
 * Connects OkHttp to the instance that the interceptor has picked.
 *
 * <p>OkHttp takes SNI, certificate pins and cookies from the URL's host, so the internal URL must keep the
 * service's name. OkHttp also pools connections by host and port, and instances often have the same port.
 * Each instance therefore gets an <i>alias</i>, which is a unique port in the internal URL. The socket
 * translates the alias into the instance's address and port.
 */
final class OkHttpConnector {
    private static final String SUFFIX = ".service.holdfast";
    private static final int FIRST_ALIAS = 1024;
    private static final int MAX_ALIASES = 65_536 - FIRST_ALIAS;
    /** Leaves time to try another instance if the instance's host is down. */
    private static final int MAX_CONNECT_MILLIS = 2000;
    /** The result of looking up a service. TCP cannot connect to this multicast address by mistake. */
    private static final byte[] PLACEHOLDER = {(byte) 224, 0, 0, 0};

    /** The host name did not resolve, or the TCP connection failed. OkHttp passes this error on unchanged. */
    static final class Unreachable extends IOException {
        private static final long serialVersionUID = 1;

        Unreachable(String message, IOException cause) {
            super(message, cause);
        }

        /** Returns an error of the type that OkHttp reports for other hosts. */
        IOException reason() {
            IOException cause = (IOException) getCause();
            return cause instanceof ConnectException
                    ? (IOException) new ConnectException(getMessage()).initCause(cause) : cause;
        }
    }

    private record Target(String host, String address, int port) {
    }

    /** After a failed connection, the next connection uses the next IP address of the target's name. */
    private record Alias(int port, Target target, AtomicInteger failures) {
    }

    private final OkHttpClient settings;
    private final boolean requiresServiceName;
    private final Monitor monitor = new Monitor();
    /** Guarded by the monitor. The least recently used alias comes first. */
    private final Map<Target, Alias> byTarget = new LinkedHashMap<>(16, 0.75f, true);
    private final Map<Integer, Alias> byPort = new ConcurrentHashMap<>();

    OkHttpConnector(OkHttpClient settings, boolean requiresServiceName) {
        this.settings = settings;
        this.requiresServiceName = requiresServiceName;
    }

    /** Returns the service that a lower-case host name refers to, or null. */
    static String serviceOf(String host) {
        String name = host.endsWith(".") ? host.substring(0, host.length() - 1) : host;
        return name.endsWith(SUFFIX) ? name.substring(0, name.length() - SUFFIX.length()) : null;
    }

    static IOException notRouted(String host) {
        return new ProtocolException("the request to " + host + " has bypassed the Holdfast interceptor, "
                + "for example in a redirect from a host that is not a service");
    }

    void install(OkHttpClient.Builder builder) {
        Arguments.require(settings.socketFactory() == SocketFactory.getDefault(), "the builder has a custom "
                + "socket factory or already has a Holdfast transport; use a separate builder for services");
        builder.socketFactory(new Sockets()).proxy(null).proxySelector(new Proxies())
                .hostnameVerifier(this::verify)
                .dns(host -> serviceOf(host) == null ? settings.dns().lookup(host)
                        : List.of(InetAddress.getByAddress(host, PLACEHOLDER)));
    }

    /** Returns the internal URL. An instance without a port is reached at the port of the original URL. */
    HttpUrl urlFor(HttpUrl url, String service, Instance instance) {
        var target = new Target(service + SUFFIX, instance.address().replaceAll("^\\[|]$", ""),
                instance.port() == 0 ? url.port() : instance.port());
        return url.newBuilder().host(target.host()).port(monitor.get(() -> aliasOf(target)).port()).build();
    }

    private Alias aliasOf(Target target) {
        Alias alias = byTarget.get(target);
        if (alias == null) {
            int port = byTarget.size() < MAX_ALIASES ? FIRST_ALIAS + byTarget.size()
                    : byTarget.remove(byTarget.keySet().iterator().next()).port();
            alias = new Alias(port, target, new AtomicInteger());
            byTarget.put(target, alias);
            byPort.put(port, alias);
        }
        return alias;
    }

    private Alias find(String host, int port) {
        Alias alias = byPort.get(port);
        return alias != null && alias.target().host().equals(host) ? alias : null;
    }

    /** OkHttp shares an HTTP/2 connection between host names only with its own verifier. */
    private boolean verify(String host, SSLSession session) {
        Alias alias = requiresServiceName ? null : find(host, session.getPeerPort());
        return settings.hostnameVerifier().verify(host, session)
                || alias != null && settings.hostnameVerifier().verify(alias.target().address(), session);
    }

    private final class AliasSocket extends Socket {
        private volatile Alias alias;

        @Override
        public void connect(SocketAddress endpoint, int timeoutMillis) throws IOException {
            if (!(endpoint instanceof InetSocketAddress named) || serviceOf(named.getHostString()) == null) {
                super.connect(endpoint, timeoutMillis);
                return;
            }
            alias = find(named.getHostString(), named.getPort());
            if (alias == null) {
                throw notRouted(named.getHostString());
            }
            Target target = alias.target();
            int failures = alias.failures().get();
            try {
                List<InetAddress> ips = settings.dns().lookup(target.address());
                if (ips.isEmpty()) {
                    throw new UnknownHostException(target.address());
                }
                InetAddress ip = ips.get(Math.floorMod(failures, ips.size()));
                int limit = timeoutMillis == 0 ? MAX_CONNECT_MILLIS // 0 means no timeout.
                        : Math.min(timeoutMillis, MAX_CONNECT_MILLIS);
                super.connect(new InetSocketAddress(ip, target.port()), limit);
            } catch (IOException e) {
                alias.failures().compareAndSet(failures, failures + 1);
                throw new Unreachable("cannot connect to " + target.host() + " at " + target.address()
                        + " port " + target.port() + ": " + e.getMessage(), e);
            }
        }

        /** A TLS session takes its peer port from this method, and the verifier needs the alias. */
        @Override
        public int getPort() {
            return alias == null ? super.getPort() : alias.port();
        }
    }

    /** OkHttp creates only unconnected sockets. */
    private final class Sockets extends SocketFactory {
        @Override
        public Socket createSocket() {
            return new AliasSocket();
        }

        @Override
        public Socket createSocket(String host, int port) throws IOException {
            return new Socket(host, port);
        }

        @Override
        public Socket createSocket(String host, int port, InetAddress local, int localPort)
                throws IOException {
            return new Socket(host, port, local, localPort);
        }

        @Override
        public Socket createSocket(InetAddress host, int port) throws IOException {
            return new Socket(host, port);
        }

        @Override
        public Socket createSocket(InetAddress host, int port, InetAddress local, int localPort)
                throws IOException {
            return new Socket(host, port, local, localPort);
        }
    }

    /** Connects to instances directly, because a proxy cannot translate an alias. */
    private final class Proxies extends ProxySelector {
        @Override
        public List<Proxy> select(URI uri) {
            String host = uri.getAuthority().replaceAll(":\\d+$", ""); // getHost rejects underscores.
            return serviceOf(host) != null ? List.of(Proxy.NO_PROXY)
                    : settings.proxy() != null ? List.of(settings.proxy())
                    : settings.proxySelector().select(uri);
        }

        @Override
        public void connectFailed(URI uri, SocketAddress proxy, IOException error) {
            settings.proxySelector().connectFailed(uri, proxy, error);
        }
    }
}
