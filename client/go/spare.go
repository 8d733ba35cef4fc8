package holdfast

import (
	"sync"
	"time"
)

const (
	spareTime     = time.Second
	sweepInterval = spareTime / 10
)

// spares keeps the leases of released locks for the next requests with the same TTL. A lock cycle then costs
// two writes instead of four. A lease never serves two requests at once. Nothing else can be attached to the
// lease, because the API does not expose its ID.
type spares struct {
	client *Client

	mu     sync.Mutex
	byTTL  map[time.Duration][]spare // the oldest comes first
	timer  *time.Timer               // nil unless a sweep is scheduled
	closed bool
}

type spare struct {
	lease   *lease
	expires time.Time
}

// offer reports whether the lease was accepted. The release of its lock must have been confirmed.
func (all *spares) offer(l *lease) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.closed || !l.isReusable() {
		return false
	}
	all.byTTL[l.ttl] = append(all.byTTL[l.ttl], spare{l, time.Now().Add(spareTime)})
	if all.timer == nil {
		all.timer = time.AfterFunc(spareTime, all.sweep)
	}
	return true
}

// take returns the most recent usable lease, so that surplus leases expire. It returns nil if there is none.
func (all *spares) take(ttl time.Duration) *lease {
	all.mu.Lock()
	defer all.mu.Unlock()
	for list := all.byTTL[ttl]; len(list) > 0; {
		l := list[len(list)-1].lease
		list = list[:len(list)-1]
		if all.byTTL[ttl] = list; l.isReusable() && l.isSafeFor(ttl/2) {
			return l
		}
		all.revoke(l)
	}
	return nil
}

// sweep revokes the leases whose time has passed, or all leases after close.
func (all *spares) sweep() {
	all.mu.Lock()
	defer all.mu.Unlock()
	now := time.Now()
	for ttl, list := range all.byTTL {
		for ; len(list) > 0 && (all.closed || !list[0].expires.After(now)); list = list[1:] {
			all.revoke(list[0].lease)
		}
		if all.byTTL[ttl] = list; len(list) == 0 {
			delete(all.byTTL, ttl)
		}
	}
	if all.timer = nil; len(all.byTTL) > 0 {
		all.timer = time.AfterFunc(sweepInterval, all.sweep)
	}
}

// revoke requires all.mu, which orders the new task before the wait in Client.Close.
func (all *spares) revoke(l *lease) {
	c := all.client
	c.tasks.Add(1)
	go func() {
		defer c.tasks.Done()
		c.revoke(c.lingering, l)
	}()
}

// close starts all revocations.
func (all *spares) close() {
	all.mu.Lock()
	all.closed = true
	all.mu.Unlock()
	all.sweep()
}
