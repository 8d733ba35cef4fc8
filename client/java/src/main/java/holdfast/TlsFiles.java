package holdfast;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;

/** The PEM files of a client. Each can be null. The files in the directory are the defaults of the others. */
record TlsFiles(Path directory, Path ca, Path cert, Path key, Path crl) {
    private static final char[] NO_PASSWORD = {};

    boolean isEmpty() {
        return Stream.of(directory, ca, cert, key, crl).allMatch(Objects::isNull);
    }

    private Path find(Path file, String name) {
        boolean isInDirectory = file == null && directory != null && Files.exists(directory.resolve(name));
        return isInDirectory ? directory.resolve(name) : file;
    }

    private TlsFiles resolve() {
        return new TlsFiles(null, find(ca, "ca.pem"), find(cert, "cert.pem"), find(key, "key.pem"),
                find(crl, "crl.pem"));
    }

    /** Returns a value that changes when a file changes. */
    List<Long> version() {
        TlsFiles files = resolve();
        return Stream.of(files.ca, files.cert, files.key, files.crl).filter(Objects::nonNull)
                .map(Path::toFile).flatMap(file -> Stream.of(file.lastModified(), file.length())).toList();
    }

    SSLContext load() throws GeneralSecurityException, IOException {
        Arguments.require(directory == null || !new TlsFiles(directory, null, null, null, null).resolve()
                .isEmpty(), "found no ca.pem, cert.pem, key.pem or crl.pem in %s; create a certificate "
                + "directory with \"holdfast cert client NAME\"", directory);
        TlsFiles files = resolve();
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(files.keyManagers(), new TrustManager[] {files.trustManager()}, null);
        return context;
    }

    private KeyManager[] keyManagers() throws GeneralSecurityException, IOException {
        if (cert == null && key == null) {
            return new KeyManager[0];
        }
        Arguments.require(cert != null && key != null,
                "a client certificate needs a certificate file and a key file, but only %s was found",
                cert == null ? key : cert);
        Certificate[] chain = Pem.certificates("certificate", cert).toArray(Certificate[]::new);
        KeyStore store = emptyStore();
        store.setKeyEntry("client", Pem.privateKey(key, chain[0].getPublicKey()), NO_PASSWORD, chain);
        var factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, NO_PASSWORD);
        return factory.getKeyManagers();
    }

    private TrustManager trustManager() throws GeneralSecurityException, IOException {
        KeyStore store = null; // selects the system's CAs
        if (ca != null) {
            store = emptyStore();
            for (Certificate certificate : Pem.certificates("CA", ca)) {
                store.setCertificateEntry("ca-" + store.size(), certificate);
            }
        }
        var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(store);
        return MemberTrust.verifying((X509ExtendedTrustManager) factory.getTrustManagers()[0],
                crl == null ? List.of() : Pem.revocationLists(crl));
    }

    /** The store exists only in memory, so the slow key derivation of PKCS#12 would protect nothing. */
    private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        return store;
    }
}
