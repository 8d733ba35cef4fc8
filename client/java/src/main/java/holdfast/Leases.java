package holdfast;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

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
    private static final int MAX_CONCURRENT_CALLS = 32;

    private final Core core;
    private final Tasks tasks = new Tasks("holdfast-renewal");
    private final Transport transport;
    private final Semaphore turns = new Semaphore(MAX_CONCURRENT_CALLS, true);

    // Guarded by this.
    /** The earliest time of each lease's next attempt, which is never while an attempt is running. */
    private final Map<Lease, Deadline> schedule = new HashMap<>();
    private boolean isScheduling;
    private boolean isClosed;

    Leases(Core core, Config config) {
        this.core = core;
        transport = new Transport(config, tasks);
    }

    /** Defers an interruption until the grant has ended, because a lease without a known ID would leak. */
    Lease grant(long ttlMillis) {
        Timestamp sent = Timestamp.now();
        Json granted = Tasks.join(core.tasks().submit(
                new Call(core, Call.Kind.READ, "leases/grant", Json.object().put("ttlMs", ttlMillis))::run));
        var lease = new Lease(granted.number("lease"), granted.number("ttlMs"), sent);
        add(lease);
        return lease;
    }

    /**
     * Paces a burst of grants, releases and revocations, which would otherwise delay each other past their
     * timeouts. A call that reaches its wait limit runs without a turn.
     */
    <T> T inTurn(Deadline waitLimit, Tasks.Job<T> call) throws InterruptedException {
        boolean hasTurn = turns.tryAcquire(waitLimit.remainingMillis(), TimeUnit.MILLISECONDS);
        try {
            return call.run();
        } finally {
            if (hasTurn) {
                turns.release();
            }
        }
    }

    /** Stops the renewals, and revokes the lease in the background after the given requests. */
    void dispose(Lease lease, Call... before) {
        lease.end("it was released");
        List<Call> calls = new ArrayList<>(List.of(before));
        Json request = Json.object().put("lease", lease.id());
        calls.add(new Call(core, Call.Kind.IDEMPOTENT, "leases/revoke", request));
        core.background(() -> {
            Deadline expiry = Deadline.in(lease.ttlMillis());
            for (Call call : calls) {
                runUntil(expiry, call);
            }
            return null;
        });
    }

    private void runUntil(Deadline expiry, Call call) throws InterruptedException {
        do {
            try {
                inTurn(expiry, () -> call.run(Math.max(core.timeoutMillis(), 1000)));
                return;
            } catch (RejectedException | UnknownOutcomeException e) {
                Core.LOG.log(Level.DEBUG, "cleanup of a lease: " + e.getMessage());
                if (e instanceof RejectedException rejection && !rejection.is("unavailable")) {
                    return;
                }
                new Backoff().pause(expiry);
            }
        } while (!expiry.hasPassed());
    }

    private synchronized void add(Lease lease) {
        schedule.put(lease, Deadline.in(0));
        notifyAll();
        if (!isScheduling) {
            isScheduling = true;
            tasks.start(this::scheduleRenewals);
        }
    }

    private synchronized void scheduleRenewals() throws InterruptedException {
        while (!isClosed && !schedule.isEmpty()) {
            schedule.keySet().removeIf(Lease::hasEnded);
            if (schedule.keySet().stream().anyMatch(lease -> millisUntilAttempt(lease) <= 0)) {
                List<Lease> batch = schedule.keySet().stream().filter(lease -> schedule.get(lease).hasPassed()
                        && lease.millisUntilRenewal() <= lease.ttlMillis() / 6).limit(MAX_BATCH).toList();
                batch.forEach(lease -> schedule.put(lease, Deadline.never()));
                tasks.start(() -> renew(batch));
            }
            long sleep = MAX_SLEEP_MILLIS;
            for (Lease lease : schedule.keySet()) {
                long safe = lease.safeMillis();
                sleep = Math.min(sleep, Math.min(millisUntilAttempt(lease), safe > 0 ? safe : sleep));
            }
            wait(Math.max(sleep, 1));
        }
        isScheduling = false;
    }

    private long millisUntilAttempt(Lease lease) {
        return Math.max(lease.millisUntilRenewal(), schedule.get(lease).remainingMillis());
    }

    private void renew(List<Lease> batch) throws InterruptedException {
        long ttl = batch.stream().mapToLong(Lease::ttlMillis).min().orElse(MIN_TTL_MILLIS);
        long pause = Math.max(5, Math.min(ttl / 20, 250));
        String token = "";
        try {
            Deadline deadline = Deadline.in(Math.max(ttl / 6, MIN_ATTEMPT_MILLIS));
            token = core.authenticator().token(deadline);
            keepAlive(batch, token, deadline);
            pause = 0;
        } catch (Failure failure) {
            Core.LOG.log(Level.DEBUG, "cannot renew leases: " + failure.getMessage());
            core.authenticator().recover(failure, token);
        } finally {
            reschedule(batch, Deadline.in(pause));
        }
    }

    private void keepAlive(List<Lease> batch, String token, Deadline deadline)
            throws Failure, InterruptedException {
        Json request = Json.object().put("leases", batch.stream().map(Lease::id).toList());
        String address = core.members().current();
        Timestamp sent = Timestamp.now();
        Json response;
        try {
            response = transport.post(address, "leases/keepAlive", request, token, deadline);
            if (response.list("ttlMs").size() != batch.size()) {
                throw Failure.ambiguous(address + " returned a malformed response");
            }
        } catch (Failure failure) {
            core.members().report(address, failure);
            throw failure;
        }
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

    private synchronized void reschedule(List<Lease> batch, Deadline earliest) {
        batch.forEach(lease -> schedule.replace(lease, earliest));
        notifyAll();
    }

    synchronized void close() {
        isClosed = true;
        notifyAll();
        transport.close();
        tasks.retire();
    }
}
