package holdfast;

import java.net.Socket;
import java.security.cert.CRL;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedTrustManager;

/** Checks the certificates of members. The SDK uses only the method that receives an SSLEngine. */
final class MemberTrust extends X509ExtendedTrustManager {
    /** Null if every certificate is accepted. */
    private final X509ExtendedTrustManager verifier;
    private final List<CRL> revocationLists;

    private MemberTrust(X509ExtendedTrustManager verifier, List<CRL> revocationLists) {
        this.verifier = verifier;
        this.revocationLists = revocationLists;
    }

    static MemberTrust verifying(X509ExtendedTrustManager verifier, List<CRL> revocationLists) {
        return new MemberTrust(Objects.requireNonNull(verifier), revocationLists);
    }

    /** For members that run with --auto-tls, whose certificates are self-signed. */
    static MemberTrust acceptingAny() {
        return new MemberTrust(null, List.of());
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine)
            throws CertificateException {
        if (verifier != null) {
            verifier.checkServerTrusted(chain, type, engine); // also checks the host name
        }
        if (revocationLists.stream().anyMatch(list -> Arrays.stream(chain).anyMatch(list::isRevoked))) {
            throw new CertificateException("the member's certificate has been revoked");
        }
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type) {
        throw new UnsupportedOperationException();
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return new X509Certificate[0];
    }
}
