package holdfast

import (
	"context"
	"errors"
	"net/http"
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

	queued    bool // the claim has been in the queue, so a rejected secret is probably being rotated
	undecided bool // a request may still arrive, or the claim may have been granted
}

type claimResult struct {
	Token, Revision number
	accessToken     string // of the request
}

func (a *acquisition) id() claimID {
	return claimID{a.claim.name, number(a.lease.id), number(a.attempt)}
}

func (a *acquisition) body() object {
	cl, f, id := a.claim, a.claim.fields, a.id()
	f["lock"], f["lease"], f["attempt"], f["queue"] = id.Lock, id.Lease, id.Attempt, cl.queue
	delete(f, "sequence") // The fields are shared with earlier requests.
	f.setIf(a.sequence != 0, "sequence", a.sequence)
	f.setIf(len(cl.also) > 0, "also", cl.also)
	f.setIf(cl.queue && cl.bounded, "waitMs", milliseconds(time.Until(cl.deadline)))
	return object{"acquire": f}
}

// run takes the steps that the claim's phase requires, until lock is held. A renewal interrupts a step if it
// changes the phase or ends the lease. ErrLeaseNotFound means that the request needs a new lease.
func (a *acquisition) run(ctx context.Context, lock *Lock) error {
	a.attempt, a.sequence = a.lease.startClaim(a.client.claims.group)
	for {
		var err error
		step, interrupt := context.WithCancel(ctx)
		phase := a.lease.advanceClaim(lock, interrupt)
		switch phase {
		case noClaim:
			err = reject(ErrLeaseNotFound, "%s", a.lease.check())
		case claimRequested, claimQueued:
			err = a.request(step)
		case claimGranted:
			err = a.awaitSafety(step)
		}
		interrupt()
		if phase == claimHeld || err != nil && (ctx.Err() != nil || !errors.Is(err, context.Canceled)) {
			return err
		}
	}
}

// request waits for the grant.
func (a *acquisition) request(ctx context.Context) error {
	token, err := a.obtainToken(ctx)
	if err == nil {
		a.undecided = true
		a.lease.recordResponse(token)
	} else if a.sequence == 1 && mayRejectSequence(err) { // A reused lease must be replaced instead.
		a.sequence = 0
		a.lease.stopOrdering()
		return nil
	}
	return err
}

// awaitSafety waits for renewals, because a grant can arrive long after it was made. After one TTL, the client
// gives the lock back, so that a very slow link does not block the other waiters.
func (a *acquisition) awaitSafety(ctx context.Context) error {
	giveBack := make(chan struct{})
	defer a.lease.keeper.afterFunc(a.lease.ttl, func() { close(giveBack) }).Stop()
	for !a.lease.isSafeFor(a.lease.ttl / 3) {
		select {
		case <-a.lease.renewed:
		case <-giveBack:
			return reject(ErrLeaseNotFound, "the lease was not renewed in time after the grant")
		case <-ctx.Done():
			return waitEnded(ctx, "waiting for a lease renewal")
		}
	}
	return nil
}

func (a *acquisition) obtainToken(ctx context.Context) (token number, err error) {
	if !a.claim.queue {
		result, f := a.send(ctx, "locks/acquire")
		return result.Token, a.explain(ctx, f)
	}
	table := a.client.claims
	w := table.register(a.id())
	if w == nil {
		return a.waitOnStream(ctx)
	}
	defer table.unregister(w)
	for {
		result, f := a.send(ctx, "locks/enqueue")
		if f != nil && a.sequence == 0 &&
			(f.Code == ErrNotEnabled || f.Code == ErrInvalidArgument && f.status == http.StatusNotFound) {
			table.fallBack()
			return a.waitOnStream(ctx)
		}
		if f != nil || result.Token != 0 {
			return result.Token, a.explain(ctx, f)
		}
		a.markQueued()
		if token, f = table.await(ctx, w, result); f == nil || f.class == refused {
			return token, a.explain(ctx, f)
		}
		switch a.undecided = true; {
		case ctx.Err() != nil:
			return 0, waitEnded(ctx, "waiting in the queue")
		case f == errNoClaimsWatch:
			return a.waitOnStream(ctx)
		}
	}
}

func (a *acquisition) markQueued() {
	a.queued, a.claim.outlastsOutages = true, true
	a.lease.recordResponse(0)
}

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
	r := &request{method: method, result: &result, hasSlot: true, limit: shorter(firstClaimLimit, c.timeout)}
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
		if a.undecided = a.undecided || f.class == ambiguous; last == nil || !hasEnded(ctx) {
			last = f
		}
		if time.Since(start) > r.limit/2 {
			r.limit = shorter(2*r.limit, c.timeout)
		}
		if !f.skipsPause {
			pace.wait(ctx)
		}
	}
	if parent.Err() == nil {
		return claimResult{}, fail(refused, "%s did not succeed within %v: %s", method, c.timeout, last.Message)
	}
	return claimResult{}, fail(temporary, "%s: %s", method, last.Message)
}

// waitOnStream uses a connection for the whole wait. It works below feature level 11.
func (a *acquisition) waitOnStream(ctx context.Context) (token number, err error) {
	s := &stream{method: "streams/acquire", body: a.body, established: a.queued}
	s.handle = func(e *event) error {
		switch e.name {
		case "queued":
			a.markQueued()
		case "granted":
			token = e.Token
			return errFinished
		}
		return nil
	}
	err = a.client.runStream(ctx, s)
	a.undecided = a.undecided || s.ambiguous
	return token, err
}
