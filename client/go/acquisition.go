package holdfast

import (
	"context"
	"errors"
	"time"
)

// firstClaimLimit detects a hung member early, however long Options.Timeout is. The limit doubles with each
// attempt that reaches it.
const firstClaimLimit = 2 * time.Second

// An acquisition obtains the lock for a claim under one lease and one attempt number.
type acquisition struct {
	client            *Client
	claim             *claim
	lease             *lease
	attempt, sequence uint64
	nesting
	defersRun bool // a grant after a wait does not use up the run

	queued         bool // the claim has been in the queue, so a rejected secret is probably being rotated
	undecided      bool // a request may still arrive, or the claim may have been granted
	mayHaveStarted bool // the cluster may have recorded the deferred run
}

type claimResult struct {
	Token, Revision, OuterLease number
	RunStarted                  bool
	accessToken                 string // of the request
}

func (a *acquisition) id() claimID {
	return claimID{a.claim.name, number(a.lease.id), number(a.attempt)}
}

func (a *acquisition) body() object {
	cl, f, id := a.claim, a.claim.fields, a.id()
	f["lock"], f["lease"], f["attempt"], f["queue"] = id.Lock, id.Lease, id.Attempt, cl.queue
	f["sequence"] = a.sequence
	delete(f, "inside") // The fields are shared with earlier requests.
	delete(f, "around")
	f.setIf(a.defersRun, "deferRun", true)
	f.setIf(len(a.inside) > 0, "inside", a.inside)
	f.setIf(len(a.around) > 0, "around", a.around)
	f.setIf(cl.mode != "", "mode", cl.mode)
	f.setIf(len(cl.also) > 0, "also", cl.also)
	f.setIf(cl.queue && cl.bounded, "waitMs", milliseconds(time.Until(cl.deadline)))
	return object{"acquire": f}
}

// run takes the steps that the claim's phase requires, until lock is held. A renewal interrupts a step if it
// changes the phase or ends the lease. ErrLeaseNotFound means that the request needs a new lease.
func (a *acquisition) run(ctx context.Context, lock *Lock) error {
	a.attempt, a.sequence = a.lease.startClaim(a.client.claims.group)
	a.defersRun = a.claim.isRun() && a.claim.queue
	for {
		var err error
		var grant claimResult
		step, interrupt := context.WithCancel(ctx)
		phase := a.lease.advanceClaim(lock, a.defersRun, interrupt)
		switch phase {
		case noClaim:
			err = reject(ErrLeaseNotFound, "%s", a.lease.check())
		case claimRequested, claimQueued:
			grant, err = a.request(step)
		case claimGranted:
			err = a.prepareGrant(step)
		}
		if interrupt(); grant.OuterLease != 0 {
			return a.client.shareOuterHold(ctx, lock, grant)
		}
		if phase == claimHeld || err != nil && (ctx.Err() != nil || !errors.Is(err, context.Canceled)) {
			return err
		}
	}
}

// abandon removes the claim after run has failed with err, and revokes the lease unless it can be reused.
func (a *acquisition) abandon(waiting context.Context, err error) {
	c, cl, lease := a.client, a.claim, a.lease
	if !a.undecided {
		a.unpin()
		if a.sequence > 1 && hasCode(err, ErrUnavailable) { // An unused spare must not delay Close in an outage.
			c.idle.revoke(c.idle.revoking, lease)
		} else if !hasCode(err, ErrLockHeld) || !c.idle.offer(lease) {
			c.idle.revoke(c.lingering, lease)
		}
		return
	}
	lease.end("the request was cancelled")
	if cl.isRun() && (a.mayHaveStarted || !a.defersRun) && !cl.mayHaveRun {
		// A grant lasts for as long as its lease can be renewed, and a retry would have returned that grant.
		cl.mayHaveRun = !hasCode(err, ErrLockHeld, ErrWaitTimedOut) || !c.isRenewable(waiting, lease)
	}
	c.cleanUp(c.deadline(), func(ctx context.Context) {
		// Revoking the lease alone would start the lock delay and keep the minimum hold time.
		body := object{"lock": cl.name, "lease": lease.id, "attempt": a.attempt, "sequence": a.sequence}
		_ = c.retry(ctx, &request{method: "locks/cancel", body: body, timeout: lease.ttl})
		a.unpin()
		c.revoke(ctx, lease)
	})
}

// request waits for the grant.
func (a *acquisition) request(ctx context.Context) (claimResult, error) {
	grant, err := a.obtainGrant(ctx)
	if err == nil {
		a.undecided = true
		if a.lease.recordResponse(grant.Token); grant.RunStarted {
			a.mayHaveStarted = true
			a.lease.recordRun(uint64(grant.Token))
		}
	}
	return grant, err
}

