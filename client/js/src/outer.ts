// Nested readers. Ref: docs/internals/client-protocol.md, "Holding and releasing a lock".
import type { Claim } from "./claim.js";
import type { Core } from "./core.js";
import { hasCode } from "./errors.js";
import { Lease } from "./lease.js";
import type { Call } from "./rpc.js";
import { Subscription } from "./subscription.js";
import { Instant } from "./time.js";
import { ignore, type Limits, pause } from "./waiting.js";
import type { Grant } from "./wire.js";

/** The holder renews after a third of the TTL. At this rate, about half of the TTL always remains safe. */
const POLLS_PER_SAFE_TIME = 6;
const MIN_POLL_MS = 5;
const MAX_POLL_MS = 1000;
const ENDED = "the enclosing hold has ended";

/**
 * Moves a nested reader's claim to the outer lease, and keeps that lease's safe time current until the lease
 * ends. Returns undefined if the outer hold has already ended.
 */
export async function followOuterHold(core: Core, locks: string[], claim: Claim, grant: Grant,
  limits: Limits): Promise<Lease | undefined> {
  const id = BigInt(grant.outerLease ?? 0);
  const shown = await show(core, id, claim.id.lock, { ...limits, maxAttemptMs: core.config.timeoutMs / 2 });
  if (!shown) return undefined;
  const lease = new Lease(id, shown.ttlMs, shown.sent);
  lease.observed(shown.sent, shown.remainingMs);
  if (lease.safeMs() === 0) return undefined;
  claim.state = "held";
  claim.token = BigInt(grant.token);
  lease.claim = claim;
  void poll(core, lease, claim.id.lock);
  for (const lock of locks) watchHolders(core, lease, lock, grant);
  return lease;
}

/** Returns undefined unless the lease can still hold the lock. */
async function show({ rpc }: Core, lease: bigint, lock: string, call: Call):
    Promise<{ sent: Instant; ttlMs: number; remainingMs: number } | undefined> {
  let sent = new Instant();
  const request = (): object => {
    sent = new Instant();
    return { lease };
  };
  try {
    const { ttlMs, remainingMs, attached, more, unlocked } = await rpc.call("leases/show", request, call);
    const mayHold = !unlocked && (more || attached.includes(`lock:${lock}`));
    return mayHold ? { sent, ttlMs: Number(ttlMs), remainingMs: Number(remainingMs) } : undefined;
  } catch (error) {
    if (hasCode(error, "lease_not_found")) return undefined;
    throw error;
  }
}

/** A failed poll needs no handling, because the safe time then runs out. */
async function poll(core: Core, lease: Lease, lock: string): Promise<void> {
  for (let safeMs; (safeMs = lease.safeMs()) > 0;) {
    await pause(Math.min(Math.max(safeMs / POLLS_PER_SAFE_TIME, MIN_POLL_MS), MAX_POLL_MS), lease.ended);
    // A member that hangs must leave enough time to try another member.
    const call = { ...core.limits(lease.ended), maxAttemptMs: lease.ttlMs / 4 };
    await show(core, lease.id, lock, call).then((shown) => {
      if (shown) lease.observed(shown.sent, shown.remainingMs);
      else lease.end(ENDED);
    }, ignore);
  }
}

/** Detects a release or a downgrade immediately. A user who may not read the lock has only poll(). */
function watchHolders({ streams }: Core, lease: Lease, lock: string, grant: Grant): void {
  new Subscription(streams).run({
    describe: () => ({ locks: { lock, holdersOnly: true } }),
    receive({ name, data }) {
      if (name !== "locks") return;
      const holders = data.locks[0]?.holders ?? [];
      if (!holders.some(({ token }) => BigInt(token) === BigInt(grant.token))) lease.end(ENDED);
    },
  }, lease.ended).catch(ignore);
}
