package holdfast

import (
	"context"
	"errors"
	"slices"
	"time"
	"unicode/utf8"
)

// A bounded wait also ends locally, because the cluster can be unavailable. waitMargin lets the cluster's
// result arrive first.
const waitMargin = 500 * time.Millisecond

// locksPaused is the reason of an error while a restored cluster grants no locks.
const locksPaused = "locks_paused"

// clusterUnavailable is the reason of ErrWaitTimedOut if the cluster has not reported the end of the wait.
const clusterUnavailable = "cluster_unavailable"

// A LockOption changes a request for a lock. The file docs/guides/locks.md describes the features.
type LockOption func(*claim)

// WithTTL sets how long the lock stays held after its process dies. The default is 10 s.
func WithTTL(ttl time.Duration) LockOption { return func(c *claim) { c.ttl = ttl } }

// WithWait limits the wait, after which the request fails with ErrWaitTimedOut. Unlike a deadline of the
// context, the limit has no effect after the grant. During an outage, the request ends at most 500 ms after
// the limit, with the reason "cluster_unavailable". A positive limit also applies to TryLock.
func WithWait(limit time.Duration) LockOption {
	return func(c *claim) { c.bounded, c.wait = true, limit }
}

// Shared requests a read lock, which any number of clients can hold together.
func Shared() LockOption { return func(c *claim) { c.setMode("shared") } }

// WithPermits makes the lock a semaphore that up to n clients can hold.
func WithPermits(n int) LockOption {
	return func(c *claim) {
		c.setMode("permit")
		if c.permits, c.fields["permits"] = n, n; n < 1 {
			c.invalid = reject(ErrInvalidArgument, "a semaphore needs at least 1 permit, not %d", n)
		}
	}
}

// Also acquires further locks atomically, under the same token.
func Also(names ...string) LockOption {
	return func(c *claim) { c.also = append(c.also, names...) }
}

// WithLockDelay keeps the lock unavailable for this long if the holder loses its lease.
func WithLockDelay(delay time.Duration) LockOption {
	return func(c *claim) {
		c.delay = delay
		c.setDuration("delayMs", "the lock delay", delay)
	}
}

// AtLeast keeps the lock unavailable for this long after the grant, even if it is released earlier.
func AtLeast(hold time.Duration) LockOption {
	return func(c *claim) {
		c.atLeast = hold
		c.setDuration("atLeastMs", "the minimum hold time", hold)
	}
}

// AtMost limits the hold time, so that stuck work cannot keep the lock forever. This long after the grant, the
// lock is lost, and becomes free with Release or when the lease expires. 0 sets no limit. AtMost does not
// apply to elections.
func AtMost(hold time.Duration) LockOption {
	return func(c *claim) {
		c.atMost = hold
		c.setDuration("atMostMs", "the maximum hold time", hold)
	}
}

// OutlastOutages makes a request wait even if the cluster is unavailable at the start, until the limit of
// WithWait or the end of the context. It has no effect on TryLock.
func OutlastOutages() LockOption { return func(c *claim) { c.outlastsOutages = c.queue } }

// Once grants the lock only once for the named run. Later requests fail with ErrLockHeld for 30 days, or for
// the time of Keep. A request that is interrupted or may have lost its grant fails with ErrUnknown, because
// the grant may have used up the run.
func Once(run string) LockOption {
	return func(c *claim) {
		if c.fields["once"] = run; run == "" {
			c.invalid = reject(ErrInvalidArgument, "the run of Once is empty; use a name, such as the date")
		}
	}
}

// Keep sets how long the cluster remembers the run of Once or RunOnce, from 1 s to the default of 30 days.
// After that time, the run can be granted again.
func Keep(retention time.Duration) LockOption {
	return func(c *claim) {
		if c.fields["keepMs"] = milliseconds(retention); retention < time.Second {
			c.invalid = reject(ErrInvalidArgument, "the retention of Keep is %v; use at least 1s", retention)
		}
	}
}

