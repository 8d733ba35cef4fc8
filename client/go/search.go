package holdfast

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	probeTimeout   = 250 * time.Millisecond // also the longest time between the first two rounds
	minSearchPause = 2 * time.Second
	maxSearchPause = 8 * time.Second
	proofLifetime  = 5 * time.Second // covers the time by which leaderLost can follow a failed request
)

// A search probes for a member with a leader while the client's own member is suspect. The client keeps its
// connections until a probe succeeds, because the handshakes of a fleet can prevent an election.
//
// Behind a load balancer, each connection can reach another member. The search therefore tracks calls, renewals
// and streams separately, so that a series of successful calls cannot hide a failing renewal or stream.
type search struct {
	client  *Client
	clock   clock
	probers sync.WaitGroup

	mu              sync.Mutex
	calls, renewals *route // the suspect routes, or nil
	streams         map[*openStream]struct{}
	leaderless      int           // counts the streams without a leader
	hasFailed       bool          // a request has failed, and needs another round
	schedule        *schedule     // nil between searches
	changed         chan struct{} // closed and replaced when a round or the search ends
}

// A schedule paces the rounds of one search.
type schedule struct {
	ctx             context.Context
	cancel          context.CancelFunc
	rounds, running int
	pace            backoff
	nextAt          time.Time
	timer           timer // nil before the first round
}

// An openStream is one attempt of a stream.
type openStream struct {
	route    *route
	cancel   func()
	wasMoved atomic.Bool // the search has cancelled the attempt

	// Guarded by search.mu.
	isLeaderless bool
	doubtedUntil time.Time // leaderLost needs no further probe until then
}

// run ends the search when the client disconnects.
func (s *search) run(ctx context.Context) {
	<-ctx.Done()
	s.mu.Lock()
	s.end()
	s.mu.Unlock()
	s.probers.Wait()
}

// failed makes the member of a route suspect, unless the client has already left the route.
func (s *search) failed(used *route, p pool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.client.members.uses(used) {
		return
	}
	if s.hasFailed = true; p == renewalPool {
		s.renewals = used
	} else {
		s.calls = used
	}
	s.advance()
}

// succeeded records a response that needed a leader.
func (s *search) succeeded(used *route, p pool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.schedule == nil || !s.client.members.uses(used) {
		return
	}
	if p == renewalPool {
		if s.renewals != nil && s.renewals != used { // The renewals have returned to a late member.
			s.client.members.renewalRefused(s.renewals)
		}
		s.renewals = nil
	}
	if s.calls == used {
		s.calls = nil
	}
	if s.leaderless > 0 {
		for o := range s.streams {
			if o.isLeaderless && o.route.endpoint != used.endpoint {
				s.move(o)
			}
		}
	}
	s.endUnlessSuspect()
}

// add lets the search cancel a stream's attempt, until remove is called.
func (s *search) add(used *route, cancel func()) *openStream {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := &openStream{route: used, cancel: cancel}
	s.streams[o] = struct{}{}
	return o
}

func (s *search) remove(o *openStream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forget(o)
}

func (s *search) leaderLost(o *openStream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clock.monotonic().Before(o.doubtedUntil) {
		s.move(o)
	} else if !o.wasMoved.Load() {
		s.setLeaderless(o, true)
		s.advance()
	}
}

// leaderFound also applies to a new stream that has had a leader for healthyAfter.
func (s *search) leaderFound(o *openStream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setLeaderless(o, false)
	for _, suspect := range []**route{&s.calls, &s.renewals} {
		if *suspect != nil && (*suspect).endpoint == o.route.endpoint {
			*suspect = nil
		}
	}
	s.endUnlessSuspect()
}

// waitLimit is the longest time for which a failed request waits for the running probes.
func (s *search) waitLimit() time.Duration {
	return probeTimeout + 50*time.Millisecond + 3*s.client.members.dialer.linkDelay()
}

