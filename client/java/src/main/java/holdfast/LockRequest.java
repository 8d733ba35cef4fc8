package holdfast;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The parameters of a lock request. Its time limits count from the application's call.
 *
 * @param isTry whether the caller needs to distinguish a busy lock, which is lock_held, from an outage
 * @param deadline limits all steps of the request
 */
record LockRequest(String name, LockOptions options, LockTerms terms, boolean isTry, boolean queues,
        Deadline waitLimit, Deadline deadline) {
    static final String OWNER = hostName() + ":" + ProcessHandle.current().pid();
    /** The cluster's clock can lag during an election, so a bounded wait also ends locally. */
    private static final long GRACE_MILLIS = 500;
    /** Lets even a wait limit of zero acquire a free lock. */
    private static final long ZERO_WAIT_MILLIS = 1500;

    static LockRequest waiting(String name, LockOptions options) {
        return queued(name, options, false);
    }

    static LockRequest trying(String name, LockOptions options, Deadline timeout) {
        LockRequest queued = queued(name, options, true);
        return options.hasMaxWait() && options.waitMillis() > 0 ? queued
                : new LockRequest(name, options, queued.terms, true, false, timeout, timeout);
    }

    private static LockRequest queued(String name, LockOptions options, boolean isTry) {
        long wait = Objects.requireNonNull(options, "options").waitMillis();
        Json fields = options.fields();
        Arguments.require(!options.isReentrant() || !fields.has("once"),
                "a run is granted only once, so its request cannot be reentrant; remove one of the options");
        LockTerms terms = LockTerms.of(Arguments.name("the lock name", name), fields);
        return new LockRequest(name, options, terms, isTry, true, Deadline.in(wait),
                Deadline.in(wait == 0 ? ZERO_WAIT_MILLIS : wait + GRACE_MILLIS));
    }

    boolean isBounded() {
        return waitLimit.totalMillis() < Deadline.MAX_MILLIS;
    }

    boolean runsOnce() {
        return options.fields().has("once");
    }

    Json json(Claims.Key key, long sequence, Nesting nesting, boolean defersRun) {
        Json fields = key.addTo(options.fields()).put("queue", queues);
        nesting.addTo(fields.put("sequence", sequence).putIf(defersRun, "deferRun", true), this);
        return Json.object().put("acquire", fields.putIf(!fields.has("owner"), "owner", OWNER)
                .putIf(queues && isBounded(), "waitMs", Math.max(1, waitLimit.remainingMillis())));
    }

    /** Avoids InetAddress.getLocalHost(), which can wait for a DNS server. */
    private static String hostName() {
        try {
            return Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).get(0);
        } catch (IOException e) {
            return Stream.of("HOSTNAME", "COMPUTERNAME").map(System::getenv).filter(Objects::nonNull)
                    .findFirst().orElse("localhost");
        }
    }
}
