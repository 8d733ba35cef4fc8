package holdfast;

import java.io.IOException;
import java.net.SocketTimeoutException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLHandshakeException;

/**
 * Sends single HTTP/1.1 attempts on the calling thread, and classifies their failures.
 *
 * <p>The JDK's HttpClient cannot implement the client protocol, because it cannot connect to a chosen address
 * of a name.
 */
final class Transport {
    private static final long CONNECT_MILLIS = 1000;
    private static final long HANDSHAKE_MILLIS = 2000;
    private static final long MAX_CONNECT_TIME_MILLIS = 4000;
    private static final int MAX_NAME_LENGTH = 256;

    private final Tls tls;
    private final Route.Pool pool;
    private final LongSupplier roundTripMillis;
    private final BooleanSupplier holdsLock;
    /** Selects the methods that use the idle connection of the renewals instead of a new connection. */
    private final Predicate<String> mayBorrow;
    /** The duration of the last new connection. */
    private volatile long connectMillis;
    private volatile String watchHeaders = "";

    Transport(Tls tls, Route.Pool pool, LongSupplier roundTripMillis) {
        this(tls, pool, roundTripMillis, () -> false, method -> false);
    }

    Transport(Tls tls, Route.Pool pool, LongSupplier roundTripMillis, BooleanSupplier holdsLock,
            Predicate<String> mayBorrow) {
        this.tls = tls;
        this.pool = pool;
        this.roundTripMillis = roundTripMillis;
        this.holdsLock = holdsLock;
        this.mayBorrow = mayBorrow;
    }

    /** Extends the limits of connections and streams, which must also work before the first renewal. */
    long linkDelayMillis() {
        return Math.max(roundTripMillis.getAsLong(), Math.min(connectMillis, MAX_CONNECT_TIME_MILLIS));
    }

    /** Returns a copy of a request whose timeout ends shortly before the deadline. */
    static Json withTimeout(Json body, Deadline deadline) {
        long millis = Math.min(deadline.remainingMillis(), TimeUnit.MINUTES.toMillis(10));
        Json call = body.get("call").copy().put("timeoutMs", Math.max(1, millis - Math.min(millis / 8, 200)));
        return body.copy().put("call", call);
    }

    Json post(Route route, String method, Json body, String token, Deadline deadline)
            throws Failure, InterruptedException {
        try (Response response = open(route, method, withTimeout(body, deadline), token, deadline)) {
            return Json.parse(response.readAll(deadline));
        } catch (IOException e) {
            throw Failure.ambiguous(describe(route, e));
        }
    }

    /** Returns a response with status 200, which the caller must close. */
    Response open(Route route, String method, Json body, String token, Deadline deadline)
            throws Failure, InterruptedException {
        return open(route, method, body, token, deadline, () -> deadline);
    }

    /** Obtains the deadline of the response once the request has a connection. */
    Response open(Route route, String method, Json body, String token, Deadline connectedBy,
            Supplier<Deadline> respondedBy) throws Failure, InterruptedException {
        return open(route, method, body, token, connectedBy, respondedBy, failure -> { });
    }

    /** Passes an error response to the observer before the connection returns to its pool. */
    Response open(Route route, String method, Json body, String token, Deadline connectedBy,
            Supplier<Deadline> respondedBy, Consumer<Failure> observer) throws Failure, InterruptedException {
        Tasks.checkInterruption();
        byte[] content = body.encode();
        SSLContext context = tls.context();
        Optional<Connection> own = route.take(pool, context);
        Optional<Connection> idle =
                own.isEmpty() && mayBorrow.test(method) ? route.take(Route.Pool.RENEWALS, context) : own;
        Route.Pool origin = own.isEmpty() && idle.isPresent() ? Route.Pool.RENEWALS : pool;
        Connection connection =
                idle.isPresent() ? idle.get() : connect(route, context, tls.isOn(), connectedBy);
        Deadline deadline = respondedBy.get();
        var response = new Response(connection, reusable -> route.put(origin, reusable));
        boolean isOpen = false;
        try {
            try {
                connection.send(head(route, connection, method, token, content.length), content, deadline);
            } catch (IOException e) {
                // A server can reject a large request and close the connection before it has read the body.
                response = new Response(connection, Connection::close);
            }
            int status = response.readHead(deadline);
            if (status != 200) {
                Failure failure = failure(route, status, response.readAll(deadline)).withStatus(status);
                if (failure.is("overloaded") && response.retryAfterMillis() > 0) {
                    route.markOverloaded(Backoff.jitter(2 * response.retryAfterMillis()));
                }
                observer.accept(failure);
                throw failure;
            }
            isOpen = true;
            return response;
        } catch (IOException e) {
            // In TLS 1.3, the rejection of a client certificate arrives in place of the first response.
            boolean isRejected = idle.isEmpty() && e instanceof SSLHandshakeException;
            throw isRejected ? handshakeFailure(route, e) : Failure.ambiguous(describe(route, e));
        } finally {
            if (!isOpen) {
                response.close();
            }
        }
    }

