package holdfast

import (
	"context"
	"fmt"
	"log"
	"reflect"
	"slices"
	"sync/atomic"
	"time"
)

// ResolverOptions configures ResolverWith.
type ResolverOptions struct {
	// Tags selects the instances that have all these tags.
	Tags []string
	// Near is the caller's zone. Pick prefers an identical zone, and otherwise the zone that shares the longest
	// prefix with Near. Other zones are used while the nearer instances are excluded.
	Near string
	// CacheFile stores the last list, so that the program can start while the cluster is unavailable. The
	// directory must exist. The file is private to its owner, and is deleted after a permission error.
	CacheFile string
}

// A Resolver watches a service and picks instances from memory. It keeps the last list during an outage.
//
// The resolver fails open. If all instances are critical, it uses those that have passed before. If the
// leases of all instances have expired, which often indicates a network partition, it uses the last known
// instances.
type Resolver struct {
	service      string
	log          *log.Logger
	subscription subscription
	freshness    freshness
	isCurrent    atomic.Bool
	changed      broadcast

	balancer    Balancer
	isLastKnown bool // guarded by balancer.mu
}

// Resolver opens a resolver for the instances of a service that have all the given tags. The context limits
// only the wait for the first list. If the cluster has no quorum for half of that time, the resolver starts
// with the stale list of any member. Call Close to stop the resolver.
func (c *Client) Resolver(ctx context.Context, service string, tags ...string) (*Resolver, error) {
	return c.ResolverWith(ctx, service, ResolverOptions{Tags: tags})
}

// ResolverWith is like Resolver, but accepts options. Without a quorum, the resolver prefers the stale list of
// a member to cached instances only if that list is newer, is not empty and comes from the same cluster.
func (c *Client) ResolverWith(ctx context.Context, service string, options ResolverOptions) (*Resolver, error) {
	tags := slices.Sorted(slices.Values(options.Tags))
	cache, err := c.newCache(options.CacheFile, fmt.Sprintf("service %q tags %q", service, tags))
	if err != nil {
		return nil, err
	}
	r := &Resolver{service: service, log: c.log, freshness: freshness{now: c.keeper.now},
		balancer: Balancer{rotation: rotation{near: options.Near}}}
	w := &serviceWatch{client: c, resolver: r, cache: cache, view: serviceView{tags: tags}}
	w.watch = watch{kind: "service", options: w.request, handle: w.handle, age: &r.freshness, isStarting: cache != nil,
		broken: func() { r.isCurrent.Store(false) }}
	limit := c.timeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline))
	}
	err = r.subscription.start(ctx, c, &w.watch, func(ctx context.Context) error {
		w.loadCache()
		stopWriter := cache.startWriter(w.cacheContents)
		defer stopWriter()
		name := fmt.Sprintf("the instances of service %q", service)
		return c.keepCurrent(ctx, &r.subscription, &r.freshness, name, func() error {
			err := w.run(ctx, limit/2)
			cache.discardIfDenied(err, w.watch.isStarting)
			return err
		})
	})
	if hasCode(err, ErrUnavailable) && w.cacheErr != nil {
		return nil, cache.explain(err, w.cacheErr)
	}
	if err != nil {
		return nil, err
	}
	r.logLastKnown()
	return r, nil
}

func (r *Resolver) replace(backends []Backend, isLastKnown bool) {
	r.balancer.mu.Lock()
	defer r.balancer.mu.Unlock()
	r.balancer.rotation.replace(backends)
	r.isLastKnown = isLastKnown
	r.changed.notify()
}

// logLastKnown logs from its own goroutine, so that a blocked logger cannot delay the shared stream.
func (r *Resolver) logLastKnown() {
	wasLastKnown := false
	r.changed.listen(r.subscription.done, func() {
		r.balancer.mu.Lock()
		isLastKnown, count := r.isLastKnown, len(r.balancer.rotation.targets)
		r.balancer.mu.Unlock()
		if isLastKnown && !wasLastKnown {
			r.log.Printf("holdfast: all leases of service %q have expired; using the last known instances (%d)",
				r.service, count)
		} else if wasLastKnown && !isLastKnown {
			r.log.Printf("holdfast: stopped using the last known instances of service %q", r.service)
		}
		wasLastKnown = isLastKnown
	})
}

