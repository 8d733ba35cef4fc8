package holdfast;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CRL;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads certificates, revocation lists and private keys from PEM files. */
final class Pem {
    private static final Pattern BLOCK =
            Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \\1-----", Pattern.DOTALL);
    private static final int SEQUENCE = 0x30;
    private static final int OCTET_STRING = 0x04;
    private static final byte[] VERSION_0 = {0x02, 1, 0};

    private record Block(String label, byte[] der) {
    }

    private Pem() {
    }

    static List<Certificate> certificates(String kind, Path file) {
        List<Certificate> certificates = new ArrayList<>();
        try {
            for (Block block : blocks(kind, file, "CERTIFICATE")) {
                certificates.add(x509().generateCertificate(new ByteArrayInputStream(block.der())));
            }
        } catch (GeneralSecurityException e) {
            throw damaged(kind, file, e);
        }
        return certificates;
    }

    static List<CRL> revocationLists(Path file) {
        List<CRL> lists = new ArrayList<>();
        try {
            for (Block block : blocks("CRL", file, "X509 CRL")) {
                lists.add(x509().generateCRL(new ByteArrayInputStream(block.der())));
            }
        } catch (GeneralSecurityException e) {
            throw damaged("CRL", file, e);
        }
        return lists;
    }

    /** Reads the PKCS#8, PKCS#1 or SEC1 key that belongs to a certificate's public key. */
    static PrivateKey privateKey(Path file, PublicKey publicKey) {
        Block block = blocks("key", file, "PRIVATE KEY").get(0);
        byte[] pkcs8 = block.label().equals("PRIVATE KEY") ? block.der()
                : element(SEQUENCE, VERSION_0, algorithmOf(publicKey), element(OCTET_STRING, block.der()));
        String mismatch = "the key file " + file + " does not contain the key of the client certificate";
        try {
            KeyFactory factory = KeyFactory.getInstance(publicKey.getAlgorithm());
            PrivateKey key = factory.generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
            Arguments.require(isPair(key, publicKey), "%s", mismatch);
            return key;
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalArgumentException("this Java runtime does not support the "
                    + publicKey.getAlgorithm() + " key in " + file
                    + "; before Java 22, a jlink image needs the module jdk.crypto.ec", e);
        } catch (GeneralSecurityException e) {
            throw new IllegalArgumentException(mismatch, e);
        }
    }

    private static boolean isPair(PrivateKey key, PublicKey publicKey) throws GeneralSecurityException {
        Signature signature = Signature.getInstance(switch (key.getAlgorithm()) {
            case "RSA" -> "SHA256withRSA";
            case "EC" -> "SHA256withECDSA";
            default -> key.getAlgorithm();
        });
        signature.initSign(key);
        byte[] signed = signature.sign();
        signature.initVerify(publicKey);
        return signature.verify(signed);
    }

    /** Returns the DER AlgorithmIdentifier, which is the first element of a SubjectPublicKeyInfo. */
    private static byte[] algorithmOf(PublicKey key) {
        byte[] info = key.getEncoded();
        int start = 2 + (info[1] < 0 ? info[1] & 0x7F : 0);
        return Arrays.copyOfRange(info, start, start + 2 + (info[start + 1] & 0x7F));
    }

    private static byte[] element(int tag, byte[]... parts) {
        int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
        var der = new ByteArrayOutputStream();
        der.write(tag);
        if (length > 0xFF) {
            der.write(0x82);
            der.write(length >> 8);
        } else if (length > 0x7F) {
            der.write(0x81);
        }
        der.write(length);
        Arrays.stream(parts).forEach(der::writeBytes);
        return der.toByteArray();
    }

    private static List<Block> blocks(String kind, Path file, String label) {
        List<Block> blocks = new ArrayList<>();
        Matcher match = BLOCK.matcher(TextFile.read(kind, file, 16 << 20));
        while (match.find()) {
            if (match.group(1).endsWith(label)) {
                Arguments.require(!match.group(1).startsWith("ENCRYPTED") && !match.group(2).contains(":"),
                        "the %s file %s is encrypted; decrypt it with \"openssl pkey\"", kind, file);
                try {
                    blocks.add(new Block(match.group(1), Base64.getMimeDecoder().decode(match.group(2))));
                } catch (IllegalArgumentException e) {
                    throw damaged(kind, file, e);
                }
            }
        }
        Arguments.require(!blocks.isEmpty(), "the %s file %s contains no %s in PEM format", kind, file,
                label.toLowerCase(Locale.ROOT));
        return blocks;
    }

    private static CertificateFactory x509() throws CertificateException {
        return CertificateFactory.getInstance("X.509");
    }

    private static IllegalArgumentException damaged(String kind, Path file, Exception cause) {
        return new IllegalArgumentException("the " + kind + " file " + file + " is damaged", cause);
    }
}
