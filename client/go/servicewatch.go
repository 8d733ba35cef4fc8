package holdfast

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// The cluster lists an instance as lost if its lease expired at most a minute before the last lease.
	departureMemory = 2 * time.Minute
	maxDepartures   = 10000
	// How long members get to improve on a cache file without instances, during an outage that is already known.
	briefMemberWait = 200 * time.Millisecond
)

// A serviceWatch updates a resolver. It belongs to the multiplexer while its watch is added, and otherwise to
// the resolver's goroutine.
type serviceWatch struct {
	client   *Client
	resolver *Resolver
	watch    watch
	view     serviceView

	acceptsStale       bool // the stream needs no quorum, and finishes after one list
	hasList, hasLeader bool // in the current attempt

	cache     *cache
	cacheErr  error                           // why the resolver could not start from the file
	confirmed atomic.Pointer[cachedInstances] // read by the writer of the cache
}

// cachedInstances is the data in the cache file of a resolver.
type cachedInstances struct {
	ClusterID number     `json:"clusterId"`
	Instances []Instance `json:"instances"`
}

// run watches until an error occurs. If the resolver has no list after quorumWait, run takes a stale list
// from the cache file or from any member.
func (w *serviceWatch) run(ctx context.Context, quorumWait time.Duration) error {
	c, ready := w.client, w.resolver.subscription.ready
	if !isDone(ready) && w.cache != nil && w.cacheErr == nil && c.outages.hasFallenBack() {
		return w.runAfterStaleStart(ctx, shorter(quorumWait/2, briefMemberWait))
	}
	first, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(quorumWait, func() {
		if !isDone(ready) {
			c.watches.leaveIfOpening(&w.watch)
			cancel()
		}
	}).Stop()
	if err := c.runWatch(first, &w.watch); first.Err() == nil || ctx.Err() != nil || isDenial(err) {
		return err
	}
	return w.runAfterStaleStart(ctx, quorumWait/2)
}

func (w *serviceWatch) runAfterStaleStart(ctx context.Context, memberWait time.Duration) error {
	if !isDone(w.resolver.subscription.ready) {
		if err := w.startStale(ctx, memberWait); err != nil {
			return err
		}
		w.watch.established = true
	}
	return w.client.runWatch(ctx, &w.watch)
}

// startStale prefers the cache file to a member's list. If the file has no instances, the members get
// memberWait to send a list.
func (w *serviceWatch) startStale(ctx context.Context, memberWait time.Duration) error {
	instances, currentAt, ok := w.loadCache()
	if !ok {
		return w.readStale(ctx)
	}
	if len(instances) == 0 {
		limited, cancel := context.WithTimeout(ctx, memberWait)
		defer cancel()
		err := w.readStale(limited)
		if isDone(w.resolver.subscription.ready) {
			return nil
		}
		if limited.Err() == nil || ctx.Err() != nil || isDenial(err) {
			return err
		}
	}
	w.client.outages.fallBack()
	w.resolver.replace(instances, false)
	w.resolver.freshness.confirmAt(currentAt)
	w.resolver.subscription.setReady()
	w.cache.logStart(currentAt)
	return nil
}

// loadCache adds the cached instances to the view without publishing them, because the first list from a member
// may report them as lost.
func (w *serviceWatch) loadCache() (instances []Backend, currentAt instant, ok bool) {
	if w.cache == nil {
		return nil, instant{}, false
	}
	var data cachedInstances
	if currentAt, w.cacheErr = w.cache.load(&data); w.cacheErr != nil {
		return nil, instant{}, false
	}
	w.view.reset(data.ClusterID)
	for _, instance := range data.Instances {
		instances = append(instances, Backend{Instance: instance})
		w.view.listed[instance.ID] = Backend{Instance: instance}
	}
	return instances, currentAt, true
}

