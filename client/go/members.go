package holdfast

import (
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"time"
)

const (
	maxMembers  = 256
	listTimeout = time.Second // limits a call of cluster/endpoints and the lookup of the returned names
)

// An endpoint is one address of a host. The address can be that of a load balancer with many members.
type endpoint struct {
	host    *host
	address string

	// Guarded by members.mu.
	penalty         time.Duration // doubles with each consecutive failure
	avoidUntil      time.Time
	overloadedUntil time.Time // new streams avoid the endpoint until then
}

// rank orders equally healthy endpoints, with a random part that spreads the clients. Discovered addresses may
// be unreachable, and names such as localhost often have an IPv6 address on which no member listens.
func (e *endpoint) rank() (rank float64) {
	if !e.host.configured {
		rank += 2
	}
	if !e.host.isLiteral && strings.HasPrefix(e.address, "[") {
		rank++
	}
	return rank + rand.Float64()
}

func (e *endpoint) String() string {
	if e.host.isLiteral {
		return e.address
	}
	return e.host.name + " (" + e.address + ")"
}

// members selects the route for the next attempt. All requests use one route until the client leaves it.
type members struct {
	connected context.Context
	dialer    *dialer
	lookup    lookupFunc

	mu        sync.Mutex
	hosts     []*host       // the configured hosts come first
	current   *route        // nil until a host has an address
	renewing  *route        // the route of the renewals, which can outlast current; nil before the next renewal
	resolved  chan struct{} // closed and replaced after each lookup
	needsList bool          // discovery is on, and no member has sent the list of members yet

	// The endpoints that could not be connected to since the last attempt that had a connection.
	unreachable map[*endpoint]bool
}

func newMembers(connected context.Context, names []string, d *dialer, lookup lookupFunc) *members {
	m := &members{connected: connected, dialer: d, lookup: lookup, resolved: make(chan struct{})}
	m.mu.Lock()
	defer m.mu.Unlock()
	// The client starts on the first name that is resolved, so the lookups start at a random name.
	first := rand.IntN(len(names))
	for i := range names {
		if name := names[(first+i)%len(names)]; find(m.hosts, name) == nil {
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

// renewalRoute requires a successful pick.
func (m *members) renewalRoute() *route {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.renewing == nil {
		m.renewing = m.current
	}
	return m.renewing
}

// renewalRefused makes the renewals leave a route on which they have no usable connection.
func (m *members) renewalRefused(used *route) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if used == m.renewing {
		m.moveRenewals()
	}
}

// setAside leaves the route of a late renewal, but keeps the route's renewal connections. It returns false if
// the renewals have already left the route. Otherwise the caller must call settle when the renewal has ended.
func (m *members) setAside(used *route) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if used != m.renewing {
		return false
	}
	m.unreachable = nil
	m.penalize(used)
	m.renewing = nil
	return true
}

// settle returns the renewals to a route that was set aside, or closes the route's connections.
func (m *members) settle(used *route, resumes bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !resumes {
		go used.retire(renewalPool)
		return
	}
	m.moveRenewals()
	m.renewing, used.penalty, used.avoidUntil = used, 0, time.Time{}
	m.reconcile()
}

// moveRenewals makes the next renewal use the current route. The caller must hold m.mu.
func (m *members) moveRenewals() {
	if m.renewing != nil && m.renewing != m.current {
		go m.renewing.retire(renewalPool)
	}
	m.renewing = nil
}

func (m *members) succeeded(used *route) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if used == m.current {
		used.penalty, used.avoidUntil, m.unreachable = 0, time.Time{}, nil
	}
}

// leave replaces the route, even if the client has only one endpoint. Only the first failure of a route
// counts, so that a burst of failures does not close the new connections. The route can be nil.
//
// The renewals stay after a failure to connect, because a member that accepts no new connection may still serve
// its established connections. A stream that never starts counts as such a failure.
func (m *members) leave(used *route, failedToConnect bool) (counts bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	counts = used != nil && (used == m.current || used.isDetour)
	if r := m.renewing; r != nil && !failedToConnect && (used == r || counts && used.endpoint == r.endpoint) {
		m.moveRenewals()
	}
	if !failedToConnect || m.unreachable == nil {
		m.unreachable = map[*endpoint]bool{}
	}
	if counts {
		m.unreachable[used.endpoint] = failedToConnect
		m.penalize(used)
	}
	return counts
}

