package holdfast

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// The cluster lists an instance as lost if its lease expired at most a minute before the last lease.
	departureMemory = 2 * time.Minute
	maxDepartures   = 10000
	// How long members get to improve on a cache file, during an outage that is already known.
	briefMemberWait = 200 * time.Millisecond
	// Each concurrent read needs a connection, so further resolvers start with their watches, which share streams.
	maxFirstReads = 4
)

// A serviceWatch updates a resolver. It belongs to the multiplexer while its watch is added, and otherwise to
// the resolver's goroutine.
type serviceWatch struct {
	client   *Client
	resolver *Resolver
	watch    watch
	view     serviceView

	rival              *cachedInstances // optional; a stale list must be newer than this file
	acceptsStale       bool             // the stream needs no quorum, and finishes after one list
	hasList, hasLeader bool             // in the current attempt

	cache     *cache
	cacheErr  error                           // why the resolver could not start from the file
	confirmed atomic.Pointer[cachedInstances] // read by the writer of the cache
}

// cachedInstances is the data in the cache file of a resolver.
type cachedInstances struct {
	ClusterID number     `json:"clusterId"` // 0 if the list comes from the first read, which names no cluster
	Revision  number     `json:"revision"`  // 0 in the files of older versions
	Instances []Instance `json:"instances"`
}

func (data *cachedInstances) isComparable() bool { return data.ClusterID != 0 && data.Revision != 0 }

// run watches until an error occurs. If the resolver has no list after quorumWait, run takes a stale list
// from the cache file or from any member.
func (w *serviceWatch) run(ctx context.Context, quorumWait time.Duration) error {
	c, ready := w.client, w.resolver.subscription.ready
	if !isDone(ready) && w.cache != nil && w.cacheErr == nil && c.outages.hasFallenBack() {
		return w.runAfterStaleStart(ctx, min(quorumWait/2, briefMemberWait))
	}
	first, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(quorumWait, func() {
		if !isDone(ready) {
			c.watches.leaveIfOpening(&w.watch)
			cancel()
		}
	}).Stop()
	if !isDone(ready) && c.watches.countHolds() < maxFirstReads {
		// The read has its own deadline, because a cancelled call would not leave a hung member.
		if err := w.readFirst(ctx, quorumWait); isDenial(err) {
			return err
		}
	}
	if err := c.runWatch(first, &w.watch); first.Err() == nil || ctx.Err() != nil || isDenial(err) {
		return err
	}
	return w.runAfterStaleStart(ctx, quorumWait/2)
}

