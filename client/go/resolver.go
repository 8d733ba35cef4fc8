package holdfast

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	exclusionTime = 5 * time.Second
	// The cluster lists an instance as lost if its lease expired at most a minute before the last lease.
	departureMemory = 2 * time.Minute
	maxDepartures   = 10000
)

// A Resolver watches a service and picks instances from memory. It keeps the last list during an outage.
//
// The resolver fails open. If all instances are critical, it uses those that have passed before. If the
// leases of all instances have expired, which often indicates a network partition, it uses the last known
// instances.
type Resolver struct {
	service      string
	subscription subscription
	freshness    freshness

	mu      sync.Mutex
	targets []*target // in order of ID
}

type target struct {
	Instance
	credit        int // of the weighted round robin
	excludedUntil time.Time
}

// Resolver opens a resolver for the instances of a service that have all the given tags. The context limits
// only the wait for the first list. Call Close to stop the resolver.
func (c *Client) Resolver(ctx context.Context, service string, tags ...string) (*Resolver, error) {
	r := &Resolver{service: service, freshness: freshness{now: c.keeper.now}}
	view := &serviceView{tags: append([]string(nil), tags...)}
	s := &stream{age: &r.freshness}
	s.watch("service", func() object {
		view.pending, view.pendingBytes, view.replaces = nil, 0, true
		return object{"service": service, "routable": true, "linearizable": true}
	})
	s.handle = func(e *event) error {
		if view.pendingBytes += e.size; view.pendingBytes > maxBatchBytes {
			return reject(ErrLimitExceeded, "the instances of service %q are larger than 256 MiB", service)
		}
		if instances, complete := view.apply(e, time.Now()); complete {
			r.replace(instances)
			r.subscription.setReady()
		}
		return nil
	}
	err := r.subscription.start(ctx, c, s, func(ctx context.Context) error {
		name := fmt.Sprintf("the instances of service %q", service)
		update := func() error { return c.runStream(ctx, s) }
		return c.keepCurrent(ctx, &r.subscription, &r.freshness, name, update)
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

func (r *Resolver) replace(instances []Instance) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := make(map[string]*target, len(r.targets))
	for _, t := range r.targets {
		old[t.ID] = t
	}
	r.targets = make([]*target, len(instances))
	for i, instance := range instances {
		t := old[instance.ID]
		if t == nil || t.Address != instance.Address || t.Port != instance.Port {
			t = &target{}
		}
		t.Instance, r.targets[i] = instance, t
	}
	r.freshness.confirm()
}

// Pick returns an instance by weighted round robin, or fails with ErrServiceNotFound. An instance with weight
// 0 is used only if no other instance is available. Do not modify the instance's slices and maps.
func (r *Resolver) Pick() (Instance, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, now := range []time.Time{time.Now(), {}} { // The second round includes the excluded instances.
		for _, minWeight := range []int{0, 1} {
			if picked := r.pick(now, minWeight); picked != nil {
				return picked.Instance, nil
			}
		}
	}
	return Instance{}, reject(ErrServiceNotFound,
		"service %q has no instance that can receive traffic", r.service)
}

func (r *Resolver) pick(now time.Time, minWeight int) (best *target) {
	total := 0
	for _, t := range r.targets {
		weight := t.Weight
		if weight < minWeight {
			weight = minWeight
		}
		if weight == 0 || !now.IsZero() && now.Before(t.excludedUntil) {
			continue
		}
		total += weight
		if t.credit += weight; best == nil || t.credit > best.credit {
			best = t
		}
	}
	if best != nil {
		best.credit -= total
	}
	return best
}

// Failed excludes an instance from Pick for 5 s, unless all instances are excluded.
func (r *Resolver) Failed(instance Instance) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range r.targets {
		if t.ID == instance.ID {
			t.excludedUntil = time.Now().Add(exclusionTime)
		}
	}
}

// Instances returns the instances that receive traffic, in order of ID.
func (r *Resolver) Instances() []Instance {
	r.mu.Lock()
	defer r.mu.Unlock()
	instances := make([]Instance, len(r.targets))
	for i, t := range r.targets {
		instances[i] = t.Instance
	}
	return instances
}

// Age returns the time since a member with a leader last confirmed the list.
func (r *Resolver) Age() time.Duration { return r.freshness.age() }

// Close stops the updates. Pick keeps using the last list.
func (r *Resolver) Close() { r.subscription.close() }

// A serviceView turns the events of a service watch into lists of instances.
type serviceView struct {
	tags         []string
	clusterID    number
	pending      []wireChange
	pendingBytes int
	replaces     bool // the pending changes are the first batch of a watch
	listed       map[string]Instance
	departed     map[string]departure // candidates for failing open
}

type departure struct {
	instance Instance
	at       time.Time
}

// apply returns the instances that should receive traffic if the event completes a batch.
func (v *serviceView) apply(e *event, now time.Time) (instances []Instance, complete bool) {
	if e.name == "started" && (e.ClusterID != v.clusterID || v.listed == nil) {
		v.clusterID, v.listed, v.departed = e.ClusterID, map[string]Instance{}, map[string]departure{}
	}
	if v.pending = append(v.pending, e.Changes...); e.name != "service" || !e.Complete || v.listed == nil {
		return nil, false
	}
	if v.replaces {
		for id := range v.listed {
			v.depart(id, now)
		}
	}
	for _, change := range v.pending {
		id := change.Instance.ID
		if change.Removed {
			v.depart(id, now)
		} else {
			v.listed[id] = change.Instance.instance()
		}
		if !change.Removed || change.Unroutable {
			delete(v.departed, id)
		}
	}
	v.pending, v.pendingBytes, v.replaces = nil, 0, false
	return v.inUse(e.Lost, now), true
}

func (v *serviceView) depart(id string, now time.Time) {
	if instance, ok := v.listed[id]; ok && !instance.StrictHealth && len(v.departed) < maxDepartures {
		v.departed[id] = departure{instance, now}
	}
	delete(v.listed, id)
}

func (v *serviceView) inUse(lost []string, now time.Time) (instances []Instance) {
	usable := v.listed
	if len(usable) == 0 {
		usable = map[string]Instance{}
		for _, id := range lost {
			if gone, ok := v.departed[id]; ok {
				usable[id] = gone.instance
			}
		}
	}
	for id, gone := range v.departed {
		if _, used := usable[id]; !used && now.Sub(gone.at) > departureMemory {
			delete(v.departed, id)
		}
	}
	for _, id := range sortedKeys(usable) {
		if hasTags(usable[id], v.tags) {
			instances = append(instances, usable[id])
		}
	}
	return instances
}

func hasTags(instance Instance, tags []string) bool {
	for _, wanted := range tags {
		found := false
		for _, tag := range instance.Tags {
			found = found || tag == wanted
		}
		if !found {
			return false
		}
	}
	return true
}