    /** Call this before the first watch. */
    void identifyAs(String clientName) {
        String name = clientName.substring(0, Math.min(clientName.length(), MAX_NAME_LENGTH));
        watchHeaders = "\r\nHoldfast-Max-Heartbeat-Ms: 5000\r\nHoldfast-Client-Name: "
                + URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20");
    }

    private String head(Route route, Connection connection, String method, String token, int length) {
        Endpoint endpoint = route.address().endpoint();
        String origin = route.address().isProxied() && !connection.isEncrypted() ? "http://" + endpoint : "";
        return "POST " + origin + "/v1/" + method + " HTTP/1.1\r\nHost: " + endpoint
                + (token.isEmpty() ? "" : "\r\nAuthorization: Bearer " + token)
                + (method.equals("streams/watch") ? watchHeaders : "")
                + "\r\nUser-Agent: holdfast-java\r\nContent-Type: application/json\r\nContent-Length: "
                + length + "\r\n\r\n";
    }

    private Connection connect(Route route, SSLContext context, boolean usesTls, Deadline deadline)
            throws Failure, InterruptedException {
        Endpoint endpoint = route.address().endpoint();
        Wire wire = null;
        boolean isConnected = false;
        boolean isRefused = false;
        Timestamp start = Timestamp.now();
        try {
            var tcp = new TcpWire();
            wire = tcp;
            tcp.connect(route.address().socket(), limit(deadline, CONNECT_MILLIS));
            if (usesTls) {
                if (route.address().isProxied()) {
                    tunnel(new Connection(tcp, null), endpoint, deadline);
                }
                SSLEngine engine = Tls.engine(context, endpoint, holdsLock.getAsBoolean());
                var secured = new TlsWire(tcp, engine);
                wire = secured;
                secured.handshake(limit(deadline, HANDSHAKE_MILLIS));
                tls.verifyName(engine, endpoint);
            }
            isConnected = true;
            return new Connection(wire, context);
        } catch (IOException e) {
            isRefused = !(e instanceof SocketTimeoutException);
            if (!(wire instanceof TlsWire) || !isRefused) {
                throw Failure.unreachable("cannot connect to " + describe(route, e));
            } else if (!(e instanceof SSLHandshakeException alert && tls.allowsPlaintextAfter(alert))) {
                throw handshakeFailure(route, e);
            }
        } finally {
            // The time of an unfinished attempt is only a lower bound.
            connectMillis = Math.max(start.elapsedMillis(), isConnected || isRefused ? 0 : connectMillis);
            if (wire != null && !isConnected) {
                wire.close();
            }
        }
        return connect(route, context, false, deadline);
    }

    /** A renewal may connect slowly, because another attempt starts when the renewal is late. */
    private Deadline limit(Deadline deadline, long millis) {
        return pool == Route.Pool.RENEWALS ? deadline : deadline.atMost(millis + linkDelayMillis());
    }

    private static void tunnel(Connection proxy, Endpoint endpoint, Deadline deadline)
            throws IOException, InterruptedException {
        String request = "CONNECT " + endpoint + " HTTP/1.1\r\nHost: " + endpoint + "\r\n\r\n";
        proxy.send(request, new byte[0], deadline);
        int status = new Response(proxy, Connection::close).readHead(deadline);
        if (status / 100 != 2) {
            throw new IOException("the proxy returned HTTP status " + status);
        }
    }

    private static Failure handshakeFailure(Route route, IOException error) {
        return Failure.handshake("TLS handshake with " + describe(route, error)
                + " (check the certificates, and that the member uses TLS)");
    }

    private static Failure failure(Route route, int status, byte[] body) {
        Json error;
        try {
            error = Json.parse(body).get("error");
        } catch (IOException e) {
            error = Json.object();
        }
        if (error.has("code")) {
            return Failure.of(error, status);
        } else if (status == 413) {
            return Failure.ambiguous(route + " returned HTTP status 413 (the request is too large for a "
                    + "proxy; raise its body limit, such as client_max_body_size in nginx)");
        }
        // A TLS port responds to plaintext with a string in place of the error object.
        return Failure.ambiguous((route + " returned HTTP status " + status + " " + error.text()).strip());
    }

    static String describe(Route route, IOException error) {
        String text = error.toString();
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            if (cause.getMessage() != null && !cause.getMessage().isEmpty()) {
                text = cause.getMessage();
            }
        }
        return route + ": " + (error instanceof SocketTimeoutException ? "no response in time" : text);
    }
}