// readFirst starts the resolver with a call, so that its watch can wait for the other watches of a starting
// program. It leaves an empty or a long list to the watch, because only the watch reports lost instances.
// It also leaves the retries to the watch, so that an overloaded member receives no loop of reads.
func (w *serviceWatch) readFirst(ctx context.Context, limit time.Duration) error {
	c := w.client
	defer c.watches.holdDeferred()()
	var list struct {
		Instances []wireInstance
		Revision  number
		Page      struct{ Next string }
	}
	r := &request{method: "registry/resolve", result: &list, timeout: limit, background: true,
		body: object{"service": w.resolver.service, "routable": true, "page": object{}}}
	err := c.retry(ctx, r)
	w.watch.responder = r.responder
	if last := r.last.Load(); err != nil && last != nil {
		c.watches.setLastFailure(&w.watch, last)
	}
	if err != nil || len(list.Instances) == 0 || list.Page.Next != "" {
		return err
	}
	w.view.reset(0)
	for _, instance := range list.Instances {
		w.view.listed[instance.ID] = instance.backend()
	}
	w.view.revision, w.hasLeader = list.Revision, true
	w.watch.established, w.watch.isDeferred = true, true
	w.publish(w.view.inUse(nil, time.Now()))
	return nil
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

// startStale starts from the cache file, unless a member sends a better list within memberWait. Any list is
// better than a file without instances.
func (w *serviceWatch) startStale(ctx context.Context, memberWait time.Duration) error {
	file, currentAt := w.loadCache()
	if file == nil {
		return w.readStale(ctx, nil)
	}
	outages, isEmpty := w.client.outages, len(file.Instances) == 0
	if isEmpty || file.isComparable() && !outages.isCutOff() {
		rival := file
		if isEmpty {
			rival = nil
		}
		limited, cancel := context.WithTimeout(ctx, memberWait)
		defer cancel()
		err := w.readStale(limited, rival)
		switch {
		case isDone(w.resolver.subscription.ready):
			return nil
		case ctx.Err() != nil, isDenial(err), isEmpty && limited.Err() == nil:
			return err
		case limited.Err() != nil:
			outages.cutOff()
		}
	}
	outages.fallBack()
	w.resolver.replace(w.view.restore(file), false)
	w.resolver.freshness.confirmAt(currentAt)
	w.resolver.subscription.setReady()
	w.cache.logStart(currentAt)
	return nil
}

// loadCache adds the cached instances to the view without publishing them, because the first list from a member
// may report them as lost. It returns nil without a usable file.
func (w *serviceWatch) loadCache() (file *cachedInstances, currentAt instant) {
	if w.cache == nil {
		return nil, instant{}
	}
	file = &cachedInstances{}
	if currentAt, w.cacheErr = w.cache.load(file); w.cacheErr != nil {
		return nil, instant{}
	}
	w.view.restore(file)
	return file, currentAt
}

// cacheContents is the cacheSource of the resolver.
func (w *serviceWatch) cacheContents() (any, instant) {
	currentAt := w.resolver.freshness.confirmedAt()
	if data := w.confirmed.Load(); data != nil && currentAt != (instant{}) {
		return data, currentAt
	}
	return nil, instant{}
}

// readStale uses its own stream, because the shared stream may be pausing after a failure. The other members
// may be hung, so the stream returns to the last member that responded.
func (w *serviceWatch) readStale(ctx context.Context, rival *cachedInstances) error {
	w.acceptsStale, w.rival = true, rival
	defer func() { w.acceptsStale, w.rival = false, nil }()
	s := &stream{method: "streams/watch", handle: w.handle, via: w.watch.responder}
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
	if !complete {
		w.updateStaleness(e.name == "leaderFound")
		return nil
	}
	if w.rival != nil {
		if len(instances) == 0 || !w.view.isNewerThan(w.rival) {
			return errFinished
		}
		w.client.outages.fallBack() // as after a start from the file
	}
	if w.publish(instances); w.acceptsStale {
		return errFinished
	}
	return nil
}

// publish passes a complete list to the resolver.
func (w *serviceWatch) publish(instances []Backend) {
	w.hasList, w.watch.isStarting = true, false
	w.resolver.replace(instances, len(w.view.listed) == 0 && len(instances) > 0)
	if w.isCurrent() {
		w.resolver.freshness.confirm()
	}
	w.updateStaleness(true)
	w.resolver.subscription.setReady()
}

func (w *serviceWatch) isCurrent() bool { return w.hasList && w.hasLeader && !w.acceptsStale }

// updateStaleness also saves a current list if needsSaving is set.
func (w *serviceWatch) updateStaleness(needsSaving bool) {
	if w.cache != nil && w.isCurrent() && needsSaving {
		w.confirmed.Store(&cachedInstances{w.view.clusterID, w.view.revision, w.resolver.Instances()})
		w.cache.markChanged()
	}
	if w.hasList || !w.hasLeader { // A deliberate reopening does not make the list stale.
		w.resolver.isCurrent.Store(w.isCurrent())
	}
}

// A serviceView turns the events of a service watch into lists of instances.
type serviceView struct {
	tags         []string
	clusterID    number // 0 until a watch has named the cluster
	revision     number // of the last complete list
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
	if e.name == "started" {
		if v.listed == nil || v.clusterID != 0 && v.clusterID != e.ClusterID {
			v.reset(e.ClusterID)
		}
		v.clusterID = e.ClusterID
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
	v.pending, v.pendingBytes, v.replaces, v.revision = nil, 0, false, e.Revision
	return v.inUse(e.Lost, now), true
}

func (v *serviceView) reset(clusterID number) {
	v.clusterID, v.listed, v.departed = clusterID, map[string]Backend{}, map[string]departure{}
}

// restore replaces the view with the contents of a cache file, and returns the file's instances.
func (v *serviceView) restore(file *cachedInstances) (instances []Backend) {
	v.reset(file.ClusterID)
	for _, instance := range file.Instances {
		instances = append(instances, Backend{Instance: instance})
		v.listed[instance.ID] = Backend{Instance: instance}
	}
	return instances
}

func (v *serviceView) isNewerThan(file *cachedInstances) bool {
	return len(v.listed) > 0 && v.clusterID == file.ClusterID && v.revision > file.Revision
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
	for _, id := range slices.Sorted(maps.Keys(usable)) {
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