// WithOwner sets the label that "holdfast locks" shows. The default is HOST:PID.
func WithOwner(owner string) LockOption { return func(c *claim) { c.fields["owner"] = owner } }

// withOption appends to a copy, because concurrent calls may share the application's slice.
func withOption(options []LockOption, last LockOption) []LockOption {
	return append(slices.Clip(options), last)
}

// A claim is a request for a lock.
type claim struct {
	terms
	client         *Client
	ttl, wait      time.Duration
	queue, bounded bool
	fields         object  // of the API's Acquire
	enclosing      []*hold // the oldest comes first
	reenters       *Lock
	invalid        error

	deadline        time.Time // of a bounded wait
	mayHaveRun      bool      // the run of Once may have been granted under an abandoned lease
	outlastsOutages bool      // the request queues, and has reached the cluster or need not reach it in time
	hasWarned       bool      // of waiting for an enclosing hold
}

func (cl *claim) setMode(mode string) {
	if cl.mode != "" && cl.mode != mode {
		cl.invalid = reject(ErrInvalidArgument,
			"a lock cannot have both the modes %s and %s; choose one", cl.mode, mode)
	}
	cl.mode = mode
}

func (cl *claim) isRun() bool { return cl.fields["once"] != nil }

func (cl *claim) setDuration(field, name string, d time.Duration) {
	cl.fields.setIf(d > 0, field, milliseconds(d))
	if err := checkDuration(name, d); err != nil {
		cl.invalid = err
	}
}

func (cl *claim) validate() error {
	for _, name := range cl.names() {
		if name == "" || !utf8.ValidString(name) {
			return reject(ErrInvalidArgument, "the lock name %q must be UTF-8 text of at least 1 byte", name)
		}
	}
	if err := checkDuration("the wait limit", cl.wait); err != nil {
		return err
	}
	switch {
	case cl.invalid != nil:
		return cl.invalid
	case cl.mode == "candidate" && (cl.atMost > 0 || cl.reenters != nil):
		return reject(ErrInvalidArgument, "an election supports neither AtMost nor Reenter; remove the option")
	case cl.reenters != nil && cl.isRun():
		return reject(ErrInvalidArgument, "a run needs its own grant; remove Reenter")
	}
	return checkTTL(cl.ttl)
}

// Lock waits for a lock, which is exclusive by default. Each request has its own lease, so two calls exclude
// each other even within one goroutine, unless the second call has Reenter. The caller must call Release,
// so prefer WithLock.
// To acquire a lock while holding another, pass the outer lock's context or use Inside.
//
// Lock fails with ErrUnavailable if no member is reachable at the start. A request that is already waiting
// keeps its place through outages. If ctx ends during the wait, the request is removed from the queue. If ctx
// ends after the grant, the lock's context is cancelled, and the lock stays held until Release.
func (c *Client) Lock(ctx context.Context, name string, options ...LockOption) (*Lock, error) {
	return c.acquire(ctx, &claim{terms: terms{name: name}, queue: true, fields: object{}}, options)
}

// TryLock is like Lock, but fails with ErrLockHeld instead of waiting.
func (c *Client) TryLock(ctx context.Context, name string, options ...LockOption) (*Lock, error) {
	return c.acquire(ctx, &claim{terms: terms{name: name}, fields: object{}}, options)
}

func (c *Client) acquire(parent context.Context, cl *claim, options []LockOption) (*Lock, error) {
	cl.client, cl.ttl, cl.fields["owner"] = c, defaultTTL, c.owner
	if outer, ok := parent.Value(enclosingKey{c}).(*Lock); ok {
		cl.nestIn(outer, "the context")
	}
	for _, apply := range options {
		apply(cl)
	}
	if err := cl.validate(); err != nil {
		return nil, err
	}
	cl.deadline = time.Now().Add(cl.wait)
	ctx, leave, err := c.enter(parent)
	if err != nil {
		return nil, err
	}
	defer leave()
	if cl.reenters != nil {
		return cl.reenters.reenter(parent, cl)
	}
	lock, err := c.claimWithin(ctx, parent, cl)
	if err != nil && cl.mayHaveRun {
		return nil, &unknownError{"the run may have been used up, although its lock is not held", ctx.Err()}
	}
	return lock, c.explain(err)
}

