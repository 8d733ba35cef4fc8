package holdfast

import (
	"context"
	"sync"
	"time"
)

const (
	sessionTTL     = 30 * time.Second
	sessionWindow  = 1024 // the number of outcomes that the cluster stores per session
	sessionExpired = "session_expired"
)

// A gate is a semaphore whose wait can be cancelled. With a capacity of 1, a gate is a mutex.
type gate chan struct{}

func (g gate) enter(ctx context.Context) bool {
	select {
	case g <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (g gate) leave() { <-g }

// sessions numbers the client's writes, so that the cluster applies a repeated write only once.
type sessions struct {
	client  *Client
	gate    gate
	current *session // guarded by gate
}

type session struct {
	lease    *lease
	advanced chan struct{} // signaled when lowest rises

	mu           sync.Mutex
	lowest, next uint64              // the open numbers are in [lowest, next)
	closed       [sessionWindow]bool // indexed by number modulo the window
}

// A stamp identifies one write in all of its attempts. The methods close and addTo accept a nil stamp.
type stamp struct {
	session  *session
	sequence uint64
}

// stamp opens the next number. It grants a session if the client has none, and waits while the window is
// full.
func (all *sessions) stamp(ctx context.Context) (*stamp, error) {
	if !all.gate.enter(ctx) {
		return nil, reject(ErrUnavailable, "no session was available")
	}
	defer all.gate.leave()
	if all.current == nil || isDone(all.current.lease.ended) {
		lease, err := all.client.grant(ctx, sessionTTL)
		if err != nil {
			return nil, err
		}
		all.current = &session{lease: lease, advanced: make(chan struct{}, 1), lowest: 1, next: 1}
	}
	for s := all.current; ; {
		if opened := s.open(); opened != nil {
			return opened, nil
		}
		select {
		case <-s.advanced:
		case <-ctx.Done():
			return nil, reject(ErrUnavailable, "%d writes are already in progress", sessionWindow)
		}
	}
}

// close revokes the session. No write may be in progress.
func (all *sessions) close(ctx context.Context) {
	if all.current != nil {
		all.client.revoke(ctx, all.current.lease)
	}
}

func (s *session) open() *stamp {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next-s.lowest >= sessionWindow {
		return nil
	}
	s.next++
	return &stamp{s, s.next - 1}
}

func (t *stamp) addTo(call object) {
	if t == nil {
		return
	}
	s := t.session
	s.mu.Lock()
	defer s.mu.Unlock()
	call["session"], call["sequence"], call["acknowledgedBelow"] = s.lease.id, t.sequence, s.lowest
}

// close declares that the write will not be sent again.
func (t *stamp) close() {
	if t == nil {
		return
	}
	s := t.session
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.closed[t.sequence%sessionWindow] = true; s.closed[s.lowest%sessionWindow]; s.lowest++ {
		s.closed[s.lowest%sessionWindow] = false
		signal(s.advanced)
	}
}

// expire makes later writes use a new session.
func (t *stamp) expire() { t.session.lease.end("the session has expired") }

// signal wakes the receiver of a channel with a capacity of 1, and never blocks.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
