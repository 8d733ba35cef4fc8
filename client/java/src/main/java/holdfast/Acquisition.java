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
    private static final long ZERO_WAIT_MILLIS = 1500;

    private final Core core;
    private final String name;
    private final LockOptions options;
    /** Whether the caller needs to distinguish a busy lock, which is lock_held, from an outage. */
    private final boolean isTry;
    private final boolean queues;
    private final Deadline waitLimit;
    /** Limits all steps of the request. */
    private final Deadline deadline;
    private long token;
    /** Whether the cluster may have granted the lock to any lease of this request. */
    private boolean mayBeGranted;
    private boolean wasBusy;

    Acquisition(Core core, String name, LockOptions options, boolean waits) {
        this.core = core;
        this.name = Arguments.name("the lock name", name);
        this.options = Objects.requireNonNull(options, "options");
        long wait = options.waitMillis();
        isTry = !waits;
        queues = waits || options.hasMaxWait() && wait > 0;
        waitLimit = Deadline.in(wait);
        deadline = queues ? Deadline.in(wait == 0 ? ZERO_WAIT_MILLIS : wait + GRACE_MILLIS) : core.deadline();
    }

    Hold run() throws InterruptedException {
        core.callbacks().reserve(1); // onLost must also run when the process cannot start threads.
        try {
            return acquire();
        } catch (RejectedException e) {
            if (mayBeGranted && options.fields().has("once")) {
                throw new UnknownOutcomeException("the run may have been used up, although lock \"" + name
                        + "\" is not held: " + e.getMessage());
            } else if (isTry && e.is("wait_timed_out")) {
                throw new RejectedException(wasBusy ? "lock_held" : "unavailable", e.detail());
            }
            throw e;
        }
    }

    /** Fails if no member is reachable at the start, but outlasts outages once the request is waiting. */
    private Hold acquire() throws InterruptedException {
        boolean outlastsOutages = options.fields().text("mode").equals("candidate");
        var backoff = new Backoff();
        while (true) {
            try {
                return claim(core.leases().inTurn(deadline.halfway(),
                        () -> core.leases().grant(options.ttlMillis(), stepDeadline())));
            } catch (RejectedException e) {
                if (queues && waitLimit.hasPassed() && e.is("lease_not_found", "unavailable")) {
                    throw new RejectedException("wait_timed_out", "lock \"" + name
                            + "\" was not acquired within " + options.waitMillis() + " ms: " + e.detail());
                } else if (!e.is("lease_not_found") && !(outlastsOutages && e.is("unavailable"))) {
                    throw e;
                } else if (!queues) {
                    throw new RejectedException("unavailable",
                            "the lease ended before lock \"" + name + "\" was granted; use a longer TTL");
                }
                Core.LOG.log(e.is("unavailable") ? Level.DEBUG : Level.INFO,
                        "still waiting for lock \"" + name + "\": " + e.getMessage());
                outlastsOutages = true;
                backoff.pause(waitLimit);
            }
        }
    }

    private Hold claim(Lease lease) throws InterruptedException {
        var stream = new EventStream(core, HEARTBEAT_MILLIS, true);
        boolean isHeld = false;
        try {
            if (stream.run("streams/acquire", () -> request(lease), this::handle, deadline)) {
                mayBeGranted = true;
                var hold = new Hold(core, name, token, lease);
                isHeld = hold.start(deadline);
                if (isHeld) {
                    return hold;
                }
            }
            throw lease.hasEnded() ? new RejectedException("lease_not_found", lease.endCause())
                    : deadline.unavailable(stream.describeFailure());
        } catch (RejectedException e) {
            boolean isDenied = e.is("lock_held", "wait_timed_out");
            if (stream.isAmbiguous() && !mayBeGranted && options.fields().has("once")) {
                // A retry would have returned an earlier grant, unless an operator has unlocked that grant.
                mayBeGranted = !isDenied || !core.leases().isRenewable(lease, stepDeadline());
            }
            wasBusy |= isDenied || stream.isEstablished();
            throw e;
        } finally {
            if (!isHeld) {
                Hold.cancel(core, name, lease);
            }
        }
    }

    private Deadline stepDeadline() {
        return deadline.atMost(core.deadline().totalMillis());
    }

    private Json request(Lease lease) {
        Json fields = options.fields();
        boolean isBounded = queues && options.waitMillis() < Deadline.MAX_MILLIS;
        return Json.object().put("acquire", fields.put("lock", name).put("lease", lease.id())
                .put("attempt", Hold.ATTEMPT).put("queue", queues).putIf(!fields.has("owner"), "owner", OWNER)
                .putIf(isBounded, "waitMs", Math.max(1, waitLimit.remainingMillis())));
    }

    private boolean handle(String event, Json data) {
        boolean isGranted = event.equals("granted");
        if (isGranted) {
            token = data.number("token");
        }
        return isGranted;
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
