package holdfast

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

const claimsLinger = 30 * time.Second // of the claims watch, after its last waiter

// A claimID identifies one acquisition.
type claimID struct {
	Lock           string
	Lease, Attempt number
}

type wireClaim struct {
	claimID
	Token number
	Error *failure
}

// A claimReport is the state of a claim at a revision. A claim without a token and a failure is waiting.
type claimReport struct {
	revision, token number
	failure         *failure
}

// A waiter receives the reports of one claim.
type waiter struct {
	id      claimID
	changed chan struct{}
	newest  claimReport // guarded by claimTable.mu
}

// A claimTable delivers the grants of all waiting lock requests from one watch of the client's claim group.
type claimTable struct {
	client *Client
	group  uint64 // the high 32 bits of every attempt number

	mu      sync.Mutex
	waiters map[claimID]*waiter
	queued  int          // the calls of await in progress
	watch   *claimsWatch // nil unless the watch is running
}

type claimsWatch struct {
	linger *time.Timer // stops the watch unless a claim is queued
	stop   context.CancelFunc
	failed chan struct{} // closed after a permanent error
	err    error         // set before failed is closed

	// Guarded by claimTable.mu.
	accessToken string
	reopen      context.CancelFunc
}

// errClaimUnknown makes the request repeat locks/enqueue.
var errClaimUnknown = fail(ambiguous, "the state of the claim is unknown")

func newClaimTable(c *Client) *claimTable {
	return &claimTable{client: c, group: 1 + rand.Uint64N(1<<31-1), waiters: map[claimID]*waiter{}}
}

// register must precede locks/enqueue, because an event can arrive before the response.
func (t *claimTable) register(id claimID) *waiter {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := &waiter{id: id, changed: make(chan struct{}, 1)}
	t.waiters[id] = w
	return w
}

func (t *claimTable) unregister(w *waiter) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.waiters, w.id)
}

// await waits for the outcome of a claim that locks/enqueue has put in the queue. The failure is ambiguous
// unless the cluster has reported it. The error is that of a rejected watch, which leaves the claim in the queue.
// The caller must have entered the client.
func (t *claimTable) await(ctx context.Context, w *waiter, queued claimResult) (number, *failure, error) {
	watch := t.retainWatch(queued.accessToken)
	defer t.releaseWatch()
	for {
		if r, ok := t.takeOutcome(w, queued.Revision); ok {
			return r.token, r.failure, nil
		}
		select {
		case <-w.changed:
		case <-watch.failed:
			return 0, nil, watch.err
		case <-ctx.Done():
			return 0, errClaimUnknown, nil
		}
	}
}

// takeOutcome ignores a report from before the revision, because a lagging member can show an old grant.
func (t *claimTable) takeOutcome(w *waiter, revision number) (claimReport, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := w.newest
	w.newest = claimReport{revision: r.revision}
	return r, r.revision >= revision && (r.token != 0 || r.failure != nil)
}

// retainWatch reopens the watch for a new token, because a watch reports only what its own user may see.
func (t *claimTable) retainWatch(accessToken string) *claimsWatch {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queued++; t.watch == nil {
		ctx, stop := t.client.untilClose(context.Background())
		t.watch = &claimsWatch{linger: time.AfterFunc(claimsLinger, t.stopIdleWatch), stop: stop,
			failed: make(chan struct{}), reopen: func() {}}
		watch := t.watch
		t.client.tasks.Go(func() { t.run(ctx, watch) })
	} else if t.watch.accessToken != accessToken {
		t.watch.reopen()
	}
	t.watch.accessToken = accessToken
	return t.watch
}

func (t *claimTable) releaseWatch() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queued--; t.queued == 0 && t.watch != nil {
		t.watch.linger.Reset(claimsLinger)
	}
}

func (t *claimTable) stopIdleWatch() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queued == 0 && t.watch != nil {
		t.watch.stop()
		t.watch = nil
	}
}

func (t *claimTable) newWatch() *watch {
	var snapshot []wireClaim // incomplete
	var revision number      // of the snapshot
	w := &watch{kind: "claims", established: true}
	w.options = func() object {
		snapshot = nil
		return object{"group": t.group}
	}
	w.handle = func(e *event) error {
		if !e.Snapshot {
			t.apply(e.Claims, e.Revision, false)
			return nil
		}
		if e.Revision != revision { // A new snapshot replaces an incomplete snapshot.
			snapshot, revision = nil, e.Revision
		}
		if snapshot = append(snapshot, e.Claims...); !e.More {
			t.apply(snapshot, e.Revision, true)
			snapshot = nil
		}
		return nil
	}
	return w
}

func (t *claimTable) run(ctx context.Context, running *claimsWatch) {
	defer running.stop()
	var err error
	for hasFailed := false; !hasFailed && ctx.Err() == nil; {
		opening, cancel := context.WithCancel(ctx)
		t.mu.Lock()
		running.reopen = cancel
		t.mu.Unlock()
		err = t.client.runWatch(opening, t.newWatch())
		hasFailed = opening.Err() == nil
		cancel()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if running.linger.Stop(); t.watch == running {
		t.watch = nil
	}
	if ctx.Err() == nil {
		f := failureOf(err)
		running.err = reject(f.Code, "cannot watch the queued lock request: %s", f.Message)
		close(running.failed)
	}
}

func (t *claimTable) apply(claims []wireClaim, revision number, isSnapshot bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if isSnapshot {
		for _, w := range t.waiters { // The next loop overwrites this report for each listed claim.
			w.report(claimReport{revision: revision, failure: errClaimUnknown})
		}
	}
	for _, claim := range claims {
		r := claimReport{revision: revision, token: claim.Token}
		if claim.Token == 0 && claim.Error != nil && !isSnapshot {
			r.failure = claim.Error.classify(0)
		}
		if w := t.waiters[claim.claimID]; w != nil {
			w.report(r)
		}
	}
}

func (w *waiter) report(r claimReport) {
	if r.revision >= w.newest.revision {
		w.newest = r
		signal(w.changed)
	}
}
