package holdfast;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Grants and revokes leases. */
final class Leases {
    static final long MIN_TTL_MILLIS = 100;
    static final long DEFAULT_TTL_MILLIS = 10_000;
    private static final long REQUIRED_LEVEL = 14;

    /** An idempotent step that removes what a lease holds. */
    @FunctionalInterface
    interface Cleanup {
        void run(Deadline deadline) throws InterruptedException;
    }

    private final Core core;
    private final Renewals renewals;
    private final LockLeases idle;

    Leases(Core core, Renewals renewals) {
        this.core = core;
        this.renewals = renewals;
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
        renewals.reserveThreads();
        Timestamp sent = core.clock().now();
        Json granted = call.run(deadline);
        if (granted.number("featureLevel") < REQUIRED_LEVEL) {
            revokeUnused(granted.number("lease"));
            throw new RejectedException("not_enabled", "the cluster is below feature level " + REQUIRED_LEVEL
                    + ", which this SDK needs; upgrade all members to 0.8.0 or later, and run them without "
                    + "--hold-feature-level");
        }
        var lease = new Lease(granted.number("lease"), granted.number("ttlMs"), sent);
        renewals.add(lease);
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

    /** Stops the renewals, and revokes the lease in the background after the given steps. */
    void dispose(Lease lease, Cleanup... before) {
        lease.end("it was released");
        Call revocation = revocation(lease.id()).withReason(lease.revocationReason());
        revoke(revocation, Deadline.in(Math.max(lease.ttlMillis(), cleanupMillis())), before);
    }

    /** Like {@link #dispose}, for an idle lease. If the revocation fails, the lease expires unnoticed. */
    CompletableFuture<?> disposeQuietly(Lease lease) {
        lease.end("it was idle");
        Deadline expiry = Deadline.in(cleanupMillis());
        return core.background(core.lanes().cleanups(),
                () -> revocation(lease.id()).quietly().run(core.connections().extend(expiry)));
    }

    /** Revokes a lease in the background. The lease holds nothing, so the attempts end after one timeout. */
    void revokeUnused(long id) {
        revoke(revocation(id), Deadline.in(cleanupMillis()));
    }

    private Call revocation(long id) {
        return new Call(core, Call.Kind.IDEMPOTENT, "leases/revoke", Json.object().put("lease", id));
    }

    private void revoke(Call revocation, Deadline expiry, Cleanup... before) {
        List<Cleanup> steps = new ArrayList<>(List.of(before));
        steps.add(revocation::run);
        core.background(core.lanes().cleanups(), () -> {
            for (Cleanup step : steps) {
                runUntil(expiry, step);
            }
            return null;
        });
    }

    private void runUntil(Deadline expiry, Cleanup step) throws InterruptedException {
        var backoff = Backoff.forCalls();
        while (!expiry.hasPassed()) {
            try {
                step.run(Deadline.in(cleanupMillis()));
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
}
