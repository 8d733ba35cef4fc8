package holdfast

import (
	"context"
	"net"
	"sync/atomic"
	"time"
)

// NewSuspendable returns a client on a simulated platform whose monotonic clock stops during suspend. The
// function suspend advances only the wall clock, and fires no timer.
func NewSuspendable(o Options) (c *Client, suspend func(time.Duration), err error) {
	var slept atomic.Int64
	c, err = newClient(o, func() instant {
		now := portableNow()
		now.wall += time.Duration(slept.Load())
		return now
	}, net.DefaultResolver.LookupHost)
	return c, func(d time.Duration) { slept.Add(int64(d)) }, err
}

// NewWithLookup returns a client that resolves names with lookup.
func NewWithLookup(o Options, lookup lookupFunc) (*Client, error) {
	return newClient(o, systemClock(), lookup)
}

var (
	ParseDuration = parseDuration
	MemberTimeout = memberTimeout
)

// LeaseID returns the ID of the lock's lease.
func (l *Lock) LeaseID() uint64 { return l.lease.id }

const (
	MaxFeedBytes    = maxFeedBytes
	FirstClaimLimit = firstClaimLimit
)

// SkipRebalanceDelay makes a pending rebalancing due, and returns the skipped time. It returns 0 if none is
// pending.
func (c *Client) SkipRebalanceDelay() (skipped time.Duration) {
	m := c.watches
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.rebalanceAt.IsZero() {
		skipped, m.rebalanceAt = time.Until(m.rebalanceAt), time.Now()
		signal(m.wake)
	}
	return skipped
}

// OpenRenewals counts the renewals whose result the keeper has not processed.
func (c *Client) OpenRenewals() int {
	c.keeper.mu.Lock()
	defer c.keeper.mu.Unlock()
	return c.keeper.open
}

// HasPendingGrant reports whether a lock request waits for its lease to become safe.
func (c *Client) HasPendingGrant() bool {
	c.keeper.mu.Lock()
	defer c.keeper.mu.Unlock()
	for _, l := range c.keeper.leases {
		if l.claim.phase == claimGranted {
			return true
		}
	}
	return false
}

// Renew reports whether one attempt on the renewal connection succeeds.
func (c *Client) Renew(ctx context.Context) bool {
	return c.attempt(ctx, renewalPool, &request{method: "leases/keepAlive", body: object{}}) == nil
}