// claimWithin applies one deadline to all steps, and starts again if the lease ends during the wait.
func (c *Client) claimWithin(ctx, parent context.Context, cl *claim) (*Lock, error) {
	waiting, cancel := cl.limit(ctx, c.timeout)
	defer cancel()
	mayReuse := true
	for ; ; cl.outlastsOutages = cl.queue {
		var err error
		var lease *lease
		if mayReuse {
			lease = c.idle.take(cl.ttl, cl.isRun() || cl.atLeast > 0)
		}
		isSpare := lease != nil
		if !isSpare && cl.queue {
			lease, err = c.grantInTurn(waiting, cl.ttl)
		} else if !isSpare {
			lease, err = c.grant(waiting, cl.ttl)
		}
		if err == nil {
			cl.outlastsOutages = cl.outlastsOutages || cl.queue && !isSpare
			var lock *Lock
			if lock, err = c.claimUnder(waiting, parent, cl, lease); err == nil {
				return lock, nil
			}
		}
		isLate := errors.Is(err, context.DeadlineExceeded)
		switch {
		case ctx.Err() != nil:
			if hasCode(err, ErrWaitTimedOut) && c.outages.isFailing() {
				return nil, withReason(err, clusterUnavailable)
			}
			return nil, err
		case hasCode(err, ErrWaitTimedOut) && failureOf(err).Reason == locksPaused:
			// A timeout would suggest that another client holds the lock.
			return nil, reject(ErrUnavailable, "%s", failureOf(err).Message)
		case isLate && cl.outlastsOutages:
			return nil, cl.timedOut()
		case isLate:
			return nil, reject(ErrUnavailable, "lock %q was not granted in time: %s", cl.name,
				failureOf(err).Message)
		case isSpare && hasCode(err, ErrLeaseNotFound):
		case isSpare && hasCode(err, ErrPermissionDenied): // A rotated token can belong to another user.
			mayReuse = false
		case !hasCode(err, ErrLeaseNotFound) && !(cl.outlastsOutages && hasCode(err, ErrUnavailable)):
			return nil, err
		case !cl.queue:
			return nil, reject(ErrUnavailable,
				"the lease ended before lock %q was granted; use a longer TTL", cl.name)
		case cl.bounded && time.Now().After(cl.deadline):
			return nil, cl.timedOut()
		}
	}
}

func (cl *claim) timedOut() error {
	return withReason(reject(ErrWaitTimedOut, "lock %q was not acquired within %v, and the cluster has not responded",
		cl.name, cl.wait), clusterUnavailable)
}

// claimUnder returns the lock, or removes the claim. The lock's context derives from parent.
func (c *Client) claimUnder(waiting, parent context.Context, cl *claim, lease *lease) (*Lock, error) {
	a := &acquisition{client: c, claim: cl, lease: lease, nesting: cl.pinEnclosing()}
	lock := (&hold{terms: cl.terms, client: c, lease: lease}).newHandle(parent, cl)
	if err := a.run(waiting, lock); err != nil {
		lock.stopWork(nil)
		a.abandon(waiting, err)
		return nil, err
	}
	if a.unpin(); lock.isNestedReader {
		c.idle.revoke(c.lingering, lease)
	}
	c.heldLocks.Add(1)
	c.addUsers(1)
	return lock, nil
}

// limit applies the deadline of the request, if any.
func (cl *claim) limit(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	switch {
	case cl.bounded && (cl.queue || cl.wait > 0 && cl.wait < timeout-waitMargin):
		return context.WithDeadline(ctx, cl.deadline.Add(waitMargin))
	case !cl.queue:
		return context.WithTimeout(ctx, timeout)
	}
	return ctx, func() {}
}
