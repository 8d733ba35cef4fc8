package holdfast

import (
	"sync"
	"time"
)

const (
	spareTime = 100 * time.Millisecond
	maxSpares = 1024
)

// spares delays the revocation of a released lock's lease, so that the next request for the same lock can
// take the lease over. A busy lock then costs two writes per cycle instead of four. A lease never serves two
// requests at once, and never serves a different lock. If an operator unlocked the previous hold just before
// its release, the next hold is lost at its first renewal.
type spares struct {
	client *Client

	mu    sync.Mutex
	byKey map[spareKey][]*spare
	count int
}

type spareKey struct {
	lock string
	ttl  time.Duration
}

// A spare is a task of the client until it is taken or revoked. Stopping the timer takes the spare.
type spare struct {
	lease *lease
	timer *time.Timer
}

// offer reports whether the lease was accepted. The lease must have ended locally, and no request that uses
// it may still be on its way, because a delayed request would create a claim that nothing releases.
func (all *spares) offer(lock string, l *lease) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	c := all.client
	if all.count >= maxSpares || !c.addTask() {
		return false
	}
	key, s := spareKey{lock, l.ttl}, &spare{lease: l}
	s.timer = time.AfterFunc(spareTime, func() {
		defer c.tasks.Done()
		c.revoke(c.lingering, l)
		all.mu.Lock()
		defer all.mu.Unlock()
		all.remove(key, s)
	})
	all.byKey[key] = append(all.byKey[key], s)
	all.count++
	return true
}

// take returns a lease that is being renewed, or nil.
func (all *spares) take(lock string, ttl time.Duration) *lease {
	all.mu.Lock()
	defer all.mu.Unlock()
	key := spareKey{lock, ttl}
	for _, s := range all.byKey[key] {
		if s.lease.isFresh() && s.timer.Stop() {
			all.remove(key, s)
			all.client.tasks.Done()
			return s.lease.successor()
		}
	}
	return nil
}

func (all *spares) remove(key spareKey, s *spare) {
	list := all.byKey[key]
	for i := range list {
		if list[i] == s {
			all.byKey[key] = append(list[:i], list[i+1:]...)
			break
		}
	}
	if all.count--; len(list) == 1 {
		delete(all.byKey, key)
	}
}

// flush starts all revocations. The client must be closed.
func (all *spares) flush() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, list := range all.byKey {
		for _, s := range list {
			if s.timer.Stop() {
				s.timer.Reset(0)
			}
		}
	}
}
