package holdfast;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.nio.channels.UnresolvedAddressException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;

/** Sends single attempts over one pool of HTTP/1.1 connections, and classifies their failures. */
final class Transport {
    private final Config config;
    private final Tasks tasks;

    // Guarded by this.
    private HttpClient http;
    private boolean isClosed;

    Transport(Config config, Tasks tasks) {
        this.config = config;
        this.tasks = tasks;
    }

    /** Sends a request, and tells the member to give up shortly before the deadline. */
    Json post(String address, String method, Json body, String token, Deadline deadline)
            throws Failure, InterruptedException {
        long millis = Math.min(deadline.remainingMillis(), TimeUnit.MINUTES.toMillis(10));
        Json call = body.get("call").copy().put("timeoutMs", Math.max(1, millis - Math.min(millis / 8, 200)));
        try (Response response = open(address, method, body.copy().put("call", call), token, deadline)) {
            return Json.parse(response.readAll(deadline));
        } catch (IOException e) {
            throw Failure.ambiguous(describe(address, e));
        }
    }

    /** Returns a response with status 200, which the caller must close. */
    Response open(String address, String method, Json body, String token, Deadline deadline)
            throws Failure, InterruptedException {
        var request = HttpRequest.newBuilder().header("Content-Type", "application/json");
        if (!token.isEmpty()) {
            request.header("Authorization", "Bearer " + token);
        }
        for (boolean usesTls = config.tls().isOn(); ; usesTls = false) {
            request.uri(URI.create((usesTls ? "https://" : "http://") + address + "/v1/" + method));
            try {
                return exchange(address, request, body.encode(), deadline);
            } catch (SSLHandshakeException e) {
                if (!usesTls || !config.tls().allowsPlaintextAfter(e)) {
                    throw Failure.temporary("TLS handshake with " + describe(address, e)
                            + " (check the certificates, and that the member uses TLS)");
                }
            }
        }
    }

    private Response exchange(String address, HttpRequest.Builder request, byte[] body, Deadline deadline)
            throws Failure, InterruptedException, SSLHandshakeException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        var isBodyTaken = new AtomicBoolean();
        Response response = send(request.POST(atMostOnce(body, isBodyTaken)).build());
        boolean isOpen = false;
        try {
            int status = response.status(deadline);
            if (status != 200) {
                throw failure(address, status, response.readAll(deadline));
            }
            isOpen = true;
            return response;
        } catch (SSLHandshakeException e) {
            throw e;
        } catch (IOException e) {
            String message = describe(address, e);
            throw isBodyTaken.getAndSet(true) ? Failure.ambiguous(message) : Failure.temporary(message);
        } finally {
            if (!isOpen) {
                isBodyTaken.set(true);
                response.close();
            }
        }
    }

    /**
     * Publishes the body only to the first party that sets the flag. This defeats the automatic retries of
     * HttpClient, and proves that a failed request was not sent and never will be.
     */
    private static BodyPublisher atMostOnce(byte[] body, AtomicBoolean isTaken) {
        return BodyPublishers.fromPublisher(subscriber -> {
            var source = isTaken.getAndSet(true) ? BodyPublishers.noBody() : BodyPublishers.ofByteArray(body);
            source.subscribe(subscriber);
        }, body.length);
    }

    /**
     * Calls the blocking send() on a pool thread, because sendAsync() reports through the common pool, which
     * the application can exhaust. Interrupting send() closes the connection.
     */
    private Response send(HttpRequest request) {
        HttpClient client = client();
        var response = new Response();
        CompletableFuture<Void> sending = tasks.start(() -> {
            try {
                client.send(request, response::start);
            } catch (IOException | RuntimeException e) {
                response.onError(e);
            }
        });
        response.onAbort(() -> sending.cancel(true));
        return response;
    }

    private synchronized HttpClient client() {
        if (isClosed) {
            throw new ClientClosedException("client");
        }
        SSLContext context = config.tls().context();
        if (http == null || http.sslContext() != context) {
            http = HttpClient.newBuilder()
                    .version(HttpClient.Version.HTTP_1_1) // The default would request an upgrade to h2c.
                    .followRedirects(HttpClient.Redirect.NEVER)
                    .proxy(config.proxy())
                    .sslContext(context)
                    .connectTimeout(Duration.ofSeconds(config.tls().isOn() ? 2 : 1)) // includes the handshake
                    .executor(tasks)
                    .build();
        }
        return http;
    }

    private static Failure failure(String address, int status, byte[] body) {
        Json error;
        try {
            error = Json.parse(body).get("error");
        } catch (IOException e) {
            error = Json.object();
        }
        if (error.has("code")) {
            return Failure.of(error, status);
        } else if (status == 413) {
            return Failure.ambiguous(address + " returned HTTP status 413 (the request is too large for a "
                    + "proxy; raise its body limit, such as client_max_body_size in nginx)");
        }
        // A TLS port responds to plaintext with a string in place of the error object.
        return Failure.ambiguous((address + " returned HTTP status " + status + " " + error.text()).strip());
    }

    static String describe(String address, IOException error) {
        String text = error instanceof ConnectException ? "cannot connect" : error.toString();
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            if (cause instanceof UnresolvedAddressException) {
                text = "unknown host";
            } else if (cause.getMessage() != null && !cause.getMessage().isEmpty()) {
                text = cause.getMessage();
            }
        }
        return address + ": " + text;
    }

    /** On Java 17, HttpClient ends its thread and its idle connections only when it is garbage collected. */
    synchronized void close() {
        if (http instanceof AutoCloseable closeable) {
            tasks.submit(() -> {
                try {
                    closeable.close();
                } catch (Exception e) {
                    Core.LOG.log(Level.DEBUG, "cannot close the HTTP client", e);
                }
                return null;
            });
        }
        http = null;
        isClosed = true;
    }
}
