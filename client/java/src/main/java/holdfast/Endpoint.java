package holdfast;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A configured or discovered HOST:PORT. An IPv6 host has brackets. */
record Endpoint(String host, int port) {
    private static final Pattern SYNTAX = Pattern.compile("(?i)(https?://)?([^/?#@]+?)(?::(\\d{1,5}))?/?");
    private static final Pattern LITERAL = Pattern.compile("\\[.*]|\\d+(\\.\\d+){3}");

    /** One way to reach an endpoint. The socket address is the proxy's if the endpoint is proxied. */
    record Address(Endpoint endpoint, InetSocketAddress socket, boolean isProxied) {
        /** A configured name and a discovered endpoint often have the same IP address. */
        boolean hasSameTarget(Address other) {
            return socket.equals(other.socket) && (!isProxied || endpoint.equals(other.endpoint));
        }

        @Override
        public String toString() {
            String ip = socket.getAddress().getHostAddress();
            return endpoint + (isProxied ? " (proxy " + ip + ")" : endpoint.isName() ? " (" + ip + ")" : "");
        }
    }

    /** Accepts HOST:PORT or a URL without a path. A URL without a port has the port of its scheme. */
    static Optional<Endpoint> parse(String text) {
        Matcher match = SYNTAX.matcher(text);
        if (!match.matches() || match.group(1) == null && match.group(3) == null) {
            return Optional.empty();
        }
        int port = match.group(3) != null ? Integer.parseInt(match.group(3))
                : match.group(1).equalsIgnoreCase("https://") ? 443 : 80;
        return port > 0 && port <= 65_535 && isHost(match.group(2))
                ? Optional.of(new Endpoint(match.group(2), port)) : Optional.empty();
    }

    /** URI rejects underscores, which the names of Docker Compose contain. */
    private static boolean isHost(String text) {
        String strict = text.replace('_', 'x');
        try {
            return strict.equals(URI.create("http://" + strict).getHost());
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    boolean isName() {
        return !LITERAL.matcher(host).matches();
    }

    /** Returns the host as a certificate spells it, without brackets or a final dot. */
    String certificateName() {
        return host.replaceAll("^\\[|[].]$", "");
    }

    /** Blocks during a name lookup, which cannot be interrupted. A proxy resolves the endpoint itself. */
    List<Address> resolve(Config config) throws UnknownHostException {
        List<Proxy> proxies = config.proxy() == null ? List.of()
                : config.proxy().select(URI.create((config.tls().isOn() ? "https://" : "http://") + this));
        boolean isProxied = !proxies.isEmpty() && proxies.get(0).type() == Proxy.Type.HTTP;
        InetSocketAddress target = isProxied ? (InetSocketAddress) proxies.get(0).address()
                : InetSocketAddress.createUnresolved(host, port);
        Stream<InetAddress> ips = target.isUnresolved()
                ? Stream.of(InetAddress.getAllByName(target.getHostString()))
                : Stream.of(target.getAddress());
        return ips.distinct()
                .map(ip -> new Address(this, new InetSocketAddress(ip, target.getPort()), isProxied))
                .toList();
    }

    @Override
    public String toString() {
        return host + ":" + port;
    }
}
