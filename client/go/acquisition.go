package holdfast

import (
	"context"
	"net/http"
	"time"
)

// firstClaimLimit detects a hung member early, however long Options.Timeout is. The limit doubles with each
// attempt that reaches it.
const firstClaimLimit = 2 * time.Second

// An acquisition obtains the token for a claim under one lease and one attempt number.
type acquisition struct {
	client *Client
	claim  *claim
	lease  *lease

	queued    bool // the claim has been in the queue, so a rejected secret is probably being rotated
	ambiguous bool // a request may still arrive, or the client may have missed a grant
}

type claimResult struct {
	Token, Revision number
	accessToken     string // of the request
}

func (a *acquisition) id() claimID {
	return claimID{a.claim.name, number(a.lease.id), number(a.client.claims.group<<32 | uint64(a.lease.attempt))}
}

func (a *acquisition) body() object {
	cl, f, id := a.claim, a.claim.fields, a.id()
	f["lock"], f["lease"], f["attempt"], f["queue"] = id.Lock, id.Lease, id.Attempt, cl.queue
	f.setIf(len(cl.also) > 0, "also", cl.also)
	f.setIf(cl.queue && cl.bounded, "waitMs", milliseconds(time.Until(cl.deadline)))
	return object{"acquire": f}
}

func (a *acquisition) run(ctx context.Context) (token number, err error) {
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
		if f != nil && (f.Code == ErrNotEnabled || f.Code == ErrInvalidArgument && f.status == http.StatusNotFound) {
			table.fallBack()
			return a.waitOnStream(ctx)
		}
		if f != nil || result.Token != 0 {
			return result.Token, a.explain(ctx, f)
		}
		a.queued = true
		if token, f = table.await(ctx, w, a.lease, result); f == nil || f.class == refused {
			return token, a.explain(ctx, f)
		}
		switch a.ambiguous = true; {
		case ctx.Err() != nil:
			return 0, waitEnded(ctx, "waiting in the queue")
		case isDone(a.lease.ended):
			return 0, reject(ErrLeaseNotFound, "the lease ended during the wait")
		case f == errNoClaimsWatch:
			return a.waitOnStream(ctx)
		}
	}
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
func (a *acquisition) send(ctx context.Context, method string) (claimResult, *failure) {
	c := a.client
	if !c.slots.enter(ctx, ordinaryPriority) {
		return claimResult{}, c.noSlot()
	}
	defer c.slots.leave()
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
		if a.ambiguous = a.ambiguous || f.class == ambiguous; last == nil || !hasEnded(ctx) {
			last = f
		}
		if time.Since(start) > r.limit/2 {
			r.limit = shorter(2*r.limit, c.timeout)
		}
		if !f.skipsPause {
			pace.wait(ctx)
		}
	}
	return claimResult{}, fail(temporary, "%s: %s", method, last.Message)
}

// waitOnStream uses a connection for the whole wait. It works below feature level 11.
func (a *acquisition) waitOnStream(ctx context.Context) (token number, err error) {
	s := &stream{method: "streams/acquire", body: a.body, established: a.queued}
	s.handle = func(e *event) error {
		if e.name != "granted" {
			return nil
		}
		token = e.Token
		return errFinished
	}
	err = a.client.runStream(ctx, s)
	a.ambiguous = a.ambiguous || s.ambiguous
	return token, err
}
