package holdfast

import (
	"context"
	"sync"
	"time"
)

const maxMembers = 256

type member struct {
	address    string
	configured bool
	penalty    time.Duration // doubles with each consecutive failure
	avoidUntil time.Time
}

// members selects the member for the next attempt. All requests use one member until that member fails.
type members struct {
	mu      sync.Mutex
	all     []*member // the configured members come first
	current *member
}

func newMembers(addresses []string) *members {
	m := &members{}
	for _, address := range addresses {
		if find(m.all, address) == nil {
			m.all = append(m.all, &member{address: address, configured: true})
		}
	}
	m.current = m.all[0]
	return m
}

func find(list []*member, address string) *member {
	for _, candidate := range list {
		if candidate.address == address {
			return candidate
		}
	}
	return nil
}

// pick returns the current member, and whether the client knows another member.
func (m *members) pick() (current *member, hasOthers bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current, len(m.all) > 1
}

func (m *members) succeeded(used *member) {
	m.mu.Lock()
	defer m.mu.Unlock()
	used.penalty, used.avoidUntil = 0, time.Time{}
}

// failed moves on to the member whose penalty ends first. Concurrent failures of one member move only once.
func (m *members) failed(used *member) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if used != m.current {
		return
	}
	used.penalty = shorter(longer(2*used.penalty, 50*time.Millisecond), 2*time.Second)
	used.avoidUntil = time.Now().Add(jitter(used.penalty))
	for _, other := range m.all {
		if other != used && (m.current == used || other.avoidUntil.Before(m.current.avoidUntil)) {
			m.current = other
		}
	}
}

// update replaces the discovered members.
func (m *members) update(addresses []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []*member
	for _, known := range m.all {
		if known.configured {
			all = append(all, known)
		}
	}
	for _, address := range addresses {
		if plain, _, _ := parseEndpoint(address); plain == "" || plain != address {
			continue
		}
		if find(all, address) != nil || len(all) >= maxMembers {
			continue
		}
		known := find(m.all, address)
		if known == nil {
			known = &member{address: address}
		}
		all = append(all, known)
	}
	if m.all = all; find(all, m.current.address) == nil {
		m.current = all[0]
	}
}

// discover follows the cluster's list of members until ctx ends.
func (c *Client) discover(ctx context.Context) {
	s := &stream{anonymous: true, heartbeat: 5 * time.Second}
	s.watch("cluster", func() object { return object{} })
	s.handle = func(e *event) error {
		if len(e.Endpoints) > 0 {
			c.members.update(e.Endpoints)
		}
		return nil
	}
	for ok := true; ok; ok = sleep(ctx, time.Minute) {
		// A member that rejects the watch is too old. The configured endpoints still work.
		_ = c.runStream(ctx, s)
	}
}
