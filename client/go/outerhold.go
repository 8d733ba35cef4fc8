package holdfast

import (
	"context"
	"slices"
	"time"
)

const (
	pollsPerSafeTime = 6 // The holder renews after a third of the TTL, so about half of the TTL stays safe.
	minPollInterval  = 5 * time.Millisecond
	maxPollInterval  = time.Second

	causeOuterEnded = "the enclosing hold has ended"
)

// An outerHold follows the hold of an enclosing process for a nested reader. That process renews and releases
// the hold, so the lease is not among the keeper's leases.
type outerHold struct {
	client *Client
	name   string
	token  number
	lease  *lease
}

// shareOuterHold makes lock a nested reader. ErrLeaseNotFound means that the outer hold has just ended.
func (c *Client) shareOuterHold(ctx context.Context, lock *Lock, grant claimResult) error {
	l := &lease{keeper: c.keeper, id: uint64(grant.OuterLease), ended: make(chan struct{})}
	o := &outerHold{client: c, name: lock.name, token: grant.Token, lease: l}
	var err error
	if l.ttl, l.sent, err = o.show(ctx, c.timeout); err == nil && !l.isSafeFor(0) {
		err = reject(ErrLeaseNotFound, causeLapsed)
	}
	if err != nil {
		if hasCode(err, ErrLeaseNotFound) {
			sleep(ctx, maxCallPause) // The cluster may repeat the grant until the outer lease has expired.
		}
		return err
	}
	lock.lease, lock.isNestedReader = l, true
	c.keeper.mu.Lock()
	l.claim.token = uint64(grant.Token)
	l.accept(lock)
	c.keeper.mu.Unlock()
	o.checkExpiry()

	following, stop := context.WithCancel(c.connected)
	c.startDaemon(func(context.Context) {
		<-l.ended
		stop()
	})
	c.startDaemon(func(context.Context) { o.poll(following) })
	for _, name := range lock.names() {
		w := holdersWatch(name, o.checkHolders)
		w.established = true
		// A user who may not read the lock relies on the polls.
		c.startDaemon(func(context.Context) { _ = c.runWatch(following, w) })
	}
	return nil
}

// show returns the TTL, and the send time of a renewal that would leave 90% of the remaining time safe.
func (o *outerHold) show(ctx context.Context, timeout time.Duration) (time.Duration, instant, error) {
	var shown struct {
		TTLMs, RemainingMs number
		Attached           []blob
		More, Unlocked     bool
	}
	sent := o.client.keeper.now()
	// Like a renewal, the request does not wait behind the application's calls.
	err := o.client.retry(ctx, &request{method: "leases/show", body: object{"lease": o.lease.id}, result: &shown,
		timeout: timeout, hasSlot: true})
	mayHoldLock := shown.More || slices.Contains(shown.Attached, blob("lock:"+o.name))
	if err == nil && (shown.Unlocked || shown.RemainingMs == 0 || !mayHoldLock) {
		err = reject(ErrLeaseNotFound, causeOuterEnded)
	}
	ttl := time.Duration(shown.TTLMs) * time.Millisecond
	elapsed := ttl - time.Duration(shown.RemainingMs)*time.Millisecond
	return ttl, sent.minus(elapsed - elapsed/10), err
}

func (o *outerHold) poll(ctx context.Context) {
	k, l := o.client.keeper, o.lease
	for {
		due := make(chan struct{})
		interval := min(max(o.timeLeft()/pollsPerSafeTime, minPollInterval), maxPollInterval)
		timer := k.afterFunc(interval, func() { close(due) })
		select {
		case <-due:
		case <-ctx.Done():
			timer.Stop()
			return
		}
		_, sent, err := o.show(ctx, min(o.client.timeout, l.ttl/3)) // leaves time for another member
		k.mu.Lock()
		l.expireLocked(k.now()) // A late response must not revive a lock.
		if hasCode(err, ErrLeaseNotFound) {
			l.endLocked(causeOuterEnded)
		} else if err == nil && sent.steady > l.sent.steady {
			l.sent = sent
		}
		k.mu.Unlock()
	}
}

// checkExpiry repeats itself until the hold has ended.
func (o *outerHold) checkExpiry() {
	if o.lease.check() == "" {
		o.client.keeper.afterFunc(min(o.timeLeft(), clockCheckInterval), o.checkExpiry)
	}
}

func (o *outerHold) timeLeft() time.Duration {
	o.client.keeper.mu.Lock()
	defer o.client.keeper.mu.Unlock()
	return o.lease.holdTimeLeft(o.client.keeper.now())
}

// checkHolders detects a release, an unlock or a downgrade without waiting for the next poll.
func (o *outerHold) checkHolders(e *event) error {
	for _, holder := range itemAt(e.Locks, 0).Holders {
		if holder.Token == o.token && holder.UnlockedBy == "" {
			return nil
		}
	}
	o.lease.end(causeOuterEnded)
	return errFinished
}
