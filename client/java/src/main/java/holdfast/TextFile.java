package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** Reads the small files that configure a client. */
final class TextFile {
    private TextFile() {
    }

    /** Returns the start of a file without a byte order mark, or throws an error that names the file. */
    static String read(String kind, Path file, int maxBytes) {
        try (InputStream input = Files.newInputStream(file)) {
            String text = new String(input.readNBytes(maxBytes), UTF_8);
            Arguments.require(text.indexOf('\0') < 0,
                    "the %s file %s is binary or UTF-16; save it as UTF-8 text", kind, file);
            return Literals.withoutByteOrderMark(text);
        } catch (IOException e) {
            throw new IllegalArgumentException(
                    "cannot read the " + kind + " file " + file + ": " + describe(e), e);
        }
    }

    /** The messages of the most common file errors contain only the path. */
    static String describe(IOException error) {
        return error instanceof NoSuchFileException ? "no such file or directory"
                : error instanceof AccessDeniedException ? "permission denied" : error.getMessage();
    }
}
