import holdfast.HoldfastClient;
import holdfast.OkHttpTransport;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import okhttp3.Call;
import okhttp3.OkHttpClient;
import okhttp3.Request;
import okhttp3.RequestBody;
import okhttp3.Response;

/** Calls services by name with OkHttp. */
final class Caller implements AutoCloseable {
    private final OkHttpClient http;

    Caller(HoldfastClient client, Message request) throws IOException, GeneralSecurityException {
        var builder = new OkHttpClient.Builder();
        if (request.has("ca")) {
            trust(builder, Path.of(request.text("ca")));
        }
        OkHttpTransport transport = OkHttpTransport.of(client);
        http = (request.flag("require_service_name") ? transport.requireServiceName() : transport)
                .install(builder).build();
    }

    Message call(Message request) {
        try {
            RequestBody body = !request.has("body") ? null
                    : RequestBody.create(request.text("body").getBytes(StandardCharsets.UTF_8));
            var builder = new Request.Builder().url(request.text("url")).method(request.text("method"), body);
            request.texts("headers").forEach(builder::header);
            Call call = http.newCall(builder.build());
            call.timeout().timeout(request.integer("timeout_ms"), TimeUnit.MILLISECONDS);
            try (Response response = call.execute()) {
                return Message.of("status", response.code()).with("body", response.body().string());
            }
        } catch (IOException | IllegalArgumentException e) {
            return Message.of("status", 0).with("body", e.toString());
        }
    }

    @Override
    public void close() {
        http.connectionPool().evictAll();
    }

    private static void trust(OkHttpClient.Builder builder, Path ca)
            throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        try (InputStream pem = Files.newInputStream(ca)) {
            store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(pem));
        }
        var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, factory.getTrustManagers(), null);
        builder.sslSocketFactory(context.getSocketFactory(),
                (X509TrustManager) factory.getTrustManagers()[0]);
    }
}
