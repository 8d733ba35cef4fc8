package holdfast;

import holdfast.HealthReports.Report;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/**
 * A registered service instance. The client registers the instance again after a lost lease, but not after an
 * operator has deregistered it.
 */
public final class Registration implements AutoCloseable {
    /** A server socket that listens on all interfaces reports one of these addresses. */
    private static final Set<String> WILDCARDS = Set.of("0.0.0.0", "::", "[::]", "0:0:0:0:0:0:0:0");
    private static final Set<String> NOT_LISTED =
            Set.of("service_not_found", "instance_not_found", "lease_not_found", "not_holder");

    private final Core core;
    private final String service;
    private final String id;
    private final RegisterOptions options;
    private final CompletableFuture<Void> deregistered = new CompletableFuture<>();
    private final CompletableFuture<Void> closing = new CompletableFuture<>();
    /** Completes with the error of the deregistration, or with null. */
    private final CompletableFuture<Throwable> closed = new CompletableFuture<>();
    private final Runnable stop = () -> closing.complete(null);
    private final HealthReports reports = new HealthReports();
    private volatile boolean needsRepair;

    /** Sends one request at a time, so that an older health cannot overwrite a newer one. */
    private final ReentrantLock mutex = new ReentrantLock(true);
    // Written under the mutex.
    private final Json instance;
    private volatile Lease lease;
    private volatile boolean isListed;
    private String loggedCode = "";
    private long revision;
    /** The time and the sequence number of the last registration or health report that succeeded. */
    private Timestamp updatedAt;
    private long updatedSequence;

    Registration(Core core, String service, Instance instance, RegisterOptions options) {
        this.core = core;
        this.service = Arguments.name("the service name", service);
        Arguments.require(!WILDCARDS.contains(instance.address()),
                "%s is a wildcard address; use the address that other machines connect to",
                instance.address());
        this.instance = instance.addTo(options.fields());
        id = instance.id();
        this.options = options;
    }

    Registration open() throws InterruptedException {
        try {
            register();
            core.onClose(stop);
        } catch (InterruptedException | RuntimeException e) {
            if (lease != null) {
                core.leases().dispose(lease, deregistration()::run);
            }
            throw e;
        }
        CompletableFuture<Void> maintenance = core.tasks().start(this::maintain);
        closing.thenRun(() -> {
            maintenance.cancel(true);
            core.background(this::deregister).whenComplete((none, error) -> closed.complete(error));
            core.forget(stop);
        });
        return this;
    }

    /** Returns whether the instance is registered, as far as the client knows. */
    public boolean isRegistered() {
        return isListed && !closing.isDone() && lease.isSafe();
    }

    /** Runs a callback on a thread of the client when an operator has deregistered the instance. */
    public void onDeregistered(Runnable callback) {
        core.callBack(deregistered, callback);
    }

    /** Reports the instance's health without a note. */
    public void setHealth(Health health) throws InterruptedException {
        setHealth(health, "");
    }

    /**
     * Reports the instance's health, with a note for operators. If no member is reachable, the call fails,
     * and the client sends the health after the outage.
     *
     * @throws RejectedException with {@code instance_not_found} if an operator has deregistered the instance
     */
    public void setHealth(Health health, String note) throws InterruptedException {
        send(reports.create(health, note), core.deadline());
    }

    /** The asynchronous variant of {@link #setHealth(Health)}. */
    public CompletableFuture<Void> setHealthAsync(Health health) {
        var report = reports.create(health, "");
        Deadline deadline = core.deadline();
        return core.tasks().start(() -> send(report, deadline));
    }

    /**
     * Deregisters the instance, and then waits so that callers can notice. Keep serving until this method
     * returns. If the deregistration fails, the method waits too, and then throws the error.
     */
    public void drain(Duration wait) throws InterruptedException {
        long millis = Arguments.millis("the wait", wait, 0);
        stop.run();
        Throwable error = Tasks.await(closed.copy());
        Thread.sleep(millis);
        if (error instanceof RuntimeException failure) {
            throw failure;
        }
    }

    /** The asynchronous variant of {@link #drain}. Cancelling the future ends only the wait. */
    public CompletableFuture<Void> drainAsync(Duration wait) {
        return core.tasks().start(() -> drain(wait));
    }

    /**
     * Deregisters the instance. This method also works in an interrupted thread. If no member is reachable,
     * it returns after the client's timeout, and the instance is removed after its TTL at the latest.
     */
    @Override
    public void close() {
        stop.run();
        core.tasks().finish(() -> Tasks.completes(closed, core.deadline()));
    }

    private void exclusively(Deadline deadline, Tasks.Action action) throws InterruptedException {
        if (!mutex.tryLock(deadline.remainingMillis(), TimeUnit.MILLISECONDS)) {
            throw deadline.unavailable(core.outage().describe());
        }
        try {
            action.perform();
        } finally {
            mutex.unlock();
        }
    }

    private Json identity() {
        return Json.object().put("service", service).put("id", id).put("lease", lease.id());
    }

    private Call deregistration() {
        return call("registry/deregister", identity());
    }

    private Call call(String method, Json request) {
        return new Call(core, Call.Kind.IDEMPOTENT, method, request).orderedBy(lease, lease.nextSequence());
    }

