package holdfast

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// terms are what a claim requests, and what its hold provides.
type terms struct {
	name            string
	also            []string
	mode            string // empty for an exclusive lock
	permits         int
	delay           time.Duration
	atLeast, atMost time.Duration
}

func (t terms) names() []string { return append([]string{t.name}, t.also...) }

func (t terms) covers(name string) bool { return name == t.name || slices.Contains(t.also, name) }

func (t terms) overlaps(other terms) bool {
	for _, name := range other.names() {
		if t.covers(name) {
			return true
		}
	}
	return false
}

// A hold is one grant. It has one Lock as its handle, and another for each re-entry.
type hold struct {
	// Constant after the grant.
	terms
	client         *Client
	lease          *lease // can serve another lock after the release
	isNestedReader bool   // the lease and the token belong to an enclosing process

	token   atomic.Uint64
	reason  atomic.Pointer[endReason] // of the release
	logOnce sync.Once

	handles []*Lock // that have not been released; guarded by keeper.mu

	// Requests that use the token hold mu for reading. Requests that invalidate the token hold mu for
	// writing.
	mu           sync.RWMutex
	downgrading  bool // a downgrade has an unknown outcome, so the token may be outdated
	isDowngraded bool
}

// newHandle returns a Lock whose context derives from parent.
func (h *hold) newHandle(parent context.Context, cl *claim) *Lock {
	l := &Lock{hold: h, requested: cl.name, holds: append(cl.enclosing, h), lost: make(chan struct{})}
	l.work, l.stopWork = h.client.untilCloseWithCause(parent)
	return l
}

// addHandle returns false if the hold has ended.
func (h *hold) addHandle(l *Lock) bool {
	h.client.keeper.mu.Lock()
	defer h.client.keeper.mu.Unlock()
	if !h.isHeldLocked() {
		return false
	}
	h.handles = append(h.handles, l)
	return true
}

// removeHandle starts the release if l is the last handle. The cause is empty unless the lock was lost.
func (h *hold) removeHandle(l *Lock) (isLast bool, cause string) {
	h.client.keeper.mu.Lock()
	defer h.client.keeper.mu.Unlock()
	h.lease.expireLocked(h.client.keeper.now())
	var others []*Lock
	for _, handle := range h.handles {
		if handle != l {
			others = append(others, handle)
		}
	}
	if h.handles = others; others == nil {
		h.lease.claim.reset()
	}
	return others == nil, h.lease.cause
}

func (h *hold) handleCount() int {
	h.client.keeper.mu.Lock()
	defer h.client.keeper.mu.Unlock()
	return len(h.handles)
}

func (h *hold) isHeldLocked() bool { return len(h.handles) > 0 && h.lease.cause == "" }

// lacks describes what a request needs beyond this hold, or returns an empty string. It requires h.mu.
func (h *hold) lacks(wanted terms) string {
	for _, name := range wanted.names() {
		if !h.covers(name) {
			return fmt.Sprintf("the lock %q", name)
		}
	}
	switch {
	case wanted.permits != h.permits:
		return "another number of permits"
	case wanted.mode != "shared" && (h.mode == "shared" || h.isDowngraded):
		return "the exclusive mode"
	case wanted.delay > h.delay:
		return "a longer lock delay"
	case wanted.atLeast > h.atLeast:
		return "a longer minimum hold time"
	case wanted.atMost > 0 && (h.atMost == 0 || wanted.atMost < h.atMost):
		return "a shorter maximum hold time"
	}
	return ""
}

// signalLoss requires keeper.mu.
func (h *hold) signalLoss() {
	for _, l := range h.handles {
		close(l.lost)
		l.stopWork(l.lostError(h.lease.cause))
	}
	go h.logLoss() // The keeper must not wait for the logger.
}

// logLoss requires that the lease has ended.
func (h *hold) logLoss() {
	h.logOnce.Do(func() {
		h.client.log.Printf("holdfast: lost the lock %q with token %d: %s", h.name, h.token.Load(), h.lease.check())
	})
}
