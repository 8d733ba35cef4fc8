package holdfast

import (
	"context"
	"math"
	"sync/atomic"
	"time"
)

// An effect determines how a request is repeated after an ambiguous attempt.
type effect int

const (
	harmless    effect = iota // a read, or a request whose stray result expires; never reported as unknown
	idempotent                // repeated as it is
	exactlyOnce               // repeated only under a session
)

// A request is one call, with the state of its retries.
type request struct {
	method     string
	body       object
	result     any // receives the response, unless nil
	effect     effect
	anonymous  bool            // sent without a token
	timeout    time.Duration   // 0 selects the client's timeout
	deadline   time.Time       // set if the call has spent part of its timeout on earlier steps
	limit      time.Duration   // of one attempt; required if the context has no deadline
	hasSlot    bool            // the caller holds a slot for all attempts
	background bool            // the caller paces the retries, so the call ends instead of pausing
	abandoned  <-chan struct{} // closing it prevents further attempts, but does not interrupt an attempt
	lateAfter  time.Duration   // of a renewal, which stays open for longer than the member may work on it
	isQuiet    bool            // the application does not depend on the request, so a failure is not logged
	mayBorrow  bool            // the request is small, and may use the idle connection of the renewals

	sessionless bool                    // the client is closed, so no session is available
	last        atomic.Pointer[failure] // of the most informative attempt
	route       atomic.Pointer[route]   // of the last attempt
	isLate      atomic.Bool             // the keeper has already counted the renewal as a failure
	responder   *route                  // the last route that delivered an error response
	stamp       *stamp
	token       string // of the last attempt
	refreshes   int    // of the token
	wasShed     bool   // a member had no connection for the last attempt
	ambiguous   bool   // an attempt may have taken effect
}

var errNoAttempt = fail(temporary, "no attempt was made")

type sendFunc func(context.Context, *request) error

// call runs a request for the application. Close interrupts the call.
func (c *Client) call(ctx context.Context, r *request) error {
	ctx, leave, err := c.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	return c.explain(c.retry(ctx, r))
}

// retry implements the retry loop of docs/internals/client-protocol.md.
func (c *Client) retry(parent context.Context, r *request) error {
	if r.timeout == 0 {
		r.timeout = c.timeout
	}
	if r.deadline.IsZero() {
		r.deadline = time.Now().Add(r.timeout)
	}
	ctx, cancel := context.WithDeadline(parent, r.deadline)
	defer cancel()
	defer func() { r.stamp.close() }()
	last := errNoAttempt
	for pace := (backoff{}); ctx.Err() == nil && !isDone(r.abandoned); {
		f := c.stampedAttempt(ctx, r)
		if f == nil {
			return nil
		}
		if !hasEnded(ctx) || pace.pause == 0 { // An attempt that the deadline cut short explains little.
			last = f
			r.last.Store(f)
		}
		if err := r.verdict(f); err != nil {
			return err
		}
		if r.background && !f.skipsPause {
			break
		}
		// An attempt with almost no time would probably turn a certain failure into an unknown outcome.
		if c.pauseAfter(ctx, r, f, &pace) && !r.ambiguous && timeLeft(ctx) < 50*time.Millisecond {
			<-ctx.Done()
		}
	}
	switch {
	case r.ambiguous:
		return &unknownError{r.method + ": " + last.Message, parent.Err()}
	case parent.Err() != nil:
		return interrupted(parent, r.method+": "+last.Message)
	case r.background:
		return reject(ErrUnavailable, "%s: %s", r.method, last.Message)
	}
	return reject(ErrUnavailable, "%s did not succeed within %v: %s", r.method, r.timeout, last.Message)
}

// pauseAfter waits until the next attempt is due. It returns false if ctx ends first.
func (c *Client) pauseAfter(ctx context.Context, r *request, f *failure, pace *backoff) bool {
	if f.skipsPause {
		return true
	}
	due := time.Now().Add(pace.nextInCall())
	if used := r.route.Load(); f.isSuspect && !used.isDetour && c.search.await(ctx, used, c.search.waitLimit()) {
		return true
	}
	return sleep(ctx, time.Until(due))
}

// verdict returns the result of the call after a failed attempt, or nil if the client must retry.
func (r *request) verdict(f *failure) error {
	unknown := &unknownError{message: r.method + ": an attempt may have taken effect: " + f.Message}
	switch {
	case f.class == temporary:
		return nil
	case f.class == ambiguous:
		r.ambiguous = r.effect != harmless
		if r.effect == exactlyOnce && r.stamp == nil {
			return unknown
		}
		return nil
	case f.Reason == sessionExpired && r.stamp != nil:
		if r.stamp.expire(); r.ambiguous {
			return unknown
		}
		r.stamp.close()
		r.stamp = nil
		return nil
	case !r.ambiguous, f.isFromStateMachine():
		return f.rejection()
	case hasCode(f.Code, ErrDiskFull, ErrLimitExceeded):
		return nil
	}
	return unknown
}

