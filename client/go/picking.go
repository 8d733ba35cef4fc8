package holdfast

import (
	"container/list"
	"math"
	"math/rand/v2"
	"time"
)

// This file implements the policy of docs/internals/client-protocol.md#routing.
const (
	minExclusion = 5 * time.Second
	maxExclusion = 80 * time.Second
	probation    = 30 * time.Second // an exclusion within this time after the previous one lasts twice as long
	maxFailures  = 3

	maxOpenAfterHeader = 10 * time.Second

	maxRetries       = 50
	requestsPerRetry = 5
)

// A callOutcome is the result of one attempt to call an instance.
type callOutcome int

const (
	callNotCounted callOutcome = iota // no instance caused the error
	callSucceeded
	callFailed
	callUnreachable
)

// A rotation picks instances by smooth weighted round robin. It is not safe for concurrent use.
type rotation struct {
	near       string
	targets    []*target // in order of ID
	candidates []*target // have a weight, unless no target has one
	remaining  []*target // the buffer of pick
	responding list.List // of the open calls that have received a header, in order of expiry
	started    bool
	debt       int // the number of requests that would refill the retry budget
}

type target struct {
	Backend
	credit        float64 // starts as a random fraction, which orders the instances of equal weight
	failures      int     // in a row
	openCalls     int     // attempts whose response has neither ended nor failed
	isOnTrial     bool    // no call has succeeded since the last exclusion started
	isUnreachable bool    // the last exclusion started with callUnreachable
	exclusion     time.Duration
	excludedUntil time.Time
}

func (t *target) hasAddressOf(i Instance) bool  { return t.Address == i.Address && t.Port == i.Port }
func (t *target) isExcluded(now time.Time) bool { return now.Before(t.excludedUntil) }
func (t *target) weight() float64               { return math.Max(float64(t.Weight), 1) }

func (r *rotation) replace(backends []Backend) {
	old := make(map[string]*target, len(r.targets))
	for _, t := range r.targets {
		old[t.ID] = t
	}
	r.targets, r.candidates = make([]*target, len(backends)), nil
	for i, backend := range backends {
		t := old[backend.ID]
		if t == nil || !t.hasAddressOf(backend.Instance) || t.Lease != backend.Lease {
			t = &target{credit: rand.Float64() / 2}
		}
		if r.near != "" { // The instances of a Balancer already have their proximity.
			backend.Proximity = proximity(r.near, backend.Zone)
		}
		if t.Backend, r.targets[i] = backend, t; t.Weight > 0 {
			r.candidates = append(r.candidates, t)
		}
	}
	if r.candidates == nil {
		r.candidates = r.targets
	}
}

// proximity is the length of the common prefix, plus 1 for an identical zone.
func proximity(near, zone string) (length int) {
	for length < len(near) && length < len(zone) && near[length] == zone[length] {
		length++
	}
	if near != "" && near == zone {
		length++
	}
	return length
}

// rank orders the candidates. Being untried outweighs not being excluded, which outweighs the zone.
func (t *target) rank(now time.Time, tried []string) int64 {
	rank := int64(t.Proximity)
	if !t.isExcluded(now) && !(t.isOnTrial && t.openCalls > 0) {
		rank |= 1 << 32
	}
	for _, id := range tried {
		if id == t.ID {
			return rank
		}
	}
	return rank | 1<<33
}

// pick chooses among the candidates with the highest rank. It returns nil only if the rotation is empty.
func (r *rotation) pick(now time.Time, tried []string) *target {
	r.closeExpired(now)
	remaining, highest := r.remaining[:0], int64(0)
	for _, t := range r.candidates {
		if rank := t.rank(now, tried); rank > highest {
			remaining, highest = append(remaining[:0], t), rank
		} else if rank == highest {
			remaining = append(remaining, t)
		}
	}
	if r.remaining = remaining; len(remaining) == 0 {
		return nil
	}
	return substituteIfBusy(r.rotate(remaining), remaining)
}

