package holdfast

import (
	"context"
	"sync"
	"time"
)

const (
	idleTime       = time.Second // of a lease that is not a spare
	sweepInterval  = idleTime / 10
	spareTTLs      = 30 // the lifetime of a spare, up to maxSpareTime
	maxSpareTime   = 5 * time.Minute
	maxSpares      = 4
	spareCloseTime = 250 * time.Millisecond // for which Close waits for the revocation of a spare
)

// idleLeases keeps the leases of finished claims for the next requests with the same TTL. A grant then costs one
// write instead of two. The newest lease of a TTL is its spare, and stays for minutes.
//
// A lease never serves two requests at once. Nothing else can be attached to the lease, because the API does not
// expose its ID.
type idleLeases struct {
	client       *Client
	revoking     context.Context // of the revocations of spares
	stopRevoking context.CancelFunc

	mu        sync.Mutex
	leases    []idleLease // the oldest comes first
	timer     timer
	nextSweep time.Time // zero unless a sweep is scheduled
	closed    bool
}

type idleLease struct {
	*lease
	since time.Time
}

func newIdleLeases(c *Client) *idleLeases {
	all := &idleLeases{client: c}
	all.revoking, all.stopRevoking = context.WithCancel(c.lingering)
	return all
}

// offer reports whether the lease was accepted. The cluster must have confirmed that the lease has no claim.
func (all *idleLeases) offer(l *lease) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.closed || !l.isReusable() {
		return false
	}
	l.finishClaim(func() { go all.remove(l) })
	all.leases = append(all.leases, idleLease{l, all.client.keeper.monotonic()})
	all.sweepWithin(idleTime)
	return true
}

// take returns the most recent usable lease, so that surplus leases expire. It returns nil if there is none.
// A grant with a run or a minimum hold time outlasts its release. Such a request takes only a lease that was just
// in use, because an outage would leave the grant in doubt, whereas a lease grant fails harmlessly.
func (all *idleLeases) take(ttl time.Duration, outlastsRelease bool) *lease {
	all.mu.Lock()
	defer all.mu.Unlock()
	for i := len(all.leases) - 1; i >= 0; i-- {
		l := all.leases[i].lease
		isTooOld := outlastsRelease && all.client.keeper.monotonic().Sub(all.leases[i].since) > idleTime
		if isTooOld || milliseconds(l.ttl) != milliseconds(ttl) {
			continue
		}
		if all.leases = append(all.leases[:i], all.leases[i+1:]...); l.isReusable() && l.isSafeFor(ttl/2) {
			return l
		}
		all.revoke(all.revoking, l)
	}
	return nil
}

// remove revokes a lease that has ended, unless it is already in use or revoked.
func (all *idleLeases) remove(l *lease) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for i := range all.leases {
		if all.leases[i].lease == l {
			all.leases = append(all.leases[:i], all.leases[i+1:]...)
			all.revoke(all.revoking, l)
			return
		}
	}
}

// sweepWithin requires all.mu.
func (all *idleLeases) sweepWithin(d time.Duration) {
	due := all.client.keeper.monotonic().Add(d)
	switch {
	case all.timer == nil:
		all.timer, all.nextSweep = all.client.keeper.afterFunc(d, all.sweep), due
	case all.nextSweep.IsZero() || due.Before(all.nextSweep):
		all.timer.Reset(d)
		all.nextSweep = due
	}
}

// sweep revokes the leases whose time has passed, or all leases after close.
func (all *idleLeases) sweep() {
	all.mu.Lock()
	defer all.mu.Unlock()
	now, spares, leases := all.client.keeper.monotonic(), all.spares(), all.leases
	all.leases, all.nextSweep = nil, time.Time{}
	for _, l := range leases {
		ctx, lifetime := all.client.lingering, idleTime
		if spares[l.ttl] == l.lease {
			ctx, lifetime = all.revoking, spareTTLs*min(l.ttl, maxSpareTime/spareTTLs)
		}
		if left := lifetime - now.Sub(l.since); left <= 0 || all.closed {
			all.revoke(ctx, l.lease)
		} else {
			all.leases = append(all.leases, l)
			all.sweepWithin(max(left, sweepInterval))
		}
	}
	if len(all.spares()) > 0 { // With a long TTL, all connections would close before the first renewal.
		all.client.members.renewalRoute().direct[renewalPool].reserve()
	}
}

// spares returns the spare of each TTL. The caller must hold all.mu.
func (all *idleLeases) spares() map[time.Duration]*lease {
	spares := map[time.Duration]*lease{}
	for i := len(all.leases) - 1; i >= 0 && len(spares) < maxSpares; i-- {
		if l := all.leases[i]; spares[l.ttl] == nil {
			spares[l.ttl] = l.lease
		}
	}
	return spares
}

// revoke logs no failure. The caller must hold all.mu or have entered the client, which orders the new task
// before the wait in Client.Close.
func (all *idleLeases) revoke(ctx context.Context, l *lease) {
	c := all.client
	l.end("the lease was revoked")
	c.tasks.Go(func() {
		_ = c.retry(ctx, &request{method: "leases/revoke", body: object{"lease": l.id}, timeout: l.ttl,
			isQuiet: true, mayBorrow: true})
	})
}

// close starts all revocations.
func (all *idleLeases) close() {
	all.mu.Lock()
	if all.closed = true; all.timer != nil {
		all.timer.Stop()
		all.client.keeper.afterFunc(spareCloseTime, all.stopRevoking)
	}
	all.mu.Unlock()
	all.sweep()
}