// stampedAttempt makes one attempt, under a session if the request needs one.
func (c *Client) stampedAttempt(ctx context.Context, r *request) *failure {
	if r.effect == exactlyOnce && r.stamp == nil && !r.sessionless {
		var err error
		// A full cluster grants no session, but must still accept deletes.
		if r.stamp, err = c.sessions.stamp(ctx); err != nil && !hasCode(err, ErrDiskFull) {
			return failureOf(err)
		}
	}
	return c.attempt(ctx, callPool, r)
}

// attempt sends the request to the current member, and again if a new token may fix a rejection.
func (c *Client) attempt(ctx context.Context, p pool, r *request) (f *failure) {
	for {
		if !r.anonymous {
			if r.token, f = c.auth.tokenFor(ctx, p, r.refreshes > 0); f != nil {
				return f
			}
		}
		f = c.exchange(ctx, p, r)
		isSpareRenewal := r.isQuiet && p == renewalPool // A spare is not worth a login, or a warning about it.
		if f == nil || r.anonymous || isSpareRenewal || r.refreshes == 2 || !c.auth.refresh(ctx, r.token, f) {
			return f
		}
		r.refreshes++
	}
}

func (c *Client) exchange(parent context.Context, p pool, r *request) *failure {
	if p == callPool && !r.anonymous && !r.hasSlot { // A renewal may depend on the anonymous login.
		if !c.slots.enter(parent, priorityOf(r.method)) {
			return c.noSlot()
		}
		defer c.slots.leave()
	}
	used, f := c.members.pick(parent)
	if f != nil {
		c.record(parent, nil, p, f)
		return f
	}
	if p == renewalPool {
		used = c.members.renewalRoute()
	}
	if r.wasShed {
		used, _ = c.members.avoidOverload(used)
	}
	if hasEnded(parent) {
		return fail(temporary, "the call ended before a request was sent to %s", used)
	}
	limit, delay := timeLeft(parent), c.roundTrip.get()
	if p == callPool && (r.effect != exactlyOnce || r.stamp != nil) { // Leaves time for another member.
		limit = min(limit, max(limit/2, 500*time.Millisecond)+delay)
	}
	if r.limit != 0 {
		limit = min(limit, r.limit+delay)
	}
	ctx, cancel := context.WithTimeout(parent, limit)
	defer cancel()
	if p == renewalPool {
		limit = r.lateAfter
	}
	r.route.Store(used)
	call := object{"timeoutMs": memberTimeout(limit)}
	r.stamp.addTo(call)
	r.body["call"] = call
	body, f := used.post(ctx, c.poolFor(r, used, p), r.method, r.token, r.body)
	if f == nil {
		defer body.Close()
		if r.result == nil {
			r.result = &struct{}{}
		}
		if err := readJSON(body, r.result); err != nil {
			f = fail(ambiguous, "incomplete response from %s: %v", used, err)
		}
	}
	if f != nil && f.status != 0 {
		r.responder = used
	}
	if f != nil && r.isLate.Load() {
		return f
	}
	if r.wasShed = f != nil && f.retryAfter > 0; f != nil {
		f.isQuiet = r.isQuiet
	}
	if f != nil || !r.anonymous { // A login does not show that the cluster has a leader.
		c.record(parent, used, p, f)
	}
	if p == renewalPool && f != nil && (f.unsent || r.wasShed) {
		c.members.renewalRefused(used)
	}
	return f
}

// poolFor lets an otherwise idle client lock without opening a connection. A cancelled request closes its
// connection, so the renewals of a held lock never lend theirs.
func (c *Client) poolFor(r *request, used *route, usual pool) pool {
	if r.mayBorrow && c.heldLocks.Load() == 0 && c.slots.inUse() == 1 &&
		!used.direct[callPool].hasIdle() && used.direct[renewalPool].hasIdle() {
		return renewalPool
	}
	return usual
}

// record updates the route, the search and the outage state after an attempt. A nil failure is a response that
// needed a leader. The route is nil if no host has an address.
func (c *Client) record(ctx context.Context, used *route, p pool, f *failure) {
	switch {
	case f == nil || f.isFromStateMachine():
		c.members.succeeded(used)
		if p != streamPool { // A partitioned member sends heartbeats for some time before leaderLost.
			c.search.succeeded(used, p)
		}
		c.outages.end()
	case f.retryAfter > 0:
		c.members.overloaded(used, f.retryAfter)
	case f.blamesMember() && ctx.Err() != context.Canceled:
		if f.isSuspect && !used.isDetour {
			c.members.responded()
			c.search.failed(used, p)
		} else {
			c.members.leave(used, f.unsent)
			f.skipsPause = f.unsent && !used.isDetour && c.members.hasUntried()
		}
		if !f.isQuiet {
			c.outages.failed(f)
		}
	}
}

// memberTimeout is slightly below the client's limit, so that the member's more precise error arrives first.
func memberTimeout(limit time.Duration) int64 {
	return milliseconds(min(limit-min(limit/8, 200*time.Millisecond), 10*time.Minute))
}

// isOverdue reads the clock, because the timer of a context can fire late.
func isOverdue(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ok && time.Until(deadline) <= 0
}

func hasEnded(ctx context.Context) bool { return ctx.Err() != nil || isOverdue(ctx) }

func timeLeft(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return math.MaxInt64
}
