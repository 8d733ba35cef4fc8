package holdfast;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.stream.Stream;

/** One request for a lock, which either yields a hold or leaves no claim and no lease behind. */
final class Acquisition {
    private static final String OWNER = hostName() + ":" + ProcessHandle.current().pid();
    private static final long HEARTBEAT_MILLIS = 1000;
    /** The cluster's clock can lag during an election, so a bounded wait also ends locally. */
    private static final long GRACE_MILLIS = 500;
    /** Lets even a wait limit of zero acquire a free lock. */
    private static final long MIN_ATTEMPT_MILLIS = 1500;

    private final Core core;
    private final String name;
    private final LockOptions options;
    private final boolean queues;
    private final Deadline waitLimit;
    private long token;

    Acquisition(Core core, String name, LockOptions options, boolean queues) {
        this.core = core;
        this.name = Arguments.name("the lock name", name);
        this.options = Objects.requireNonNull(options, "options");
        this.queues = queues;
        waitLimit = Deadline.in(options.waitMillis());
    }

    /** Fails if no member is reachable at the start, but outlasts outages once the request is waiting. */
    Hold run() throws InterruptedException {
        boolean outlastsOutages = options.fields().text("mode").equals("candidate");
        var backoff = new Backoff();
        while (true) {
            try {
                return claim(core.leases().inTurn(waitLimit, () -> core.leases().grant(options.ttlMillis())));
            } catch (RejectedException e) {
                if (!e.is("lease_not_found") && !(outlastsOutages && e.is("unavailable"))) {
                    throw e;
                } else if (!queues) {
                    throw new RejectedException("unavailable",
                            "the lease ended before lock \"" + name + "\" was granted; use a longer TTL");
                } else if (waitLimit.hasPassed()) {
                    throw timedOut();
                }
                Core.LOG.log(Level.INFO, "still waiting for lock \"" + name + "\": " + e.getMessage());
                outlastsOutages = true;
                backoff.pause(waitLimit);
            }
        }
    }

    private Hold claim(Lease lease) throws InterruptedException {
        Deadline deadline = Deadline.in(!queues ? core.timeoutMillis()
                : Math.max(waitLimit.remainingMillis() + GRACE_MILLIS, MIN_ATTEMPT_MILLIS));
        var stream = new EventStream(core, HEARTBEAT_MILLIS, true);
        boolean isHeld = false;
        try {
            if (stream.run("streams/acquire", () -> request(lease), this::handle, deadline)) {
                var hold = new Hold(core, name, token, lease);
                isHeld = hold.start(deadline);
                if (isHeld) {
                    return hold;
                }
            }
            if (options.fields().has("once") && (token != 0 || !queues)) {
                throw new UnknownOutcomeException(
                        "the run may have been used up, although lock \"" + name + "\" is not held");
            } else if (lease.hasEnded()) {
                throw new RejectedException("lease_not_found", lease.endCause());
            }
            throw queues ? timedOut() : stream.unavailable();
        } finally {
            if (!isHeld) {
                Hold.cancel(core, name, lease);
            }
        }
    }

    private Json request(Lease lease) {
        Json fields = options.fields();
        boolean isBounded = queues && options.waitMillis() < Deadline.MAX_MILLIS;
        return Json.object().put("acquire", fields.put("lock", name).put("lease", lease.id())
                .put("attempt", Hold.ATTEMPT).put("queue", queues).putIf(!fields.has("owner"), "owner", OWNER)
                .putIf(isBounded, "waitMs", waitLimit.remainingMillis()));
    }

    private boolean handle(String event, Json data) {
        boolean isGranted = event.equals("granted");
        if (isGranted) {
            token = data.number("token");
        }
        return isGranted;
    }

    private RejectedException timedOut() {
        return new RejectedException("wait_timed_out",
                "lock \"" + name + "\" was not acquired within " + options.waitMillis() + " ms");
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