// prepareGrant waits for renewals, because a grant can arrive long after it was made, and then starts a deferred
// run. After one TTL, the client gives the lock back, so that a very slow link does not block the other waiters.
func (a *acquisition) prepareGrant(parent context.Context) error {
	a.undecided = true // A renewal may have reported the grant.
	ctx, giveBack := context.WithCancel(parent)
	defer giveBack()
	defer a.lease.keeper.afterFunc(a.lease.ttl, giveBack).Stop()
	for ctx.Err() == nil {
		if !a.lease.isSafeFor(a.lease.ttl / 3) {
			select {
			case <-a.lease.renewed:
			case <-ctx.Done():
			}
		} else if token := a.lease.tokenWithoutRun(); !a.defersRun || token == 0 {
			return nil
		} else if err := a.startRun(ctx, token); err != nil && ctx.Err() == nil && !hasCode(err, ErrUnavailable) {
			return err
		}
	}
	if parent.Err() != nil {
		return waitEnded(parent, "confirming the grant")
	}
	return reject(ErrLeaseNotFound, "the grant was not confirmed in time")
}

func (a *acquisition) startRun(ctx context.Context, token uint64) error {
	err := a.client.retry(ctx, &request{method: "locks/startRun", body: object{"lock": a.claim.name, "token": token},
		mayBorrow: true})
	if a.mayHaveStarted = !hasCode(err, ErrLockHeld); err == nil {
		a.lease.recordRun(token)
	} else if hasCode(err, ErrNotHolder) {
		return reject(ErrLeaseNotFound, "the lock was lost before the run started")
	}
	return err
}

func (a *acquisition) obtainGrant(ctx context.Context) (claimResult, error) {
	if !a.claim.queue {
		result, f := a.send(ctx, "locks/acquire")
		return result, a.explain(ctx, f)
	}
	table := a.client.claims
	w := table.register(a.id())
	defer table.unregister(w)
	for {
		result, f := a.send(ctx, "locks/enqueue")
		if f != nil || result.Token != 0 {
			return result, a.explain(ctx, f)
		}
		a.markQueued()
		token, f, err := table.await(ctx, w, result)
		if err == nil && (f == nil || f.class == refused) {
			return claimResult{Token: token}, a.explain(ctx, f)
		}
		switch a.undecided = true; {
		case ctx.Err() != nil:
			return claimResult{}, waitEnded(ctx, "waiting in the queue")
		case err != nil:
			return claimResult{}, err
		}
	}
}

func (a *acquisition) markQueued() {
	a.queued, a.mayHaveStarted, a.claim.outlastsOutages = true, false, true
	a.lease.recordResponse(0)
	a.claim.warnOfOwnHolder()
}

// markAmbiguous records a request that may have been granted immediately.
func (a *acquisition) markAmbiguous() { a.undecided, a.mayHaveStarted = true, true }

func (a *acquisition) explain(ctx context.Context, f *failure) error {
	switch {
	case f == nil:
		return nil
	case f.class == refused:
		return f.rejection()
	}
	return waitEnded(ctx, f.Message)
}

// send repeats the request until the cluster accepts or refuses it, or ctx ends. The request keeps its slot
// during the pauses, so that thousands of requests cannot flood a cluster that is recovering.
func (a *acquisition) send(parent context.Context, method string) (claimResult, *failure) {
	c, ctx := a.client, parent
	if !c.slots.enter(ctx, ordinaryPriority) {
		return claimResult{}, c.noSlot()
	}
	defer c.slots.leave()
	if !a.claim.outlastsOutages { // Under a reused lease, no lease grant has checked that the cluster is available.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(parent, c.timeout)
		defer cancel()
	}
	var result claimResult
	var last *failure
	r := &request{method: method, result: &result, hasSlot: true, mayBorrow: true,
		limit: min(firstClaimLimit, c.timeout)}
	for pace := (backoff{}); last == nil || ctx.Err() == nil; {
		r.body, r.refreshes, result = a.body(), 0, claimResult{}
		start := time.Now()
		f := c.attempt(ctx, callPool, r)
		if f == nil && result.Token == 0 && !a.claim.queue {
			f = fail(ambiguous, "the response to %s has no token", method)
		}
		if f == nil || f.class == refused && !(a.queued && c.auth.awaitsRotation(f)) {
			result.accessToken = r.token
			return result, f
		}
		if f.class == ambiguous {
			a.markAmbiguous()
		}
		if last == nil || !hasEnded(ctx) {
			last = f
		}
		if time.Since(start) > r.limit/2 {
			r.limit = min(2*r.limit, c.timeout)
		}
		c.pauseAfter(ctx, r, f, &pace)
	}
	if parent.Err() == nil {
		return claimResult{}, fail(refused, "%s did not succeed within %v: %s", method, c.timeout, last.Message)
	}
	return claimResult{}, fail(temporary, "%s: %s", method, last.Message)
}
