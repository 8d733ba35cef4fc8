package holdfast;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Optional;
import javax.net.ssl.SSLContext;

/**
 * An address and its idle connections, until the client leaves the member. A new route then replaces this
 * route, because a load balancer leaves existing connections on the failed member.
 */
final class Route {
    /** Cloud load balancers silently drop a connection that has been idle for four minutes or more. */
    private static final long MAX_IDLE_MILLIS = 180_000;

    /** Renewals keep their own connections, so that they work when no further connection can be opened. */
    enum Pool { CALLS, RENEWALS }

    private record Idle(Connection connection, Deadline expiry) {
    }

    private final Endpoint.Address address;
    private final long lastFailure;
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor. Each pool starts with its most recently used connection.
    private final Map<Pool, Deque<Idle>> pools =
            Map.of(Pool.CALLS, new ArrayDeque<>(), Pool.RENEWALS, new ArrayDeque<>());
    private boolean isClosed;

    Route(Endpoint.Address address, long lastFailure) {
        this.address = address;
        this.lastFailure = lastFailure;
    }

    Endpoint.Address address() {
        return address;
    }

    /** Returns the position of the address's last failure among all failures of the client, or 0. */
    long lastFailure() {
        return lastFailure;
    }

    Optional<Connection> take(Pool pool, SSLContext context) {
        while (true) {
            Idle idle = monitor.get(pools.get(pool)::poll);
            if (idle == null) {
                return Optional.empty();
            } else if (!idle.expiry().hasPassed() && idle.connection().isReusable(context)) {
                return Optional.of(idle.connection());
            }
            idle.connection().close();
        }
    }

    void put(Pool pool, Connection connection) {
        monitor.update(() -> {
            pools.get(pool).push(new Idle(connection, Deadline.in(MAX_IDLE_MILLIS)));
            prune(pools.get(pool));
        });
    }

    /** Requests in progress continue, but their connections are not reused. */
    void close() {
        monitor.update(() -> {
            isClosed = true;
            pools.values().forEach(this::prune);
        });
    }

    private void prune(Deque<Idle> pool) {
        while (!pool.isEmpty() && (isClosed || pool.getLast().expiry().hasPassed())) {
            pool.removeLast().connection().close();
        }
    }

    @Override
    public String toString() {
        return address.toString();
    }
}
