package holdfast;

import holdfast.HealthReports.Report;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;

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
    /** The reason of the deregistration, or null. */
    private volatile Reason failureReason;
    /** Orders the calls of {@link #update}, so that each call changes the result of the previous call. */
    private final ReentrantLock updating = new ReentrantLock(true);
    /** The properties of an update that has failed because of an outage, or null. */
    private final AtomicReference<Instance> deferred = new AtomicReference<>();

    /** Sends one request at a time, so that an older health cannot overwrite a newer one. */
    private final ReentrantLock mutex = new ReentrantLock(true);
    // Written under the mutex.
    /** The options and the health of the instance. */
    private final Json fields;
    private volatile Instance instance;
    /** Null until the first lease is granted. */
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
        this.instance = instance;
        fields = options.fields();
        id = instance.id();
        this.options = options;
    }

    Registration open() throws InterruptedException {
        try {
            start();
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

    private void start() throws InterruptedException {
        if (!options.outlastsOutages() || !core.outage().hasFallenBack()) {
            try {
                register(instance, core.deadline());
                return;
            } catch (RejectedException | UnknownOutcomeException e) {
                if (!options.outlastsOutages() || !codeOf(e).equals("unavailable")) {
                    throw e;
                }
                core.outage().fallBack();
            }
        }
        Core.LOG.log(Level.WARNING,
                "registering " + this + " in the background: " + core.outage().describe());
        needsRepair = true;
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
     * Changes the weight, tags, metadata, zone or version, as in {@code update(old -> old.withWeight(0))}. If
     * no member is reachable, the call fails, and the client sends the new properties after the outage. If
     * the cluster rejects the new properties, the instance keeps its old properties.
     *
     * @throws IllegalArgumentException if the function changes the ID, the address or the port
     */
    public void update(UnaryOperator<Instance> change) throws InterruptedException {
        Deadline deadline = core.deadline();
        updating.lockInterruptibly();
        try {
            Instance old = latest();
            Instance next = Objects.requireNonNull(change.apply(old), "the updated instance");
            Arguments.require(next.id().equals(id) && next.hostPort().equals(old.hostPort()),
                    "an update cannot change the ID, the address or the port; register another instance");
            try {
                core.call((Tasks.Action) () -> exclusively(deadline, () -> replace(next, deadline)));
            } catch (RejectedException | UnknownOutcomeException | InterruptedException e) {
                if (codeOf(e).equals("unavailable")) {
                    deferred.set(next);
                    requestRepair();
                }
                throw e;
            }
        } finally {
            updating.unlock();
        }
    }

    /**
     * Makes the deregistration report a failure in the cluster's events. Call this method before
     * {@link #close} or {@link #drain}. The method sends nothing and never fails. The last call counts.
     *
     * @param text a short description without secrets, of which the cluster keeps 200 bytes
     */
    public void markFailed(String text) {
        failureReason = Reason.failed(text);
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
        return call("registry/deregister", identity()).withReason(failureReason);
    }

    private Call call(String method, Json request) {
        return new Call(core, Call.Kind.IDEMPOTENT, method, request).withSequence(lease.nextSequence());
    }

    private Json write(String method, Json request, Deadline deadline) throws InterruptedException {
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
        requestRepair();
    }

    private void requestRepair() {
        needsRepair = true;
        Optional.ofNullable(lease).ifPresent(Lease::wake);
    }

    private Instance latest() {
        return Objects.requireNonNullElseGet(deferred.get(), () -> instance);
    }

    private void accepted(Report report) {
        report.addTo(fields);
        reports.accept(report);
    }

    private void requireActive() {
        if (closing.isDone()) {
            throw new ClientClosedException("registration");
        } else if (deregistered.isDone()) {
            throw new RejectedException("instance_not_found", this + " was deregistered by an operator");
        }
    }

    private void replace(Instance next, Deadline deadline) throws InterruptedException {
        requireActive();
        try {
            register(next, deadline);
        } catch (RejectedException e) {
            if (!recover(e.code())) {
                throw e;
            }
            register(next, deadline);
        }
        deferred.set(null);
    }

    /** Returns whether another registration can succeed after this error. */
    private boolean recover(String code) {
        if (code.equals("lease_not_found")) {
            lease.end("it has expired");
            return true;
        }
        return false;
    }

    private void mark(Report report, Deadline deadline) throws InterruptedException {
        requireActive();
        if (reports.isSuperseded(report)) {
            return;
        } else if (updatedAt == null) {
            defer(report); // The first registration carries the health.
            return;
        }
        try {
            write("registry/mark", report.addTo(identity()), deadline);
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

    private void register(Instance properties, Deadline deadline) throws InterruptedException {
        if (lease == null || lease.hasEnded()) {
            Optional.ofNullable(lease).map(Lease::endCause).ifPresent(this::lose);
            lease = core.leases().grant(options.ttlMillis(), deadline);
        }
        Json entry = properties.addTo(fields.copy()).put("lease", lease.id());
        Optional<Report> report = reports.pending();
        report.ifPresent(latest -> latest.addTo(entry));
        Json request = Json.object().put("service", service).putIf(revision != 0, "registeredAt", revision)
                .putIf(options.isShared(), "shared", true).put("instance", entry);
        revision = write("registry/register", request, deadline).number("revision");
        isListed = true;
        instance = properties;
        deferred.compareAndSet(properties, null);
        report.ifPresent(this::accepted);
    }

    private void maintain() throws InterruptedException {
        var backoff = Backoff.forBackground();
        while (!deregistered.isDone()) {
            if (lease != null) {
                lease.awaitRenewal(() -> needsRepair);
            }
            needsRepair = false;
            exclusively(Deadline.never(), this::repair);
            if (needsRepair || lease == null || lease.hasEnded()) {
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
        boolean needsRegistration = updatedAt == null || isLostOrOutdated() || deferred.get() != null;
        Report report = reports.pending().orElse(null);
        Instance properties = latest();
        try {
            if (needsRegistration) {
                register(properties, core.deadline());
            } else if (report != null) {
                mark(report, core.deadline());
            }
            loggedCode = "";
        } catch (RejectedException | UnknownOutcomeException e) {
            String code = codeOf(e);
            if (code.equals("instance_not_found")) {
                deregistered.complete(null);
            } else if (code.equals("unavailable")) {
                needsRepair = true;
            } else if (!recover(code)) {
                Core.LOG.log(code.equals(loggedCode) ? Level.DEBUG : Level.WARNING,
                        (updatedAt == null ? "lost the registration of " : "cannot update ") + this + ": "
                        + e.getMessage());
                loggedCode = code;
                // Rejected properties or an invalid note would block every registration.
                if (code.equals("disk_full")
                        || !code.equals("not_holder") && deferred.compareAndSet(properties, null)) {
                    needsRepair = true;
                } else if (code.equals("invalid_argument")) {
                    reports.discard(report);
                }
            }
        }
    }

    private boolean isLostOrOutdated() {
        Lease.Renewal renewal = lease.lastRenewal();
        boolean isNewer = renewal.sent().isAfter(updatedAt);
        if (lease.hasEnded()) {
            lose(lease.endCause());
        } else if (isNewer && renewal.instances() == 0) {
            lose("another client has replaced or deregistered the instance");
        }
        return !isListed || isNewer && renewal.sequence() < updatedSequence;
    }

    /** An instance that disappears only with its lease counts as lost, and may keep receiving traffic. */
    private Void deregister() throws InterruptedException {
        exclusively(Deadline.never(), () -> {
            if (lease == null) {
                return;
            }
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