// penalize counts a failure of the route's endpoint, and moves away from it. The caller must hold m.mu.
func (m *members) penalize(used *route) {
	if m.avoid(used.endpoint); used.endpoint == m.current.endpoint {
		m.move()
	}
}

// avoid counts a failure of the endpoint. The caller must hold m.mu.
func (m *members) avoid(e *endpoint) {
	e.penalty = min(max(2*e.penalty, 50*time.Millisecond), 2*time.Second)
	e.avoidUntil = time.Now().Add(jitter(e.penalty))
	for _, h := range m.hosts {
		if h == e.host || len(h.endpoints) == 0 {
			m.resolve(h)
		}
	}
}

// uses reports whether new calls or renewals take the route, which can be nil.
func (m *members) uses(r *route) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return r != nil && (r == m.current || r == m.renewing)
}

// nextCandidate returns a new route for a probe and adds its endpoint to tried, or returns nil. The current
// endpoint comes last. The probe counts as failed from its start, so that a concurrent round prefers another
// endpoint.
func (m *members) nextCandidate(tried map[*endpoint]bool) *route {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := m.best(func(e *endpoint) bool { return !tried[e] && e.address != m.current.address })
	if next == nil {
		next = m.best(func(e *endpoint) bool { return !tried[e] })
	}
	if next == nil {
		return nil
	}
	tried[next] = true
	m.avoid(next)
	return m.dialer.newRoute(next)
}

// moveToProbed moves all requests to the route of a successful probe, and returns the previous endpoint.
func (m *members) moveToProbed(better *route) (left *endpoint) {
	m.mu.Lock()
	defer m.mu.Unlock()
	left = m.current.endpoint
	m.avoid(left)
	m.moveRenewals()
	m.moveTo(better)
	better.penalty, better.avoidUntil, m.unreachable = 0, time.Time{}, nil
	m.reconcile()
	return left
}

// responded starts a new round of connection attempts, in which all endpoints count as untried.
func (m *members) responded() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unreachable = nil
}

// overloaded records a member's hint. The client keeps its other connections to that member.
func (m *members) overloaded(used *route, hint time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	used.overloadedUntil, m.unreachable = time.Now().Add(hint+upTo(hint)), nil
}

// avoidOverload returns a detour if the usual route is overloaded. If all endpoints are overloaded or
// unreachable, it returns the usual route and the time for which to avoid that route. Further attempts on a member
// that is down would raise the backoff far beyond that time.
func (m *members) avoidOverload(usual *route) (*route, time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if !usual.overloadedUntil.After(now) {
		return usual, 0
	}
	if e := m.best(func(e *endpoint) bool { return !e.overloadedUntil.After(now) && !m.unreachable[e] }); e != nil {
		return m.dialer.newDetour(e), 0
	}
	return usual, usual.overloadedUntil.Sub(now)
}

// skip returns a detour to the endpoint that is count places after the usual route's endpoint.
func (m *members) skip(usual *route, count int) *route {
	if count == 0 {
		return usual
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var cycle []*endpoint
	for _, h := range m.hosts {
		cycle = append(cycle, h.endpoints...)
	}
	for i, e := range cycle {
		if e == usual.endpoint {
			return m.dialer.newDetour(cycle[(i+count)%len(cycle)])
		}
	}
	return usual
}

// randomDetour forgets all failures, and returns a route to a random configured endpoint, or nil.
func (m *members) randomDetour() *route {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, h := range m.hosts {
		for _, e := range h.endpoints {
			e.penalty, e.avoidUntil = 0, time.Time{}
		}
	}
	if e := m.best(func(e *endpoint) bool { return e.host.configured }); e != nil {
		return m.dialer.newDetour(e)
	}
	return nil
}

// adopt moves all requests to an endpoint on which a detour has succeeded.
func (m *members) adopt(e *endpoint) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.moveRenewals()
	if e != m.current.endpoint {
		m.moveTo(m.dialer.newRoute(e))
		m.reconcile()
	}
}