// cacheContents is the cacheSource of the resolver.
func (w *serviceWatch) cacheContents() (any, instant) {
	currentAt := w.resolver.freshness.confirmedAt()
	if data := w.confirmed.Load(); data != nil && currentAt != (instant{}) {
		return data, currentAt
	}
	return nil, instant{}
}

// readStale uses its own stream, because the shared stream leaves a member without a leader. The other members
// may be hung, so the stream returns to the last member that responded.
func (w *serviceWatch) readStale(ctx context.Context) error {
	w.acceptsStale = true
	defer func() { w.acceptsStale = false }()
	s := &stream{method: "streams/watch", handle: w.handle, leaderless: true, via: w.watch.responder}
	s.body = func() object { return object{"watches": []object{{"id": "stale", "service": w.request()}}} }
	return w.client.runStream(ctx, s)
}

func (w *serviceWatch) request() object {
	w.view.pending, w.view.pendingBytes, w.view.replaces = nil, 0, true
	w.hasList, w.hasLeader = false, true
	return object{"service": w.resolver.service, "routable": true, "linearizable": !w.acceptsStale}
}

func (w *serviceWatch) handle(e *event) error {
	r := w.resolver
	if w.view.pendingBytes += e.size; w.view.pendingBytes > maxBatchBytes {
		return reject(ErrLimitExceeded, "the instances of service %q are larger than 256 MiB", r.service)
	}
	if e.name == "leaderLost" || e.name == "leaderFound" {
		w.hasLeader = e.name == "leaderFound"
	}
	instances, complete := w.view.apply(e, time.Now())
	if complete {
		w.hasList, w.watch.isStarting = true, false
		r.replace(instances, len(w.view.listed) == 0 && len(instances) > 0)
	}
	isCurrent := w.hasList && w.hasLeader && !w.acceptsStale
	if isCurrent && complete {
		r.freshness.confirm()
	}
	if w.cache != nil && isCurrent && (complete || e.name == "leaderFound") {
		w.confirmed.Store(&cachedInstances{w.view.clusterID, r.Instances()})
		w.cache.markChanged()
	}
	if w.hasList || !w.hasLeader { // A deliberate reopening does not make the list stale.
		r.isCurrent.Store(isCurrent)
	}
	if complete {
		if r.subscription.setReady(); w.acceptsStale {
			return errFinished
		}
	}
	return nil
}

// A serviceView turns the events of a service watch into lists of instances.
type serviceView struct {
	tags         []string
	clusterID    number
	pending      []wireChange
	pendingBytes int
	replaces     bool // the pending changes are the first batch of a watch
	listed       map[string]Backend
	departed     map[string]departure // candidates for failing open
}

type departure struct {
	instance Backend
	at       time.Time
}

// apply returns the instances that should receive traffic if the event completes a batch.
func (v *serviceView) apply(e *event, now time.Time) (instances []Backend, complete bool) {
	if e.name == "started" && (e.ClusterID != v.clusterID || v.listed == nil) {
		v.reset(e.ClusterID)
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
			v.listed[id] = change.Instance.backend()
		}
		if !change.Removed || change.Unroutable {
			delete(v.departed, id)
		}
	}
	v.pending, v.pendingBytes, v.replaces = nil, 0, false
	return v.inUse(e.Lost, now), true
}

func (v *serviceView) reset(clusterID number) {
	v.clusterID, v.listed, v.departed = clusterID, map[string]Backend{}, map[string]departure{}
}

func (v *serviceView) depart(id string, now time.Time) {
	if instance, ok := v.listed[id]; ok && !instance.StrictHealth && len(v.departed) < maxDepartures {
		v.departed[id] = departure{instance, now}
	}
	delete(v.listed, id)
}

func (v *serviceView) inUse(lost []string, now time.Time) (instances []Backend) {
	usable := v.listed
	if len(usable) == 0 {
		usable = map[string]Backend{}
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
		if hasTags(usable[id].Instance, v.tags) {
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