// await waits while probes are running, and reports whether the client has left the route.
func (s *search) await(parent context.Context, used *route, limit time.Duration) (hasLeft bool) {
	ctx, cancel := context.WithTimeout(parent, limit)
	defer cancel()
	for {
		s.mu.Lock()
		hasLeft = !s.client.members.uses(used)
		isProbing, changed := s.schedule != nil && s.schedule.running > 0, s.changed
		s.mu.Unlock()
		if hasLeft || !isProbing || ctx.Err() != nil {
			return hasLeft
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// round probes the endpoints until one accepts a connection. It returns the route of a successful probe, or nil.
func (s *search) round(ctx context.Context) *route {
	for tried := map[*endpoint]bool{}; ctx.Err() == nil; {
		candidate := s.client.members.nextCandidate(tried)
		if candidate == nil {
			break
		}
		f := s.probe(ctx, candidate)
		if f == nil || f.class == refused {
			return candidate
		}
		if candidate.retire(callPool); !f.unsent {
			break
		}
	}
	return nil
}

// probe renews no leases, which needs a leader but no write. The connection stays in the route's pool.
func (s *search) probe(parent context.Context, candidate *route) *failure {
	c := s.client
	timeout, delay := probeTimeout+c.roundTrip.get(), c.members.dialer.linkDelay()
	ctx, _, cancel := limitSteps(parent, s.clock, 3*(connectTimeout+delay), timeout+probeTimeout+delay)
	defer cancel()
	body, f := candidate.post(ctx, callPool, "leases/keepAlive", c.auth.currentToken(),
		object{"leases": []uint64{}, "call": object{"timeoutMs": milliseconds(timeout)}})
	if f != nil {
		return f
	}
	defer body.Close()
	if err := readJSON(body, &struct{}{}); err != nil {
		return fail(ambiguous, "incomplete response from %s: %v", candidate, err)
	}
	return nil
}

func (s *search) runRound(plan *schedule) {
	better := s.round(plan.ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if better != nil && s.isSuspect() {
		s.moveClient(better)
	} else if better != nil {
		go better.retire(callPool)
	}
	if plan != s.schedule {
		return
	}
	if plan.running--; plan.rounds == 1 {
		s.pause(0)
	} else if plan.running == 0 {
		s.pause(plan.pace.next(minSearchPause, maxSearchPause))
	}
	s.advance()
	s.notify()
}

// The remaining methods require s.mu.

func (s *search) isSuspect() bool {
	return s.leaderless > 0 || s.client.members.uses(s.calls) || s.client.members.uses(s.renewals)
}

// advance starts a round if one is needed and due.
func (s *search) advance() {
	if !s.hasFailed && s.leaderless == 0 || !s.isSuspect() || s.client.connected.Err() != nil {
		return
	}
	if s.schedule == nil {
		s.schedule = &schedule{}
		s.schedule.ctx, s.schedule.cancel = context.WithCancel(s.client.connected)
	}
	plan := s.schedule
	if s.clock.monotonic().Before(plan.nextAt) || plan.running > 0 && plan.rounds > 1 {
		return
	}
	plan.rounds, plan.running = plan.rounds+1, plan.running+1
	if plan.rounds == 1 { // A hung member must not delay the second round, which needs no further failure.
		s.pause(probeTimeout)
	} else {
		s.hasFailed = false
	}
	s.probers.Go(func() { s.runRound(plan) })
}

// pause sets the time of the next round.
func (s *search) pause(d time.Duration) {
	plan := s.schedule
	if plan.nextAt = s.clock.monotonic().Add(d); plan.timer != nil {
		plan.timer.Stop()
	}
	if d > 0 {
		plan.timer = s.clock.afterFunc(d, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.advance()
		})
	}
}

func (s *search) endUnlessSuspect() {
	if !s.isSuspect() {
		s.end()
	}
}

func (s *search) end() {
	if s.schedule != nil {
		s.pause(0)
		s.schedule.cancel()
		s.schedule, s.calls, s.renewals, s.hasFailed = nil, nil, nil, false
		s.notify()
	}
}

func (s *search) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// moveClient keeps the streams that have a leader, because an ordinary election can fail a request too.
func (s *search) moveClient(better *route) {
	left := s.client.members.moveToProbed(better)
	for o := range s.streams {
		if o.isLeaderless {
			s.move(o)
		} else if o.route.endpoint == left {
			o.doubtedUntil = s.clock.monotonic().Add(proofLifetime)
		}
	}
}

// move cancels the stream's attempt, so that the next attempt uses the current route.
func (s *search) move(o *openStream) {
	o.wasMoved.Store(true)
	s.forget(o)
	o.cancel()
}

func (s *search) forget(o *openStream) {
	s.setLeaderless(o, false)
	delete(s.streams, o)
}

func (s *search) setLeaderless(o *openStream, isLeaderless bool) {
	if isLeaderless && !o.isLeaderless {
		s.leaderless++
	} else if !isLeaderless && o.isLeaderless {
		s.leaderless--
	}
	o.isLeaderless = isLeaderless
}
