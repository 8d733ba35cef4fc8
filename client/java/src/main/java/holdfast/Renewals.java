package holdfast;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * Renews leases in batches. Renewals have their own threads and connections, on which application code never
 * runs. The scheduling thread does no I/O, so a hung request cannot delay the report of a loss.
 *
 * <p>A late response can mean a hung member or a slow link. The client therefore starts another attempt on
 * another member, keeps the late attempt open, and applies every response.
 */
final class Renewals {
    private static final int MAX_BATCH = 10_000;
    /** Timers stop during a suspend, so the scheduler reads the clocks at least this often. */
    private static final long MAX_SLEEP_MILLIS = 500;
    private static final long MIN_ATTEMPT_MILLIS = 100;
    private static final long MAX_LATE_MILLIS = 5000;
    private static final long MAX_ATTEMPT_MILLIS = 30_000;
    /** When the process cannot start threads, the scheduler can still get past two hung members. */
    private static final int RESERVED_THREADS = 4;
    private static final Set<String> BORROWERS =
            Set.of("locks/acquire", "locks/enqueue", "locks/startRun", "locks/release", "leases/revoke");

    /** The attempts at one renewal of a lease. The first response ends the round. */
    private final class Round {
        /** The earliest time of the next attempt. */
        private Deadline next = clock.in(0);
        /** The newest attempt, or null if that attempt has failed. */
        private Attempt open;
        private int failures;
        /** Whether the error of a late attempt has returned the renewals to that attempt's connection. */
        private boolean hasReturned;
    }

    private final Core core;
    private final Clock clock;
    private final Threads.Pool pool;
    private final Tasks tasks;
    private final Transport transport;
    private final Monitor monitor = new Monitor();
    /** The duration of the last attempt that ended a round, or 0 while no lease is renewed. */
    private volatile long roundTripMillis;
    /** Whether the token of the last attempt was rejected, so that the next attempt waits for a login. */
    private final AtomicBoolean needsLogin = new AtomicBoolean();

    // Guarded by the monitor, as are the rounds.
    private final Map<Lease, Round> rounds = new HashMap<>();
    private Deadline nextScan;
    private int openAttempts;
    private boolean isScheduling;
    private boolean isClosed;

    Renewals(Core core, Config config, Threads.Pool pool) {
        this.core = core;
        this.pool = pool;
        clock = core.clock();
        nextScan = clock.in(0);
        tasks = new Tasks(pool);
        transport = new Transport(config.tls(), Route.Pool.RENEWALS, this::roundTripMillis, this::holdsLock,
                method -> false);
    }

    /** Fails if the process cannot start the threads that a lease needs. */
    void reserveThreads() {
        pool.reserve(RESERVED_THREADS);
    }

    long roundTripMillis() {
        return roundTripMillis;
    }

    /** Renews a lease until it ends. */
    void add(Lease lease) {
        monitor.run(() -> {
            rounds.put(lease, new Round());
            rescanWithin(lease.millisUntilRenewal());
            if (!isScheduling) {
                isScheduling = true;
                tasks.start(this::schedule);
            }
        });
    }

    /** Wakes the scheduler only if its next scan would be too late, because a scan visits every lease. */
    void rescanWithin(long millis) {
        monitor.run(() -> {
            if (millis < nextScan.remainingMillis()) {
                monitor.signalAll();
            }
        });
    }

    /** An occasional lock saves a handshake on the renewals' connection, unless a held lock depends on it. */
    boolean lendsConnectionTo(String method) {
        return BORROWERS.contains(method) && !holdsLock();
    }

    /** Returns whether a held lock or a leadership depends on the renewals. */
    boolean holdsLock() {
        return monitor.get(() -> rounds.keySet().stream().anyMatch(Lease::isHolding));
    }

    void close() {
        monitor.update(() -> isClosed = true);
    }

    /** Returns whether the scheduler has nothing to do before its next scan. Tests wait for this state. */
    boolean isIdle() {
        return monitor.get(() -> !isScheduling || monitor.hasWaiters());
    }

    int openAttempts() {
        return monitor.get(() -> openAttempts);
    }

