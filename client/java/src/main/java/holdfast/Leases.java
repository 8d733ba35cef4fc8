package holdfast;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Grants, renews and revokes leases. Renewals have their own threads and connections, on which application
 * code never runs. The scheduling thread does no I/O, so a hung request cannot delay the report of a loss.
 */
final class Leases {
    static final long MIN_TTL_MILLIS = 100;
    static final long DEFAULT_TTL_MILLIS = 10_000;
    private static final int MAX_BATCH = 10_000;
    /** Timers stop during a suspend, so the scheduler reads the clocks at least this often. */
    private static final long MAX_SLEEP_MILLIS = 500;
    private static final long MIN_ATTEMPT_MILLIS = 100;
    /** The scheduler and one request keep running when the process cannot start threads. */
    private static final int RESERVED_THREADS = 2;

    private final Core core;
    private final Threads.Pool pool;
    private final Tasks tasks;
    private final Transport transport;
    private final LockLeases idle;
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    /** The earliest time of each lease's next attempt, which is never while an attempt is running. */
    private final Map<Lease, Deadline> schedule = new HashMap<>();
    private Deadline nextScan = Deadline.in(0);
    private boolean isScheduling;
    private boolean isClosed;

    Leases(Core core, Config config, Threads.Pool pool) {
        this.core = core;
        this.pool = pool;
        tasks = new Tasks(pool);
        transport = new Transport(config.tls(), Route.Pool.RENEWALS);
        idle = new LockLeases(core);
    }

    LockLeases idle() {
        return idle;
    }

