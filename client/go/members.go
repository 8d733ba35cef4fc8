package holdfast

import (
	"context"
	"sync"
	"time"
)

const maxMembers = 256

// An endpoint is one address of a host. The address can be that of a load balancer with many members.
type endpoint struct {
	host    *host
	address string

	// Guarded by members.mu.
	penalty    time.Duration // doubles with each consecutive failure
	avoidUntil time.Time
}

func (e *endpoint) String() string {
	if e.host.isLiteral {
		return e.address
	}
	return e.host.name + " (" + e.address + ")"
}

// members selects the route for the next attempt. All requests use one route until an attempt fails.
type members struct {
	connected context.Context
	dialer    *dialer
	lookup    lookupFunc

	mu       sync.Mutex
	hosts    []*host       // the configured hosts come first
	current  *route        // nil until a host has an address
	resolved chan struct{} // closed and replaced after each lookup
	failures int           // of routes, since the last success
}

func newMembers(connected context.Context, names []string, d *dialer, lookup lookupFunc) *members {
	m := &members{connected: connected, dialer: d, lookup: lookup, resolved: make(chan struct{})}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range names {
		if find(m.hosts, name) == nil {
			m.hosts = append(m.hosts, m.newHost(name, true))
		}
	}
	m.reconcile()
	return m
}

func find(hosts []*host, name string) *host {
	for _, candidate := range hosts {
		if candidate.name == name {
			return candidate
		}
	}
	return nil
}

// String describes the current endpoint.
func (m *members) String() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current == nil {
		return m.hosts[0].name + " (not resolved yet)"
	}
	return m.current.String()
}

// pick returns the current route. If no host has an address yet, pick waits for the next lookup.
func (m *members) pick(ctx context.Context) (*route, *failure) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current == nil {
		for _, h := range m.hosts {
			m.resolve(h)
		}
		resolved := m.resolved
		m.mu.Unlock()
		select {
		case <-resolved:
		case <-ctx.Done():
		}
		m.mu.Lock()
	}
	if m.current != nil {
		return m.current, nil
	}
	for _, h := range m.hosts {
		if h.err != nil {
			return nil, fail(temporary, "cannot resolve %s: %v", h.name, h.err)
		}
	}
	return nil, fail(temporary, "the lookup of %s has not completed", m.hosts[0].name)
}

func (m *members) succeeded(used *route) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if used == m.current {
		used.penalty, used.avoidUntil, m.failures = 0, time.Time{}, 0
	}
}

// leave replaces the route, even if the client has only one endpoint. Only the first failure of a route
// counts, so that a burst of failures does not close the new connections. The route can be nil.
func (m *members) leave(used *route) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if used == nil || used != m.current {
		return
	}
	m.failures++
	used.penalty = shorter(longer(2*used.penalty, 50*time.Millisecond), 2*time.Second)
	used.avoidUntil = time.Now().Add(jitter(used.penalty))
	for _, h := range m.hosts {
		if h == used.host || len(h.endpoints) == 0 {
			m.resolve(h)
		}
	}
	m.move()
}

// hasUntried reports whether there are more addresses than failures since the last success.
func (m *members) hasUntried() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	addresses := 0
	for _, h := range m.hosts {
		addresses += len(h.endpoints)
	}
	return m.failures < addresses
}

// move opens a route to the endpoint whose penalty ends first, at another address if possible. The caller
// must hold m.mu.
func (m *members) move() {
	old := m.current
	isOld := func(e *endpoint) bool { return old != nil && e.address == old.address }
	var best *endpoint
	for _, h := range m.hosts {
		for _, e := range h.endpoints {
			if best == nil || isOld(best) && !isOld(e) ||
				isOld(best) == isOld(e) && e.avoidUntil.Before(best.avoidUntil) {
				best = e
			}
		}
	}
	if best == nil {
		return
	}
	if m.current = m.dialer.newRoute(best); old != nil {
		go old.retire() // Closing a TLS connection can block.
	}
}

// reconcile moves to another endpoint unless the current endpoint is listed. The caller must hold m.mu.
func (m *members) reconcile() {
	for _, h := range m.hosts {
		for _, e := range h.endpoints {
			if m.current != nil && e == m.current.endpoint {
				return
			}
		}
	}
	m.move()
}

// update replaces the discovered hosts.
func (m *members) update(names []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var hosts []*host
	for _, known := range m.hosts {
		if known.configured {
			hosts = append(hosts, known)
		}
	}
	for _, name := range names {
		if plain, _, _ := parseEndpoint(name); plain == "" || plain != name {
			continue
		}
		if find(hosts, name) != nil || len(hosts) >= maxMembers {
			continue
		}
		known := find(m.hosts, name)
		if known == nil {
			known = m.newHost(name, false)
		}
		hosts = append(hosts, known)
	}
	m.hosts = hosts
	m.reconcile()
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