    private void schedule() throws InterruptedException {
        monitor.enter();
        try (monitor) {
            while (!isClosed && !rounds.isEmpty()) {
                rounds.keySet().removeIf(Lease::hasEnded);
                if (rounds.keySet().stream().anyMatch(lease -> millisUntilAttempt(lease) <= 0)) {
                    startAttempt(rounds.keySet().stream()
                            .filter(lease -> rounds.get(lease).next.hasPassed())
                            .filter(lease -> lease.millisUntilRenewal() <= lease.ttlMillis() / 6)
                            .limit(MAX_BATCH).toList());
                }
                long sleep = MAX_SLEEP_MILLIS;
                for (Lease lease : rounds.keySet()) {
                    long safe = lease.safeMillis();
                    if (safe > 0 || lease.hasEnded()) { // A lock's safe time can have passed during the scan.
                        sleep = Math.min(sleep, safe);
                    }
                    sleep = Math.min(sleep, millisUntilAttempt(lease));
                }
                nextScan = clock.in(Math.max(sleep, 1));
                clock.await(monitor, nextScan);
            }
            isScheduling = false;
            roundTripMillis = 0;
        }
    }

    private long millisUntilAttempt(Lease lease) {
        return Math.max(lease.millisUntilRenewal(), rounds.get(lease).next.remainingMillis());
    }

    private void startAttempt(List<Lease> leases) {
        var attempt = new Attempt();
        openAttempts++;
        Set<Attempt> late = new HashSet<>();
        for (Lease lease : leases) {
            Round round = rounds.get(lease);
            if (round.open != null) {
                late.add(round.open);
                round.failures++;
            }
            round.open = attempt;
            round.next = clock.in(Deadline.MAX_MILLIS); // The attempt's time starts when it has a thread.
            attempt.batch.put(lease, round);
        }
        tasks.start(() -> {
            late.forEach(Attempt::markLate);
            attempt.run();
        });
    }

    /** Returns the time after which an attempt is late. A link that is known to be slow gets more time. */
    private long lateMillis(long ttl) {
        long usual = Math.max(MIN_ATTEMPT_MILLIS, Math.min(ttl / 6, MAX_LATE_MILLIS));
        return Math.max(usual, Math.min(roundTripMillis * 5 / 4, ttl / 3));
    }

    private static Lease.Renewal renewalOf(Json response, int index, Timestamp sent) {
        List<Json> verdicts = response.list("claims");
        List<Json> instances = response.list("instances");
        List<Json> sequences = response.list("sequences");
        return new Lease.Renewal(sent, response.list("ttlMs").get(index).number() > 0,
                index < verdicts.size() ? Verdict.from(verdicts.get(index)) : Verdict.NONE,
                index < instances.size() ? instances.get(index).number() : -1,
                index < sequences.size() ? sequences.get(index).number() : 0);
    }

    /** One request of leases/keepAlive. */
    private final class Attempt {
        private final Map<Lease, Round> batch = new LinkedHashMap<>();
        private volatile Route route;
        private volatile boolean isLate;

        void run() throws InterruptedException {
            long ttl = batch.keySet().stream().mapToLong(Lease::ttlMillis).min().orElse(0);
            Deadline late = clock.in(lateMillis(ttl));
            long limitMillis = Math.max(MIN_ATTEMPT_MILLIS, Math.min(ttl * 2 / 3, MAX_ATTEMPT_MILLIS));
            boolean pauses = true;
            long waitedMillis = 0;
            String token = "";
            try {
                Authenticator logins = core.authenticator();
                token = needsLogin.getAndSet(false) ? logins.token(late) : logins.renewalToken(late);
                route = core.members().forRenewal(late);
                monitor.update(() -> allowNextIn(late.remainingMillis() + pauseMillis()));
                renew(token, late, () -> clock.in(limitMillis));
                pauses = false;
            } catch (Failure failure) {
                if (!isQuiet()) {
                    Core.LOG.log(Level.DEBUG, "cannot renew leases: " + failure.getMessage());
                    needsLogin.set(core.authenticator().recover(failure, token));
                }
                Timestamp failed = clock.now();
                pauses = !failure.skipsPause() && !awaitMove(failure, ttl);
                waitedMillis = failed.elapsedMillis();
            } finally {
                finish(pauses, waitedMillis);
            }
        }

        private boolean awaitMove(Failure failure, long ttl) throws InterruptedException {
            monitor.run(() -> allowNextIn(Deadline.MAX_MILLIS)); // A failed attempt must not become late.
            return core.search().awaitMove(failure, Deadline.in(ttl / 3));
        }

