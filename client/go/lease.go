package holdfast

import (
	"context"
	"math"
	"sync"
	"time"
)

const (
	defaultTTL          = 10 * time.Second
	minTTL              = 100 * time.Millisecond
	maxLeasesPerRenewal = 10000
	// Go's timers stop during suspend, so the keeper compares the clock with the leases at least this often.
	clockCheckInterval = 250 * time.Millisecond

	causeReleased = "the lock was released"
)

// A lease is renewed by the keeper until end is called.
type lease struct {
	keeper  *keeper
	id      uint64
	ttl     time.Duration
	attempt uint32 // counts the lock requests under this ID
	ended   chan struct{}
	renewed chan struct{} // signaled after each acknowledged renewal

	// Guarded by keeper.mu.
	sent       instant       // the send time of the newest acknowledged request
	renewing   bool          // a renewal is in progress
	retryAt    time.Time     // the end of the pause after a failed renewal
	pause      time.Duration // after the last renewal, before jitter; 0 after a success
	emptySince time.Time     // the send time of the newest renewal that found no service instance
	onLost     func()        // set while the lease holds a lock; such a lease ends as soon as it is unsafe
	cause      string        // why the lease ended
}

// A keeper renews leases in batches. It has its own connections, and never runs application code.
type keeper struct {
	client *Client
	now    func() instant
	wake   chan struct{}

	mu       sync.Mutex
	leases   map[uint64]*lease // by ID
	nextScan time.Time         // zero while the keeper is idle
	wasUsed  bool              // since the last scan; keeps short-lived leases from waking an idle keeper every time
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
	stalled := shorter(time.Since(start), c.outages.sinceSuccess())
	return c.sendGrant(ctx, ttl, &request{hasSlot: true, deadline: c.deadline().Add(-stalled)})
}

// sendGrant frees the request's slot, if it has one.
func (c *Client) sendGrant(ctx context.Context, ttl time.Duration, r *request) (*lease, error) {
	type outcome struct {
		lease *lease
		err   error
	}
	var result struct{ Lease, TTLMs number }
	r.method, r.body = "leases/grant", object{"ttlMs": milliseconds(ttl)}
	r.result, r.abandoned = &result, ctx.Done()
	done := make(chan outcome)
	c.tasks.Add(1)
	go func() {
		defer c.tasks.Done()
		var o outcome
		sent := c.keeper.now()
		if o.err = c.retry(c.lingering, r); o.err == nil {
			ttl := time.Duration(result.TTLMs) * time.Millisecond
			o.lease = c.keeper.add(&lease{id: uint64(result.Lease), ttl: ttl, attempt: 1, sent: sent})
		}
		if r.hasSlot {
			c.slots.leave()
		}
		select {
		case done <- o:
		case <-ctx.Done():
			if o.err == nil {
				c.revoke(c.lingering, o.lease)
			}
		}
	}()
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
	_ = c.retry(ctx, &request{method: "leases/revoke", body: object{"lease": l.id}, timeout: l.ttl})
}