// Pick returns an instance by weighted round robin from a random start, or fails with ErrServiceNotFound. An
// instance with weight 0 is used only if all instances have weight 0. Do not modify the instance's slices
// and maps.
func (r *Resolver) Pick() (Instance, error) {
	r.balancer.mu.Lock()
	defer r.balancer.mu.Unlock()
	if picked := r.balancer.rotation.pick(time.Now(), nil); picked != nil {
		return picked.Instance, nil
	}
	return Instance{}, r.noInstance()
}

func (r *Resolver) noInstance() error {
	return reject(ErrServiceNotFound, "service %q has no instance that can receive traffic", r.service)
}

func (r *Resolver) countRequest() {
	r.balancer.mu.Lock()
	defer r.balancer.mu.Unlock()
	r.balancer.rotation.countRequest()
}

func (r *Resolver) takeRetry() bool {
	r.balancer.mu.Lock()
	defer r.balancer.mu.Unlock()
	return r.balancer.rotation.takeRetry()
}

// ReportFailure excludes an instance from Pick for 5 s, unless all instances are excluded. The time doubles
// up to 80 s while the instance keeps failing. Call ReportFailure after a connection error or a timeout.
func (r *Resolver) ReportFailure(instance Instance) { r.balancer.record(instance, callUnreachable) }

// Instances returns the instances that receive traffic, in order of ID.
func (r *Resolver) Instances() []Instance {
	r.balancer.mu.Lock()
	defer r.balancer.mu.Unlock()
	instances := make([]Instance, len(r.balancer.rotation.targets))
	for i, t := range r.balancer.rotation.targets {
		instances[i] = t.Instance
	}
	return instances
}

// OnChange calls notify with the current result of Instances, and then with each different result, until Close
// is called. The calls run one at a time on their own goroutine. If notify is slow, it skips intermediate
// lists. A panic is logged.
func (r *Resolver) OnChange(notify func([]Instance)) { listenToList(r, r.Instances, notify) }

// OnBackends is like OnChange, for a load balancer with its own connections, such as that of gRPC. It also
// calls notify if only a lease has changed, for example because a crashed instance has returned.
func (r *Resolver) OnBackends(notify func([]Backend)) { listenToList(r, r.backends, notify) }

func (r *Resolver) backends() []Backend {
	r.balancer.mu.Lock()
	defer r.balancer.mu.Unlock()
	backends := make([]Backend, len(r.balancer.rotation.targets))
	for i, t := range r.balancer.rotation.targets {
		backends[i] = t.Backend
	}
	return backends
}

func listenToList[T any](r *Resolver, read func() []T, notify func([]T)) {
	var last []T // differs from every list, because read never returns nil
	r.changed.listen(r.subscription.done, func() {
		if list := read(); !reflect.DeepEqual(list, last) {
			last = append([]T{}, list...) // The listener may reorder its slice.
			callListener(r.log, notify, list)
		}
	})
}

// LastKnown reports whether the resolver uses the last known instances, because all leases have expired.
func (r *Resolver) LastKnown() bool {
	r.balancer.mu.Lock()
	defer r.balancer.mu.Unlock()
	return r.isLastKnown
}

// Stale reports whether the list may be out of date, because no member with a leader is updating it.
func (r *Resolver) Stale() bool { return !r.isCurrent.Load() }

// Age returns the time since a member with a leader last confirmed the list. If the list has never been
// confirmed, Age returns the largest duration.
func (r *Resolver) Age() time.Duration { return r.freshness.age() }

// Close stops the updates, and saves pending changes to the cache file. Pick keeps using the last list.
func (r *Resolver) Close() { r.subscription.close() }
