package holdfast

import (
	"math"
	"time"
)

const (
	minExclusion = 5 * time.Second
	maxExclusion = 80 * time.Second
	// A failure within this time after an exclusion doubles the exclusion. A call to a hung instance fails
	// only after the caller's timeout, which is often 30 s.
	probation = 40 * time.Second
)

// A rotation picks instances by smooth weighted round robin. It is not safe for concurrent use.
type rotation struct {
	targets []*target // in order of ID
	started bool
}

type target struct {
	Instance
	credit        float64 // starts as a random fraction, which orders the instances of equal weight
	exclusion     time.Duration
	excludedUntil time.Time
}

func (t *target) hasAddressOf(i Instance) bool { return t.Address == i.Address && t.Port == i.Port }

func (r *rotation) replace(instances []Instance) {
	old := make(map[string]*target, len(r.targets))
	for _, t := range r.targets {
		old[t.ID] = t
	}
	r.targets = make([]*target, len(instances))
	for i, instance := range instances {
		t := old[instance.ID]
		if t == nil || !t.hasAddressOf(instance) {
			t = &target{credit: random() / 2}
		}
		t.Instance, r.targets[i] = instance, t
	}
}

// pick returns nil only if the rotation is empty.
func (r *rotation) pick(now time.Time) *target {
	for _, minWeight := range []float64{0, 1} { // The second round runs only if all weights are 0.
		for _, now := range []time.Time{now, {}} { // The zero time includes the excluded instances.
			if picked := r.advance(now, minWeight); picked != nil {
				return picked
			}
		}
	}
	return nil
}

func (r *rotation) advance(now time.Time, minWeight float64) (best *target) {
	total := 0.0
	for _, t := range r.targets {
		weight := float64(t.Weight)
		if weight < minWeight {
			weight = minWeight
		}
		if weight == 0 || !now.IsZero() && now.Before(t.excludedUntil) {
			continue
		}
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

// exclude ignores the failure of an instance that has moved since it was picked.
func (r *rotation) exclude(failed Instance, now time.Time) {
	for _, t := range r.targets {
		if t.ID != failed.ID || failed.Address != "" && !t.hasAddressOf(failed) || now.Before(t.excludedUntil) {
			continue
		}
		if t.exclusion = shorter(2*t.exclusion, maxExclusion); now.Sub(t.excludedUntil) > probation {
			t.exclusion = minExclusion
		}
		t.excludedUntil = now.Add(t.exclusion)
	}
}
