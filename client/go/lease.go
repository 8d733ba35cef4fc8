package holdfast

import (
	"context"
	"time"
)

const (
	defaultTTL = 10 * time.Second
	minTTL     = 100 * time.Millisecond

	requiredLevel = 14 // the lowest feature level that this package supports

	causeEnded  = "the lease has expired or was revoked"
	causeLapsed = "the lease was not renewed in time" // only while the lease guards a held lock
)

// A lease is renewed by the keeper until end is called. It serves one claim or one registration at a time.
type lease struct {
	keeper  *keeper
	id      uint64
	ttl     time.Duration
	ended   chan struct{}
	renewed chan struct{} // signaled after each acknowledged renewal

	// Guarded by keeper.mu.
	sent     instant       // the send time of the newest acknowledged request
	renewal  *renewal      // the newest attempt, while the lease waits for its result
	retryAt  instant       // the end of the pause after a failed or late renewal
	pause    time.Duration // after the last renewal, before jitter; 0 after a success
	requests uint64        // counts the acquisitions, or the requests of a registration
	pins     int           // counts the pending requests that name this lease as an enclosing hold
	claim    claimState
	status   leaseStatus
	cause    string // why the lease ended
}

// A leaseStatus is what the newest acknowledged renewal reported about a registration.
type leaseStatus struct {
	sent     time.Time
	isEmpty  bool   // the lease has no service instance
	sequence uint64 // the highest number that the cluster has received
}

func checkTTL(ttl time.Duration) error {
	if ttl < minTTL {
		return reject(ErrInvalidArgument, "the TTL is %v, but the minimum is %v; the default is %v",
			ttl, minTTL, defaultTTL)
	}
	return nil
}

// grant creates a lease and starts renewing it. If ctx ends first, the request continues in the background,
// because only its response identifies the lease that must be revoked. The caller must have entered the
// client.
func (c *Client) grant(ctx context.Context, ttl time.Duration) (*lease, error) {
	return c.sendGrant(ctx, ttl, &request{})
}

// grantInTurn is like grant, but the wait for a slot counts toward the timeout only while no request succeeds.
// A burst of lock requests therefore cannot make its own requests fail.
func (c *Client) grantInTurn(ctx context.Context, ttl time.Duration) (*lease, error) {
	start := time.Now()
	if !c.slots.enter(ctx, ordinaryPriority) {
		return nil, interrupted(ctx, "leases/grant")
	}
	stalled := min(time.Since(start), c.outages.sinceSuccess())
	return c.sendGrant(ctx, ttl, &request{hasSlot: true, deadline: c.deadline().Add(-stalled)})
}

// sendGrant frees the request's slot, if it has one.
func (c *Client) sendGrant(ctx context.Context, ttl time.Duration, r *request) (*lease, error) {
	type outcome struct {
		lease *lease
		err   error
	}
	var result struct{ Lease, TTLMs, FeatureLevel number }
	r.method, r.body = "leases/grant", object{"ttlMs": milliseconds(ttl)}
	r.result, r.abandoned = &result, ctx.Done()
	done := make(chan outcome)
	c.tasks.Go(func() {
		var o outcome
		sent := c.keeper.now()
		if o.err = c.retry(c.lingering, r); o.err == nil {
			ttl := time.Duration(result.TTLMs) * time.Millisecond
			o.lease = c.keeper.add(&lease{id: uint64(result.Lease), ttl: ttl, sent: sent})
		}
		if r.hasSlot {
			c.slots.leave()
		}
		if o.err == nil && result.FeatureLevel < requiredLevel {
			c.idle.revoke(c.lingering, o.lease)
			o = outcome{err: reject(ErrNotEnabled, "the cluster is below feature level %d, which this SDK needs; "+
				"upgrade all members to 0.8.0 or later, and run them without --hold-feature-level", requiredLevel)}
		}
		select {
		case done <- o:
		case <-ctx.Done():
			if o.err == nil {
				c.revoke(c.lingering, o.lease)
			}
		}
	})
	select {
	case o := <-done:
		if o.err == nil || ctx.Err() == nil {
			return o.lease, o.err
		}
	case <-ctx.Done():
	}
	if last := r.last.Load(); last != nil {
		return nil, interrupted(ctx, "leases/grant: "+last.Message)
	}
	return nil, interrupted(ctx, "leases/grant: no response from "+c.members.String())
}

// revoke ignores failures, because a lease that is not renewed expires.
func (c *Client) revoke(ctx context.Context, l *lease) {
	l.end("the lease was revoked")
	r := &request{method: "leases/revoke", body: object{"lease": l.id}, timeout: l.ttl}
	r.body.setIf(l.check() == causeLapsed, "reason", endReason{Kind: "lostContact"})
	_ = c.retry(ctx, r)
}

// isRenewable reports whether the cluster confirms that the lease has neither expired nor been unlocked.
func (c *Client) isRenewable(ctx context.Context, l *lease) bool {
	var result struct{ TTLMs []number }
	r := &request{method: "leases/keepAlive", body: object{"leases": []uint64{l.id}}, result: &result}
	return c.retry(ctx, r) == nil && len(result.TTLMs) == 1 && result.TTLMs[0] > 0
}

// nextSequence returns the number of a new request.
func (l *lease) nextSequence() uint64 {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	l.requests++
	return l.requests
}

// safeFor returns the time for which the lease cannot expire. The 10% margin covers differing clock rates.
// The caller must hold keeper.mu.
func (l *lease) safeFor(now instant) time.Duration { return l.ttl - l.ttl/10 - now.since(l.sent) }

// check returns why the lease has ended, or an empty string. It reads the clock, so it needs no timer.
func (l *lease) check() string {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	l.expireLocked(l.keeper.now())
	return l.cause
}

func (l *lease) isSafeFor(d time.Duration) bool {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	return l.cause == "" && l.safeFor(l.keeper.now()) > d
}

func (l *lease) expireLocked(now instant) {
	switch s := &l.claim; {
	case s.isHeld() && l.safeFor(now) <= 0:
		l.endLocked(causeLapsed)
	case s.isHeld() && l.holdTimeLeft(now) <= 0:
		l.endLocked("the maximum hold time of " + s.atMost.String() + " has passed")
	case s.phase == claimFinished && l.safeFor(now) <= 0:
		l.endLocked("the cluster did not confirm the idle lease")
	}
}

// end stops the renewals. Only the first cause is kept.
func (l *lease) end(cause string) {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	l.endLocked(cause)
}

func (l *lease) endLocked(cause string) {
	if l.cause != "" {
		return
	}
	l.cause = cause
	delete(l.keeper.leases, l.id)
	l.claim.wake()
	close(l.ended)
}

func (l *lease) lastStatus() leaseStatus {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	return l.status
}

// dueIn returns the time until the next attempt to renew the lease. The caller must hold keeper.mu.
func (l *lease) dueIn(now instant) time.Duration {
	return max(l.ttl/3-now.since(l.sent), -now.since(l.retryAt))
}

// nextPause grows unless the lease guards a held lock, which cannot outlast an outage. It requires keeper.mu.
func (l *lease) nextPause() time.Duration {
	if l.claim.isHeld() || l.pause == 0 {
		return min(l.ttl/20, 250*time.Millisecond)
	}
	return min(2*l.pause, l.ttl/6)
}