// hasUntried reports whether an endpoint is not known to be unreachable.
func (m *members) hasUntried() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.best(func(e *endpoint) bool { return !m.unreachable[e] }) != nil
}

// best returns the eligible endpoint whose penalty ends first, or nil. The caller must hold m.mu.
func (m *members) best(isEligible func(*endpoint) bool) (best *endpoint) {
	var bestRank float64
	for _, h := range m.hosts {
		for _, e := range h.endpoints {
			if rank := e.rank(); isEligible(e) && (best == nil || e.avoidUntil.Before(best.avoidUntil) ||
				e.avoidUntil.Equal(best.avoidUntil) && rank < bestRank) {
				best, bestRank = e, rank
			}
		}
	}
	return best
}

// move opens a route to the best endpoint, at another address if possible. The caller must hold m.mu.
func (m *members) move() {
	isOther := func(e *endpoint) bool { return m.current == nil || e.address != m.current.address }
	next := m.best(func(e *endpoint) bool { return isOther(e) && !m.unreachable[e] })
	if next == nil {
		next = m.best(isOther)
	}
	if next == nil {
		next = m.best(func(*endpoint) bool { return true })
	}
	if next != nil {
		m.moveTo(m.dialer.newRoute(next))
	}
}

func (m *members) moveTo(next *route) {
	if m.current != nil {
		go m.current.retire(callPool, streamPool) // Closing a TLS connection can block.
		if m.current != m.renewing {
			go m.current.retire(renewalPool)
		}
	}
	m.current = next
}

// reconcile moves away from endpoints that are not listed. The caller must hold m.mu.
func (m *members) reconcile() {
	isListed := func(r *route) bool {
		return r != nil && m.best(func(e *endpoint) bool { return e == r.endpoint }) != nil
	}
	if !isListed(m.renewing) {
		m.moveRenewals()
	}
	if !isListed(m.current) {
		m.move()
	}
}

// update replaces the discovered hosts. It ignores an empty list.
func (m *members) update(names []string) {
	if len(names) == 0 {
		return
	}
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
	m.hosts, m.needsList = hosts, false
	m.reconcile()
}

// streamRoute is like avoidOverload. Discovery needs a stream, so a client that knows only overloaded members
// requests its first list of members with a call.
func (m *members) streamRoute(ctx context.Context, usual *route, detour int) (*route, time.Duration) {
	used, rest := m.avoidOverload(m.skip(usual, detour))
	m.mu.Lock()
	needsList := m.needsList
	m.mu.Unlock()
	if rest == 0 && detour == 0 || !needsList {
		return used, rest
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	// A failure does not leave the member, because the renewals may not get another connection.
	if body, f := used.post(ctx, callPool, "cluster/endpoints", "", object{"known": []string{}}); f == nil {
		defer body.Close()
		var list struct{ Endpoints []string }
		if readJSON(body, &list) == nil {
			m.update(list.Endpoints)
		}
	}
	for {
		lookup := m.nextLookup()
		used, rest = m.avoidOverload(m.skip(usual, detour))
		if rest == 0 || lookup == nil || ctx.Err() != nil {
			return used, rest
		}
		select {
		case <-lookup:
		case <-ctx.Done():
		}
	}
}

// nextLookup returns a channel that is closed when a lookup ends, or nil if no lookup is running.
func (m *members) nextLookup() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, h := range m.hosts {
		if h.resolving {
			return m.resolved
		}
	}
	return nil
}

// discover follows the cluster's list of members until ctx ends.
func (c *Client) discover(ctx context.Context) {
	w := &watch{kind: "cluster", options: func() object { return object{} }, anonymous: true, established: true,
		isDeferred: true}
	w.handle = func(e *event) error {
		c.members.update(e.Endpoints)
		return nil
	}
	for ok := true; ok; ok = sleep(ctx, time.Minute) {
		// A member that rejects the watch is too old. The configured endpoints still work.
		_ = c.runWatch(ctx, w)
	}
}