    private Json update(String method, Json request, Deadline deadline) throws InterruptedException {
        Call call = call(method, request);
        Json response = call.run(deadline);
        updatedAt = core.clock().now();
        updatedSequence = call.sequence();
        return response;
    }

    private void send(Report report, Deadline deadline) throws InterruptedException {
        Objects.requireNonNull(report.health(), "health");
        Arguments.text("the note", report.note());
        try {
            core.call((Tasks.Action) () -> exclusively(deadline, () -> mark(report, deadline)));
        } catch (RejectedException | UnknownOutcomeException | InterruptedException e) {
            if (codeOf(e).equals("unavailable")) {
                defer(report);
            }
            throw e;
        }
    }

    private static String codeOf(Exception error) {
        return error instanceof RejectedException rejection ? rejection.code() : "unavailable";
    }

    private void defer(Report report) {
        reports.defer(report);
        needsRepair = true;
        lease.wake();
    }

    private void accepted(Report report) {
        report.addTo(instance);
        reports.accept(report);
    }

    private void mark(Report report, Deadline deadline) throws InterruptedException {
        if (closing.isDone()) {
            throw new ClientClosedException("registration");
        } else if (deregistered.isDone()) {
            throw new RejectedException("instance_not_found", this + " was deregistered by an operator");
        } else if (reports.isSuperseded(report)) {
            return;
        }
        try {
            update("registry/mark", report.addTo(identity()), deadline);
            accepted(report);
        } catch (RejectedException e) {
            if (!NOT_LISTED.contains(e.code())) {
                throw e;
            }
            lose(e.detail());
            defer(report); // The next registration carries the health.
        }
    }

    private void lose(String reason) {
        if (isListed && !closing.isDone()) {
            Core.LOG.log(Level.WARNING, "lost the registration of " + this + ": " + reason);
        }
        isListed = false;
    }

    private void register() throws InterruptedException {
        Deadline deadline = core.deadline();
        if (lease == null || lease.hasEnded()) {
            lease = core.leases().grant(options.ttlMillis(), deadline);
        }
        Json fields = instance.copy().put("lease", lease.id());
        Optional<Report> report = reports.pending();
        report.ifPresent(latest -> latest.addTo(fields));
        Json request = Json.object().put("service", service).putIf(revision != 0, "registeredAt", revision)
                .putIf(options.isShared(), "shared", true).put("instance", fields);
        revision = update("registry/register", request, deadline).number("revision");
        isListed = true;
        report.ifPresent(this::accepted);
    }

    private void maintain() throws InterruptedException {
        var backoff = Backoff.forBackground();
        while (!deregistered.isDone()) {
            lease.awaitRenewal(() -> needsRepair);
            needsRepair = false;
            exclusively(Deadline.never(), this::repair);
            if (needsRepair || lease.hasEnded()) {
                Tasks.await(core.outage().pause(Backoff.jitter(backoff.nextMillis())));
            } else {
                backoff.reset();
            }
        }
        Core.LOG.log(Level.WARNING, this + " was deregistered by an operator, and will not register again");
        core.leases().dispose(lease);
    }

    /** Registers again, or sends the pending report. Each renewal causes another attempt. */
    private void repair() throws InterruptedException {
        Lease.Renewal renewal = lease.lastRenewal();
        boolean isNewer = renewal.sent().isAfter(updatedAt);
        boolean isOutdated = isNewer && renewal.isOutdated(updatedSequence);
        if (lease.hasEnded()) {
            lose(lease.endCause());
        } else if (isNewer && renewal.instances() == 0) {
            lose("another client has replaced or deregistered the instance");
        }
        Report report = reports.pending().orElse(null);
        try {
            if (!isListed || isOutdated) {
                register();
            } else if (report != null) {
                mark(report, core.deadline());
            }
            loggedCode = "";
        } catch (RejectedException | UnknownOutcomeException e) {
            String code = codeOf(e);
            switch (code) {
                case "instance_not_found" -> deregistered.complete(null);
                case "lease_not_found" -> lease.end("it has expired");
                case "not_enabled" -> revision = 0;
                case "unavailable" -> needsRepair = true;
                default -> {
                    Core.LOG.log(code.equals(loggedCode) ? Level.DEBUG : Level.WARNING,
                            "cannot update " + this + ": " + e.getMessage());
                    loggedCode = code;
                    if (code.equals("disk_full")) {
                        needsRepair = true;
                    }
                    if (code.equals("invalid_argument")) { // An invalid note would block every registration.
                        reports.discard(report);
                    }
                }
            }
        }
    }

    /** An instance that disappears only with its lease counts as lost, and may keep receiving traffic. */
    private Void deregister() throws InterruptedException {
        exclusively(Deadline.never(), () -> {
            Call call = deregistration();
            try {
                call.run(core.deadline());
                core.leases().dispose(lease);
            } catch (HoldfastException e) {
                core.leases().dispose(lease, call::run);
                if (!NOT_LISTED.contains(codeOf(e))) {
                    throw e;
                }
            }
        });
        return null;
    }

    @Override
    public String toString() {
        return "instance " + id + " of service " + service;
    }
}
