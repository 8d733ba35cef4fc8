package holdfast;

import java.lang.System.Logger.Level;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;

/**
 * A registered service instance. The client registers the instance again after a lost lease, but not after an
 * operator has deregistered it.
 */
public final class Registration implements AutoCloseable {
    private static final long RETRY_MILLIS = 200;
    /** A server socket that listens on all interfaces reports one of these addresses. */
    private static final Set<String> WILDCARDS = Set.of("0.0.0.0", "::", "[::]", "0:0:0:0:0:0:0:0");

    private final Core core;
    private final String service;
    private final String id;
    private final long ttlMillis;
    private final CompletableFuture<Void> deregistered = new CompletableFuture<>();
    private final CompletableFuture<Void> closing = new CompletableFuture<>();
    private final CompletableFuture<Void> closed = new CompletableFuture<>();
    private final Runnable stop = () -> closing.complete(null);

    /** Sends one request at a time, so that an older health cannot overwrite a newer one. */
    private final ReentrantLock mutex = new ReentrantLock();
    // Written under the mutex.
    private final Json instance;
    private volatile Lease lease;
    private volatile boolean isListed;
    private boolean isHealthPending;
    private long revision;
    private Timestamp listedSince;

    Registration(Core core, String service, Instance instance, RegisterOptions options) {
        this.core = core;
        this.service = Arguments.name("the service name", service);
        Arguments.require(!WILDCARDS.contains(instance.address()),
                "%s is a wildcard address; use the address that other machines connect to",
                instance.address());
        this.instance = instance.addTo(options.fields());
        id = instance.id();
        ttlMillis = options.ttlMillis();
    }

    Registration open() throws InterruptedException {
        try {
            register();
            core.onClose(stop);
        } catch (InterruptedException | RuntimeException e) {
            if (lease != null) {
                core.leases().dispose(lease, deregistration());
            }
            throw e;
        }
        CompletableFuture<Void> maintenance = core.tasks().start(this::maintain);
        closing.thenRun(() -> {
            maintenance.cancel(true);
            core.background(this::deregister).whenComplete((none, error) -> closed.complete(null));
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
        Json request = Json.object().put("health", health.json())
                .put("note", Arguments.text("the note", note));
        core.call((Tasks.Action) () -> exclusively(() -> mark(request)));
    }

    /** The asynchronous variant of {@link #setHealth(Health)}. */
    public CompletableFuture<Void> setHealthAsync(Health health) {
        return core.tasks().start(() -> setHealth(health));
    }

    /**
     * Deregisters the instance. This method also works in an interrupted thread. If no member is reachable,
     * it returns after the client's timeout, and the instance is removed after its TTL at the latest.
     */
    @Override
    public void close() {
        stop.run();
        closed.join();
    }

    private void exclusively(Tasks.Action action) throws InterruptedException {
        mutex.lockInterruptibly();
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
        return new Call(core, Call.Kind.IDEMPOTENT, "registry/deregister", identity());
    }

    private void mark(Json report) throws InterruptedException {
        if (closing.isDone()) {
            throw new ClientClosedException("registration");
        } else if (deregistered.isDone()) {
            throw new RejectedException("instance_not_found", this + " was deregistered by an operator");
        }
        Json request = identity().put("health", report.get("health")).put("note", report.get("note"));
        try {
            new Call(core, Call.Kind.IDEMPOTENT, "registry/mark", request).run();
            remember(report, false);
        } catch (UnknownOutcomeException | InterruptedException e) {
            remember(report, true);
            throw e;
        } catch (RejectedException e) {
            boolean isUnlisted =
                    e.is("service_not_found", "instance_not_found", "lease_not_found", "not_holder");
            if (isUnlisted || e.is("unavailable")) {
                remember(report, true);
            }
            if (!isUnlisted) { // Otherwise the next registration carries the health.
                throw e;
            }
        }
    }

    private void remember(Json report, boolean isPending) {
        instance.put("health", report.get("health")).put("note", report.get("note"));
        isHealthPending = isPending;
    }

    private void register() throws InterruptedException {
        if (lease == null || lease.hasEnded()) {
            lease = core.leases().grant(ttlMillis);
        }
        Json request = Json.object().put("service", service).putIf(revision != 0, "registeredAt", revision)
                .put("instance", instance.put("lease", lease.id()));
        Json response = new Call(core, Call.Kind.IDEMPOTENT, "registry/register", request).run();
        revision = response.number("revision");
        listedSince = Timestamp.now();
        isListed = true;
        isHealthPending = false;
    }

    private void maintain() throws InterruptedException {
        while (!deregistered.isDone()) {
            Optional<Lease.Renewal> renewal = lease.awaitRenewal();
            exclusively(() -> {
                if (renewal.isEmpty() || renewal.get().instances() == 0
                        && renewal.get().sent().isAfter(listedSince)) {
                    isListed = false;
                }
                if (!isListed || isHealthPending) {
                    registerAgain();
                }
            });
            if (lease.hasEnded()) {
                Thread.sleep(RETRY_MILLIS);
            }
        }
        Core.LOG.log(Level.WARNING, this + " was deregistered by an operator, and will not register again");
        core.leases().dispose(lease);
    }

    /** After a failure, the next renewal or the end of the lease causes another attempt. */
    private void registerAgain() throws InterruptedException {
        try {
            register();
        } catch (RejectedException | UnknownOutcomeException e) {
            switch (e instanceof RejectedException rejection ? rejection.code() : "unavailable") {
                case "instance_not_found" -> {
                    isListed = false;
                    deregistered.complete(null);
                }
                case "lease_not_found" -> lease.end("it has expired");
                case "not_enabled" -> revision = 0;
                case "unavailable" -> Core.LOG.log(Level.DEBUG, "cannot register " + this, e);
                default -> Core.LOG.log(Level.WARNING, "cannot register " + this + ": " + e.getMessage());
            }
        }
    }

    /** An instance that disappears only with its lease counts as lost, and may keep receiving traffic. */
    private Void deregister() throws InterruptedException {
        exclusively(() -> {
            try {
                deregistration().run();
                core.leases().dispose(lease);
            } catch (HoldfastException e) {
                core.leases().dispose(lease, deregistration());
            }
        });
        return null;
    }

    @Override
    public String toString() {
        return "instance " + id + " of service " + service;
    }
}
