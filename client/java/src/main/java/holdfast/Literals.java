package holdfast;

import java.math.BigDecimal;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses settings and variables as people write them. A malformed text yields an empty result. */
final class Literals {
    private static final Pattern INTEGER = Pattern.compile("[+-]?\\d+");
    private static final Pattern DECIMAL = Pattern.compile("[+-]?(\\d+(\\.\\d*)?|\\.\\d+)([eE][+-]?\\d+)?");
    private static final Pattern DURATION = Pattern.compile(
            "(?=.)(?:Nd)?(?:Nh)?(?:Nm)?(?:Ns)?(?:Nms)?|N".replace("N", "(\\d{1,64}(?:\\.\\d{1,64})?)"));
    private static final long[] UNIT_MILLIS = {86_400_000, 3_600_000, 60_000, 1000, 1, 1000};

    private Literals() {
    }

    static String withoutByteOrderMark(String text) {
        return text.startsWith("\uFEFF") ? text.substring(1) : text;
    }

    static String trim(String text) {
        return withoutByteOrderMark(text.strip()).strip();
    }

    static Optional<Long> integer(String text) {
        try {
            return Optional.of(text).filter(INTEGER.asMatchPredicate()).map(Long::valueOf);
        } catch (NumberFormatException e) {
            return Optional.empty();
        }
    }

    static Optional<Double> decimal(String text) {
        return Optional.of(text).filter(DECIMAL.asMatchPredicate()).map(Double::valueOf)
                .filter(Double::isFinite);
    }

    static Optional<Boolean> bool(String text) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "true", "yes", "on", "1" -> Optional.of(true);
            case "false", "no", "off", "0" -> Optional.of(false);
            default -> Optional.empty();
        };
    }

    /** Accepts the durations of the holdfast command: 500ms, 1.5s, 1m30s, 2d, or a number of seconds. */
    static Optional<Duration> duration(String text) {
        Matcher match = DURATION.matcher(text);
        if (!match.matches()) {
            return Optional.empty();
        }
        try {
            long millis = 0;
            for (int i = 0; i < UNIT_MILLIS.length; i++) {
                var count = new BigDecimal(Objects.requireNonNullElse(match.group(i + 1), "0"));
                long part = count.multiply(BigDecimal.valueOf(UNIT_MILLIS[i])).longValueExact();
                millis = Math.addExact(millis, part);
            }
            return Optional.of(Duration.ofMillis(millis));
        } catch (ArithmeticException e) {
            return Optional.empty();
        }
    }
}
