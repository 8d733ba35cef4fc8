package holdfast

import (
	"math"
	"time"
)

// This file implements the policy of docs/internals/client-protocol.md#routing.
const (
	minExclusion = 5 * time.Second
	maxExclusion = 80 * time.Second
	probation    = 30 * time.Second // an exclusion within this time after the previous one lasts twice as long
	maxFailures  = 3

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
	started    bool
	debt       int // the number of requests that would refill the retry budget
}

type target struct {
	Backend
	credit        float64 // starts as a random fraction, which orders the instances of equal weight
	failures      int     // in a row
	exclusion     time.Duration
	excludedUntil time.Time
}

func (t *target) hasAddressOf(i Instance) bool  { return t.Address == i.Address && t.Port == i.Port }
func (t *target) isExcluded(now time.Time) bool { return now.Before(t.excludedUntil) }

func (r *rotation) replace(backends []Backend) {
	old := make(map[string]*target, len(r.targets))
	for _, t := range r.targets {
		old[t.ID] = t
	}
	r.targets, r.candidates = make([]*target, len(backends)), nil
	for i, backend := range backends {
		t := old[backend.ID]
		if t == nil || !t.hasAddressOf(backend.Instance) {
			t = &target{credit: random() / 2}
		}
		backend.Proximity = proximity(r.near, backend.Zone)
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
	if !t.isExcluded(now) {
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
func (r *rotation) pick(now time.Time, tried []string) (best *target) {
	var highest int64
	for _, t := range r.candidates {
		if rank := t.rank(now, tried); rank > highest {
			highest = rank
		}
	}
	total := 0.0
	for _, t := range r.candidates {
		if t.rank(now, tried) != highest {
			continue
		}
		weight := math.Max(float64(t.Weight), 1)
		total += weight
		t.credit += weight
		// The first pick is random in proportion to the weights, for processes that make only one call.
		if best == nil || r.started && t.credit > best.credit || !r.started && random()*total < weight {
			best = t
		}
	}
	if best != nil {
		if best.credit -= total; !r.started { // The highest fraction makes the instance first in every round.
			best.credit, r.started = math.Floor(best.credit)+0.75, true
		}
	}
	return best
}

// record ignores the outcome of an instance that has moved since it was picked.
func (r *rotation) record(called Instance, outcome callOutcome, now time.Time) {
	for _, t := range r.targets {
		switch {
		case t.ID != called.ID, called.Address != "" && !t.hasAddressOf(called):
		case outcome == callSucceeded:
			t.failures = 0
		case t.isExcluded(now):
		case outcome == callUnreachable:
			t.exclude(now)
		case outcome == callFailed:
			if t.failures++; t.failures >= maxFailures && 2*(r.countExcluded(now)+1) <= len(r.candidates) {
				t.exclude(now)
			}
		}
	}
}

func (t *target) exclude(now time.Time) {
	if t.exclusion = shorter(2*t.exclusion, maxExclusion); now.Sub(t.excludedUntil) > probation {
		t.exclusion = minExclusion
	}
	t.excludedUntil = now.Add(t.exclusion)
}

func (r *rotation) countExcluded(now time.Time) (count int) {
	for _, t := range r.candidates {
		if t.isExcluded(now) {
			count++
		}
	}
	return count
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