// isRenewable reports whether the cluster confirms that the lease has neither expired nor been unlocked.
func (c *Client) isRenewable(ctx context.Context, l *lease) bool {
	var result struct{ TTLMs []number }
	r := &request{method: "leases/keepAlive", body: object{"leases": []uint64{l.id}}, result: &result}
	return c.retry(ctx, r) == nil && len(result.TTLMs) == 1 && result.TTLMs[0] > 0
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
	if l.onLost != nil && l.safeFor(now) <= 0 {
		l.endLocked("the lease was not renewed in time")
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
	if l.onLost != nil {
		l.onLost()
	}
	close(l.ended)
}

// hold makes the lease that of a held lock, provided that more than a third of the TTL is safe.
func (l *lease) hold(onLost func()) bool {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	if l.cause != "" || l.safeFor(l.keeper.now()) <= l.ttl/3 {
		return false
	}
	l.onLost = onLost
	l.keeper.scanWithin(l.ttl / 3)
	return true
}

// unhold reverses hold, and returns why the lease has ended, or an empty string.
func (l *lease) unhold() string {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	l.expireLocked(l.keeper.now())
	l.onLost = nil
	return l.cause
}

// emptyAfter reports whether a renewal that was sent after t found no service instance under the lease.
func (l *lease) emptyAfter(t time.Time) bool {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	return l.emptySince.After(t)
}

// handOver ends this object, and continues the renewals in a new object for the next lock request. The previous
// lock keeps the ended object, so that lock cannot become safe again. The result is nil if the lease has ended
// or has used all attempt numbers.
func (l *lease) handOver() *lease {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	if l.cause != "" || l.attempt == math.MaxUint32 {
		return nil
	}
	next := *l
	next.attempt++
	l.endLocked(causeReleased)
	l.keeper.insert(&next)
	return &next
}

func (k *keeper) add(l *lease) *lease {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.insert(l)
	k.scanWithin(l.ttl/3 - k.now().since(l.sent))
	return l
}

// insert requires k.mu.
func (k *keeper) insert(l *lease) {
	if old := k.leases[l.id]; old != nil { // A restored cluster may grant an ID again.
		old.endLocked("the lease has expired or was revoked")
	}
	l.keeper, l.ended, l.renewed = k, make(chan struct{}), make(chan struct{}, 1)
	k.leases[l.id], k.wasUsed = l, true
}

// scanWithin wakes the keeper unless it will scan in time anyway. The caller must hold k.mu.
func (k *keeper) scanWithin(d time.Duration) {
	if k.nextScan.IsZero() || time.Until(k.nextScan) > d {
		signal(k.wake)
	}
}

func (k *keeper) run(ctx context.Context) {
	var renewals sync.WaitGroup
	defer renewals.Wait()
	for {
		batches, next := k.scan()
		for _, batch := range batches {
			renewals.Add(1)
			go func(batch []*lease) {
				defer renewals.Done()
				k.renew(ctx, batch)
			}(batch)
		}
		timer := time.NewTimer(next)
		select {
		case <-timer.C:
		case <-k.wake:
		case <-ctx.Done():
		}
		if timer.Stop(); ctx.Err() != nil {
			return
		}
	}
}

// scan ends the unsafe leases of locks, and returns the leases to renew and the time until the next scan.
// Each TTL has its own batch, so that a short lease never waits for the long timeout of another lease.
func (k *keeper) scan() (batches map[time.Duration][]*lease, next time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.leases) == 0 && !k.wasUsed {
		k.nextScan = time.Time{}
		return nil, time.Hour
	}
	k.wasUsed = false
	now, next := k.now(), clockCheckInterval
	batches = map[time.Duration][]*lease{}
	for _, l := range k.leases {
		if l.expireLocked(now); l.onLost != nil && l.cause == "" {
			next = shorter(next, l.safeFor(now))
		}
		if l.renewing || l.cause != "" {
			continue
		}
		if due := longer(l.ttl/3-now.since(l.sent), time.Until(l.retryAt)); due > 0 {
			next = shorter(next, due)
		} else {
			batches[l.ttl] = nil
		}
	}
	for _, l := range k.leases {
		batch, isDue := batches[l.ttl]
		if isDue && !l.renewing && now.since(l.sent) >= l.ttl/6 && len(batch) < maxLeasesPerRenewal {
			l.renewing, batches[l.ttl] = true, append(batch, l)
		}
	}
	k.nextScan = time.Now().Add(next)
	return batches, next
}

// renew makes one attempt. All leases of the batch have the same TTL.
func (k *keeper) renew(ctx context.Context, batch []*lease) {
	ids := make([]uint64, len(batch))
	for i, l := range batch {
		ids[i] = l.id
	}
	ttl := batch[0].ttl
	limit := shorter(longer(ttl/6, 50*time.Millisecond), k.client.timeout)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var result struct{ TTLMs, Instances []number }
	sent, sentAt := k.now(), time.Now()
	r := &request{method: "leases/keepAlive", body: object{"leases": ids}, result: &result}
	f := k.client.attempt(ctx, renewalPool, r)

	k.mu.Lock()
	defer k.mu.Unlock()
	defer signal(k.wake)
	now, factor := k.now(), 0.5+random()/2 // One factor keeps the batch together.
	for i, id := range ids {
		l := k.leases[id] // The lease may have been handed over.
		if l == nil || !l.renewing {
			continue
		}
		l.renewing = false
		l.expireLocked(now) // A late response must not revive a lock.
		switch {
		case f != nil && f.skipsPause: // The renewal is still due.
		case f != nil || len(result.TTLMs) != len(batch):
			l.pause = l.nextPause()
			l.retryAt = time.Now().Add(time.Duration(factor * float64(l.pause)))
		case result.TTLMs[i] == 0:
			l.endLocked("the lease has expired or was revoked")
		default:
			if l.sent, l.pause = sent, 0; i < len(result.Instances) && result.Instances[i] == 0 {
				l.emptySince = sentAt
			}
			signal(l.renewed)
		}
	}
}

// nextPause grows unless the lease guards a held lock, which cannot outlast an outage. It requires keeper.mu.
func (l *lease) nextPause() time.Duration {
	if l.onLost != nil || l.pause == 0 {
		return shorter(l.ttl/20, 250*time.Millisecond)
	}
	return shorter(2*l.pause, l.ttl/6)
}