        /** Leaves the member, so that the next attempt uses another member. */
        void markLate() {
            if (!isLate) {
                isLate = true;
                core.members().reportRenewal(route, Failure.ambiguous(route + ": no response in time"),
                        isQuiet());
            }
        }

        /** The application must not notice the failures of idle leases. */
        private boolean isQuiet() {
            return batch.keySet().stream().allMatch(Lease::isIdle);
        }

        /** Connecting and the response each get a new limit. */
        private void renew(String token, Deadline late, Supplier<Deadline> limit)
                throws Failure, InterruptedException {
            List<Lease> leases = new ArrayList<>(batch.keySet());
            List<Belief> beliefs = leases.stream().map(Lease::belief).toList();
            boolean hasClaims = !beliefs.stream().allMatch(Belief.NO_CLAIM::equals);
            Json request = Json.object().put("leases", leases.stream().map(Lease::id).toList())
                    .putIf(hasClaims, "claims", beliefs.stream().map(Belief::json).toList());
            Timestamp sent = clock.now();
            Json response;
            try {
                response = post(Transport.withTimeout(request, late), token, limit);
            } catch (Failure failure) {
                if (!isLate || failure.keepsConnection() && monitor.get(this::isAwaited)) {
                    // Any other failure of a late attempt has already been counted.
                    core.members().reportRenewal(route, failure, isQuiet());
                }
                throw failure;
            }
            core.members().succeeded();
            // A verdict can start a request on another thread, and that request needs the new round trip.
            monitor.run(() -> roundTripMillis = isAwaited() ? sent.elapsedMillis() : roundTripMillis);
            for (int i = 0; i < leases.size(); i++) {
                leases.get(i).apply(beliefs.get(i), renewalOf(response, i, sent));
            }
            monitor.run(() -> batch.forEach((lease, round) -> rounds.replace(lease, round, new Round())));
        }

        private Json post(Json request, String token, Supplier<Deadline> limit)
                throws Failure, InterruptedException {
            try (Response response = transport.open(route, "leases/keepAlive", request, token, limit.get(),
                    limit, this::keepAfterError)) {
                Json body = Json.parse(response.readAll(limit.get()));
                if (body.list("ttlMs").size() != batch.size()) {
                    throw Failure.ambiguous(route + " returned a malformed response");
                }
                // This step must precede the return of the connection.
                if (monitor.get(() -> isAwaited() && (isLate || hasRoundReturned()))) {
                    core.members().resumeRenewals(route, true);
                }
                return body;
            } catch (IOException e) {
                throw Failure.ambiguous(Transport.describe(route, e));
            }
        }

        /** A member that responds late still serves the connection, and a new connection may take longer. */
        private void keepAfterError(Failure failure) {
            if (isLate && failure.keepsConnection() && monitor.get(this::isAwaited)) {
                monitor.run(() -> batch.values().forEach(round -> round.hasReturned = true));
                core.members().resumeRenewals(route, false);
            }
        }

        /** Schedules the next attempt of the rounds that continue. */
        private void finish(boolean pauses, long waitedMillis) {
            monitor.update(() -> {
                openAttempts--;
                allowNextIn(pauses ? Math.max(pauseMillis() - waitedMillis, 0) : 0);
                for (Round round : ownRounds()) {
                    round.open = null;
                    round.failures += pauses ? 1 : 0;
                }
            });
        }

        // The remaining methods require the monitor.

        /** Returns false if other attempts have ended all rounds of this attempt. */
        private boolean isAwaited() {
            return batch.keySet().stream().anyMatch(lease -> rounds.get(lease) == batch.get(lease));
        }

        private boolean hasRoundReturned() {
            return batch.values().stream().anyMatch(round -> round.hasReturned);
        }

        /** Returns the rounds in which no later attempt has started. */
        private List<Round> ownRounds() {
            return batch.values().stream().filter(round -> round.open == this).toList();
        }

        private void allowNextIn(long millis) {
            Deadline next = clock.in(millis);
            ownRounds().forEach(round -> round.next = next);
        }

        private long pauseMillis() {
            return Backoff.jitter(batch.keySet().stream()
                    .mapToLong(lease -> lease.retryMillis(batch.get(lease).failures)).min().orElse(0));
        }
    }
}
