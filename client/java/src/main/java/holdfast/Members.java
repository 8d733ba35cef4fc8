package holdfast;

import java.net.URI;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The known addresses. The client uses one until it fails, and then the one that failed longest ago. */
final class Members {
    private static final Pattern ENDPOINT = Pattern.compile("(?i)(?:https?://)?([^/?#]+:\\d{1,5})/?");

    private final List<String> configured;
    /** The order of each address's last failure, or 0. The configured addresses come first and win ties. */
    private final Map<String, Long> lastFailures = new LinkedHashMap<>();
    private long failures;
    private String current;

    Members(List<String> configured) {
        this.configured = configured;
        configured.forEach(address -> lastFailures.put(address, 0L));
        current = configured.get(0);
    }

    /** Reduces an endpoint to HOST:PORT. The result is empty if java.net.http cannot use the endpoint. */
    static Optional<String> address(String endpoint) {
        Matcher match = ENDPOINT.matcher(endpoint);
        try {
            int port = match.matches() ? URI.create("http://" + match.group(1)).getPort() : 0;
            return port > 0 && port <= 65_535 ? Optional.of(match.group(1)) : Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    synchronized String current() {
        return current;
    }

    synchronized boolean hasSeveral() {
        return lastFailures.size() > 1;
    }

    synchronized void report(String address, Failure failure) {
        if (failure.needsAnotherMember()) {
            lastFailures.replace(address, ++failures);
            if (address.equals(current)) {
                move();
            }
        }
    }

    synchronized void discovered(List<String> endpoints) {
        List<String> listed = endpoints.stream().flatMap(endpoint -> address(endpoint).stream()).toList();
        if (listed.isEmpty()) {
            return;
        }
        lastFailures.keySet().removeIf(known -> !configured.contains(known) && !listed.contains(known));
        listed.forEach(address -> lastFailures.putIfAbsent(address, 0L));
        if (!lastFailures.containsKey(current)) {
            move();
        }
    }

    private void move() {
        current = Collections.min(lastFailures.entrySet(), Map.Entry.comparingByValue()).getKey();
    }
}