    /**
     * If the caller gives up, the request finishes in the background and its lease is revoked. Closing the
     * connection would leak the lease, because only the response contains the ID.
     */
    Lease grant(long ttlMillis, Deadline deadline) throws InterruptedException {
        Call call = grantCall(ttlMillis);
        if (deadline.hasPassed()) {
            throw call.unavailable(deadline);
        }
        var result = new CompletableFuture<Lease>();
        core.background((Tasks.Action) () -> {
            Lease lease = grant(call, core.deadline());
            if (!result.complete(lease)) {
                dispose(lease);
            }
        }).whenComplete((none, error) -> Optional.ofNullable(error).ifPresent(result::completeExceptionally));
        try {
            if (!Tasks.completes(result, deadline)) {
                result.completeExceptionally(call.unavailable(deadline));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // The next step resolves the race with the response.
        }
        call.abandon();
        return Tasks.await(result);
    }

    /** Grants a lease for which several callers can wait. */
    CompletableFuture<Lease> grantAsync(long ttlMillis) {
        return core.background(() -> grant(grantCall(ttlMillis), core.deadline()));
    }

    Call grantCall(long ttlMillis) {
        return new Call(core, Call.Kind.READ, "leases/grant", Json.object().put("ttlMs", ttlMillis));
    }

    Lease grant(Call call, Deadline deadline) throws InterruptedException {
        pool.reserve(RESERVED_THREADS);
        Timestamp sent = Timestamp.now();
        Json granted = call.run(deadline);
        var lease = new Lease(granted.number("lease"), granted.number("ttlMs"), sent);
        add(lease);
        return lease;
    }

    /** Returns whether the cluster confirms that the lease has neither expired nor been unlocked. */
    boolean isRenewable(Lease lease, Deadline deadline) throws InterruptedException {
        Json request = Json.object().put("leases", List.of(lease.id()));
        try {
            Json response = new Call(core, Call.Kind.READ, "leases/keepAlive", request).run(deadline);
            return response.list("ttlMs").stream().anyMatch(ttl -> ttl.number() > 0);
        } catch (RejectedException e) {
            return false;
        }
    }

    /** Stops the renewals, and revokes the lease in the background after the given requests. */
    void dispose(Lease lease, Call... before) {
        lease.end("it was released");
        revoke(lease.id(), Deadline.in(Math.max(lease.ttlMillis(), cleanupMillis())), before);
    }

    /** Revokes a lease in the background. The lease holds nothing, so the attempts end after one timeout. */
    void revokeUnused(long id) {
        revoke(id, Deadline.in(cleanupMillis()));
    }

    private void revoke(long id, Deadline expiry, Call... before) {
        List<Call> calls = new ArrayList<>(List.of(before));
        Json request = Json.object().put("lease", id);
        calls.add(new Call(core, Call.Kind.IDEMPOTENT, "leases/revoke", request));
        core.background(core.lanes().cleanups(), () -> {
            for (Call call : calls) {
                runUntil(expiry, call);
            }
            return null;
        });
    }

    private void runUntil(Deadline expiry, Call call) throws InterruptedException {
        var backoff = Backoff.forCalls();
        while (!expiry.hasPassed()) {
            try {
                call.run(Deadline.in(cleanupMillis()));
                return;
            } catch (RejectedException | UnknownOutcomeException e) {
                Core.LOG.log(Level.DEBUG, "cleanup of a lease: " + e.getMessage());
                if (e instanceof RejectedException rejection && !rejection.is("unavailable")) {
                    return;
                }
                backoff.pause(expiry);
            }
        }
    }

    private long cleanupMillis() {
        return Math.max(core.deadline().totalMillis(), 1000);
    }

    private void add(Lease lease) {
        monitor.run(() -> {
            schedule.put(lease, Deadline.in(0));
            if (lease.millisUntilRenewal() < nextScan.remainingMillis()) { // A scan visits every lease.
                monitor.signalAll();
            }
            if (!isScheduling) {
                isScheduling = true;
                tasks.start(this::scheduleRenewals);
            }
        });
    }

    private void scheduleRenewals() throws InterruptedException {
        monitor.enter();
        try (monitor) {
            while (!isClosed && !schedule.isEmpty()) {
                schedule.keySet().removeIf(Lease::hasEnded);
                if (schedule.keySet().stream().anyMatch(lease -> millisUntilAttempt(lease) <= 0)) {
                    List<Lease> batch = schedule.keySet().stream()
                            .filter(lease -> schedule.get(lease).hasPassed())
                            .filter(lease -> lease.millisUntilRenewal() <= lease.ttlMillis() / 6)
                            .limit(MAX_BATCH).toList();
                    batch.forEach(lease -> schedule.put(lease, Deadline.never()));
                    tasks.start(() -> renew(batch));
                }
                long sleep = MAX_SLEEP_MILLIS;
                for (Lease lease : schedule.keySet()) {
                    long safe = lease.safeMillis();
                    sleep = Math.min(sleep, Math.min(millisUntilAttempt(lease), safe > 0 ? safe : sleep));
                }
                nextScan = Deadline.in(Math.max(sleep, 1));
                monitor.await(nextScan);
            }
            isScheduling = false;
        }
    }

    private long millisUntilAttempt(Lease lease) {
        return Math.max(lease.millisUntilRenewal(), schedule.get(lease).remainingMillis());
    }

    private void renew(List<Lease> batch) throws InterruptedException {
        long ttl = batch.stream().mapToLong(Lease::ttlMillis).min().orElse(MIN_TTL_MILLIS);
        boolean pauses = true;
        String token = "";
        try {
            Deadline deadline = Deadline.in(Math.max(ttl / 6, MIN_ATTEMPT_MILLIS));
            token = core.authenticator().token(deadline);
            keepAlive(batch, token, deadline);
            pauses = false;
        } catch (Failure failure) {
            Core.LOG.log(Level.DEBUG, "cannot renew leases: " + failure.getMessage());
            core.authenticator().recover(failure, token);
            pauses = !failure.skipsPause();
        } finally {
            long pause = pauses ? batch.stream().mapToLong(Lease::nextRetryMillis).min().orElse(0) : 0;
            reschedule(batch, Deadline.in(Backoff.jitter(pause)));
        }
    }

    private void keepAlive(List<Lease> batch, String token, Deadline deadline)
            throws Failure, InterruptedException {
        Json request = Json.object().put("leases", batch.stream().map(Lease::id).toList());
        Route route = core.members().forRenewal(deadline);
        Timestamp sent = Timestamp.now();
        Json response;
        try {
            response = transport.post(route, "leases/keepAlive", request, token, deadline);
            if (response.list("ttlMs").size() != batch.size()) {
                throw Failure.ambiguous(route + " returned a malformed response");
            }
        } catch (Failure failure) {
            core.members().reportRenewal(route, failure);
            throw failure;
        }
        core.members().succeeded();
        List<Json> instances = response.list("instances");
        for (int i = 0; i < batch.size(); i++) {
            if (response.list("ttlMs").get(i).number() == 0) {
                batch.get(i).end("its lease has expired or was revoked");
            } else {
                batch.get(i).renewed(
                        new Lease.Renewal(sent, i < instances.size() ? instances.get(i).number() : -1));
            }
        }
    }

    private void reschedule(List<Lease> batch, Deadline earliest) {
        monitor.update(() -> batch.forEach(lease -> schedule.replace(lease, earliest)));
    }

    void close() {
        monitor.update(() -> isClosed = true);
    }
}
