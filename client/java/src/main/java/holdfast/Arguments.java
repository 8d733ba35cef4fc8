package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;

/** Checks of the arguments of the public API. */
final class Arguments {
    private Arguments() {
    }

    static void require(boolean condition, String format, Object... values) {
        if (!condition) {
            throw new IllegalArgumentException(String.format(Locale.ROOT, format, values));
        }
    }

    /** Rejects text that UTF-8 would silently change. */
    static String text(String subject, String text) {
        require(UTF_8.newEncoder().canEncode(Objects.requireNonNull(text, subject)),
                "%s contains an unpaired surrogate, which UTF-8 cannot encode", subject);
        return text;
    }

    static String name(String subject, String name) {
        require(!text(subject, name).isEmpty(), "%s is empty, but needs at least 1 character", subject);
        return name;
    }

    static Path file(String subject, Path path) {
        Path name = Objects.requireNonNull(path, subject).getFileName();
        require(name != null && !name.toString().isEmpty(), "%s \"%s\" needs a file name", subject, path);
        return path;
    }

    static byte[] value(String value) {
        return text("the value", value).getBytes(UTF_8);
    }

    static long atLeast(String subject, long number, long minimum) {
        require(number >= minimum, "%s must be at least %d, not %d", subject, minimum, number);
        return number;
    }

    static long millis(String subject, Duration duration, long minimum) {
        require(Objects.requireNonNull(duration, subject).compareTo(Duration.ofMillis(minimum)) >= 0,
                "%s must be at least %d ms, not %s", subject, minimum, duration);
        boolean isHuge = duration.compareTo(Duration.ofMillis(Deadline.MAX_MILLIS)) > 0;
        return isHuge ? Deadline.MAX_MILLIS : duration.toMillis();
    }
}
