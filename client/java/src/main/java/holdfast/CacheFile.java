package holdfast;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.FileOutputStream;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.UserPrincipal;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.HexFormat;

/** Reads, writes and deletes a file in the format of docs/internals/formats/resolver.md. */
final class CacheFile {
    private static final int MAX_BYTES = 256 << 20;
    private static final String FORMAT = "holdfast-cache 1 ";
    private static final int HEADER_BYTES = FORMAT.length() + 64 + 1; // the checksum and a newline

    /** The cached data, and the time at which it was last known to be current. */
    record Contents(Json data, Timestamp currentAt) {
    }

    private final Path path;
    private final Json query;

    CacheFile(Path path, Json query) {
        this.path = path.toAbsolutePath();
        this.query = query.copy().put("sdk", "java");
    }

    Contents read() throws IOException {
        requireNoSpecialFile();
        requireTrusted();
        requireSize(Files.size(path));
        byte[] bytes = Files.readAllBytes(path);
        byte[] body = Arrays.copyOfRange(bytes, Math.min(HEADER_BYTES, bytes.length), bytes.length);
        require(Arrays.equals(Arrays.copyOf(bytes, HEADER_BYTES), header(body)),
                "it is damaged or has another format");
        Json json = Json.parse(body);
        require(Arrays.equals(json.get("query").encode(), query.encode()),
                "it belongs to another query or SDK");
        return new Contents(json.get("data"), Timestamp.ofWallMillis(json.number("currentAtMs")));
    }

    /** Replaces the file atomically. */
    void write(Contents contents) throws IOException {
        byte[] body = Json.object().put("query", query).put("currentAtMs", contents.currentAt().wallMillis())
                .put("data", contents.data()).encode();
        requireNoSpecialFile();
        requireSize(HEADER_BYTES + body.length);
        Path temporary = Files.createTempFile(path.getParent(), ".holdfast-", ".tmp"); // has the mode 0600
        try {
            try (var output = new FileOutputStream(temporary.toFile())) {
                output.write(header(body));
                output.write(body);
                output.getFD().sync();
            }
            Files.move(temporary, path, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(temporary);
        }
    }

    void delete() throws IOException {
        if (Files.isRegularFile(path)) {
            Files.deleteIfExists(path);
        }
    }

    void logStart(Timestamp currentAt) {
        Core.LOG.log(Level.WARNING, "starting from the cache file " + path + ", which was current "
                + currentAt.elapsedMillis() / 1000 + " s ago");
    }

    /** Returns the message for a failed operation, such as "write". */
    String describe(String operation, IOException error) {
        return "cannot " + operation + " the cache file " + path + ": " + TextFile.describe(error);
    }

    /** Adds the reason why the file is no substitute to the error of a first read. */
    RejectedException explain(RejectedException error, IOException reason) {
        return new RejectedException(error.code(), error.detail() + "; " + describe("use", reason),
                error.getCause());
    }

    private void requireNoSpecialFile() throws IOException {
        require(!Files.exists(path) || Files.isRegularFile(path), "it is not a regular file");
    }

    private void requireTrusted() throws IOException {
        var view = Files.getFileAttributeView(path, PosixFileAttributeView.class);
        if (view != null) {
            PosixFileAttributes file = view.readAttributes();
            require(!file.permissions().contains(PosixFilePermission.OTHERS_WRITE), "all users may write it");
            require(file.owner().getName().equals("root") || isProcessUser(file.owner()),
                    "it belongs to another user");
        }
    }

    /** Prefers /proc, because the user of a container often has no name. */
    private static boolean isProcessUser(UserPrincipal user) throws IOException {
        Path process = Path.of("/proc/self");
        return Files.exists(process) ? user.equals(Files.getOwner(process))
                : user.getName().equals(System.getProperty("user.name"));
    }

    private static byte[] header(byte[] body) {
        try {
            byte[] checksum = MessageDigest.getInstance("SHA-256").digest(body);
            return (FORMAT + HexFormat.of().formatHex(checksum) + "\n").getBytes(US_ASCII);
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every JVM supports SHA-256", e);
        }
    }

    private static void requireSize(long bytes) throws IOException {
        require(bytes <= MAX_BYTES, "it is larger than " + (MAX_BYTES >> 20) + " MiB");
    }

    private static void require(boolean condition, String problem) throws IOException {
        if (!condition) {
            throw new IOException(problem);
        }
    }
}
