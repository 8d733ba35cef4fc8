package holdfast

import (
	"container/list"
	"context"
	"sync"
)

const (
	maxCalls      = 64
	reservedCalls = 8 // for releases and cleanups
)

// A priority orders the requests that wait for a slot.
type priority int

const (
	releasePriority priority = iota
	cleanupPriority
	ordinaryPriority
	priorityCount
)

// A request starts only while fewer slots than this are in use. A burst of cleanups cannot delay a release.
var slotLimits = [priorityCount]int{maxCalls + reservedCalls, maxCalls + reservedCalls/2, maxCalls}

func priorityOf(method string) priority {
	switch method {
	case "locks/release":
		return releasePriority
	case "locks/cancel", "leases/revoke", "registry/deregister":
		return cleanupPriority
	}
	return ordinaryPriority
}

// slots limits the concurrent short requests, and thereby their connections. Requests of one priority start in
// the order of their arrival. Renewals, logins and streams need no slot.
type slots struct {
	mu      sync.Mutex
	used    int
	waiting [priorityCount]list.List // of channels; empty while used is below the priority's limit
}

// enter returns false if ctx ends first.
func (s *slots) enter(ctx context.Context, p priority) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used < slotLimits[p] {
		s.used++
		return true
	}
	admitted := make(chan struct{})
	place := s.waiting[p].PushBack(admitted)
	s.mu.Unlock()
	select {
	case <-admitted:
	case <-ctx.Done():
	}
	s.mu.Lock()
	s.waiting[p].Remove(place)
	return isDone(admitted)
}

func (s *slots) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range s.waiting {
		if next := s.waiting[p].Front(); next != nil && s.used <= slotLimits[p] {
			close(s.waiting[p].Remove(next).(chan struct{}))
			return
		}
	}
	s.used--
}

func (s *slots) inUse() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

func (c *Client) noSlot() *failure {
	return fail(temporary, "waiting for one of %d connections to %s", maxCalls, c.members)
}
