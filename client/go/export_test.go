package holdfast

import (
	"context"
	"net"
	"time"
)

// NewWithClock returns a client whose leases and streams use clock.
func NewWithClock(o Options, clock *ManualClock) (*Client, error) {
	return newClient(o, clock, net.DefaultResolver.LookupHost)
}

// NewWithLookup returns a client that resolves names with lookup.
func NewWithLookup(o Options, lookup lookupFunc) (*Client, error) {
	return newClient(o, systemClock(), lookup)
}

var (
	ParseDuration = parseDuration
	ParseEndpoint = parseEndpoint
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

// SearchRounds counts the rounds of the current search, and those that are still running.
func (c *Client) SearchRounds() (started, running int) {
	c.search.mu.Lock()
	defer c.search.mu.Unlock()
	if plan := c.search.schedule; plan != nil {
		return plan.rounds, plan.running
	}
	return 0, 0
}

// HasLeaderlessStream reports whether a stream waits for leaderFound.
func (c *Client) HasLeaderlessStream() bool {
	c.search.mu.Lock()
	defer c.search.mu.Unlock()
	return c.search.leaderless > 0
}

// Failures returns the number of failures in a row of a service's first instance.
func (t *Transport) Failures(service string) int {
	b := &t.services[service].balancer
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rotation.targets[0].failures
}

// OpenCalls counts the open calls to all instances of a service.
func (t *Transport) OpenCalls(service string) (count int) {
	b := &t.services[service].balancer
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, target := range b.rotation.targets {
		count += target.openCalls
	}
	return count
}

// CloseCallConnections has the effect of a pause that exceeds the idle time of the pool.
func (c *Client) CloseCallConnections() { c.members.renewalRoute().retire(callPool) }

// SetRoundTrip makes the client believe that its last renewal took d.
func (c *Client) SetRoundTrip(d time.Duration) { c.roundTrip.set(d) }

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