// rotate returns the instance that has the next turn.
func (r *rotation) rotate(remaining []*target) (best *target) {
	total := 0.0
	for _, t := range remaining {
		total += t.weight()
		t.credit += t.weight()
		// The first pick is random in proportion to the weights, for processes that make only one call.
		if best == nil || r.started && t.credit > best.credit || !r.started && rand.Float64()*total < t.weight() {
			best = t
		}
	}
	if best.credit -= total; !r.started { // The highest fraction makes the instance first in every round.
		best.credit, r.started = math.Floor(best.credit)+0.75, true
	}
	return best
}

// substituteIfBusy replaces an instance that has at least its share of the open calls. An instance that has just
// failed is no substitute, because failing quickly would otherwise attract calls.
func substituteIfBusy(next *target, remaining []*target) *target {
	if next.openCalls == 0 {
		return next
	}
	calls, weights := 1.0, 0.0
	for _, t := range remaining {
		calls, weights = calls+float64(t.openCalls), weights+t.weight()
	}
	isBusy := func(t *target) bool { return float64(t.openCalls)*weights >= calls*t.weight() }
	if !isBusy(next) {
		return next
	}
	total := 0.0
	for _, t := range remaining {
		if isBusy(t) || t.failures > 0 || t.isOnTrial {
			continue
		}
		if total += t.weight(); rand.Float64()*total < t.weight() {
			next = t
		}
	}
	return next
}

// An openCall counts toward the load of its target.
type openCall struct {
	target  *target       // nil once the call is closed
	element *list.Element // in rotation.responding; nil before the header
	expiry  time.Time
}

func (t *target) open() openCall {
	t.openCalls++
	return openCall{target: t}
}

// respond records the response header of an open call, which starts the call's time limit.
func (r *rotation) respond(c *openCall, now time.Time) {
	c.expiry, c.element = now.Add(maxOpenAfterHeader), r.responding.PushBack(c)
}

// close ignores a call that is already closed.
func (r *rotation) close(c *openCall) {
	if c.target != nil {
		c.target.openCalls--
	}
	if c.element != nil {
		r.responding.Remove(c.element)
	}
	*c = openCall{}
}

// closeExpired keeps long streams and bodies that are never closed from making an instance busy.
func (r *rotation) closeExpired(now time.Time) {
	for r.responding.Len() > 0 {
		oldest := r.responding.Front().Value.(*openCall)
		if now.Before(oldest.expiry) {
			return
		}
		r.close(oldest)
	}
}

// record ignores the outcome of an instance that has moved since it was picked.
func (r *rotation) record(called Instance, outcome callOutcome, now time.Time) {
	for _, t := range r.targets {
		switch {
		case t.ID != called.ID, called.Address != "" && !t.hasAddressOf(called):
		case outcome == callSucceeded:
			t.failures, t.isOnTrial = 0, false
		case t.isExcluded(now):
		case outcome == callUnreachable:
			t.exclude(now, outcome)
		case outcome == callFailed:
			t.failures++
			if (t.isOnTrial || t.failures >= maxFailures) && r.canExclude(t, now) {
				t.exclude(now, outcome)
			}
		}
	}
}

func (t *target) exclude(now time.Time, outcome callOutcome) {
	if t.exclusion = min(2*t.exclusion, maxExclusion); now.Sub(t.excludedUntil) > probation {
		t.exclusion = minExclusion
	}
	t.excludedUntil, t.isOnTrial, t.isUnreachable = now.Add(t.exclusion), true, outcome == callUnreachable
}

// canExclude limits the exclusions for failures to half of the reachable candidates. The limit does not apply
// while a farther candidate is healthy, because a failing zone would otherwise keep all calls.
func (r *rotation) canExclude(failing *target, now time.Time) bool {
	excluded, reachable := 0, len(r.candidates)
	for _, t := range r.candidates {
		switch {
		case t.isExcluded(now) && t.isUnreachable:
			reachable--
		case t.isExcluded(now):
			excluded++
		case t.Proximity < failing.Proximity && !t.isOnTrial && t.failures == 0:
			return true
		}
	}
	return 2*(excluded+1) <= reachable
}

// countRequest adds a fraction of a retry to the budget.
func (r *rotation) countRequest() {
	if r.debt > 0 {
		r.debt--
	}
}

// takeRetry returns false if the budget is exhausted.
func (r *rotation) takeRetry() bool {
	if r.debt+requestsPerRetry > maxRetries*requestsPerRetry {
		return false
	}
	r.debt += requestsPerRetry
	return true
}
