package holdfast

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// staleAfter leaves time for a watch to move to another member.
const staleAfter = 3 * time.Second

// FollowOptions configures FollowWith and FollowAs.
type FollowOptions struct {
	// CacheFile stores the last valid settings, so that the program can start while the cluster is unavailable.
	// The directory must exist. The file is private to its owner, and is deleted after a permission error.
	CacheFile string
}

// Settings is a local copy of the keys under a prefix that the client keeps current. The copy never shows
// part of a transaction, and keeps its data during an outage. Each getter reads the newest Snapshot, so take
// one snapshot to read several keys consistently.
type Settings struct {
	subscription  subscription
	freshness     freshness
	validate      validator
	cache         *cache
	received      broadcast // wakes the validator
	changed       broadcast // wakes the listeners
	reportChanged broadcast // wakes the reporter of rejections

	// The watch updates latest, and the application reads current. Both change only under mu.
	mu              sync.Mutex
	latest          Snapshot
	current         atomic.Pointer[Snapshot]
	needsValidation bool  // the validator has not seen latest
	rejection       error // of the last validation
	report          validationReport
	isCached        bool      // current comes from the cache file
	withheld        *Snapshot // the kept layers while the cluster has lost all of them; latest is then not replaced
	isBehind        bool      // the confirmations of the watch do not apply to current
	currentAt       instant   // the last confirmation that did apply, while isBehind or withheld is set
}

// Follow reads the keys under prefix and keeps them current until Close is called. After a compaction or a
// restore from a backup, the keys are read again. If the cluster has lost its data and has no key under prefix,
// the last settings stay in use. The context limits only the first read.
func (c *Client) Follow(ctx context.Context, prefix string) (*Settings, error) {
	return c.FollowWith(ctx, prefix, FollowOptions{})
}

// FollowWith is like Follow, but accepts options.
func (c *Client) FollowWith(ctx context.Context, prefix string, options FollowOptions) (*Settings, error) {
	return c.follow(ctx, onePrefix(prefix), nil, options)
}

func (c *Client) follow(ctx context.Context, keys followedKeys, validate validator,
	options FollowOptions) (*Settings, error) {
	cache, err := c.newCache(options.CacheFile, keys.cacheQuery())
	if err != nil {
		return nil, err
	}
	f := &Settings{freshness: freshness{now: c.keeper.now}, validate: validate, cache: cache, isBehind: true}
	f.latest.scope = &scope{followedKeys: keys, log: c.log, reported: map[string]bool{}}
	at, err := f.readFirst(ctx, c)
	if err != nil {
		return nil, err
	}
	w := &watch{age: &f.freshness, broken: f.freshness.markBroken, established: true, isDeferred: true}
	// After a start from the cache file, the deadline of ctx may have passed.
	err = f.subscription.start(context.Background(), c, w, func(ctx context.Context) error {
		f.subscription.setReady()
		defer f.freshness.markBroken()
		stopWriter := cache.startWriter(f.cacheContents)
		defer stopWriter()
		if validate != nil {
			f.reportRejections(ctx, c)
		}
		name := "the settings under " + quoted(keys.prefixes)
		isStarting := !at.known
		return c.keepCurrent(ctx, &f.subscription, &f.freshness, name, func() (err error) {
			defer func() { cache.discardIfDenied(err, isStarting) }()
			if !at.known {
				if at, err = f.reread(ctx, c); err != nil {
					return err
				}
				isStarting = false
				cache.markChanged() // A denial may have deleted the file.
			}
			w.ofKeys(Prefix(keys.prefixes[0]), at, f.watchOpened, f.apply, keys.prefixes[1:]...)
			at = position{}
			return c.runWatch(ctx, w)
		})
	})
	if err != nil {
		return nil, err
	}
	if validate != nil {
		f.received.listen(f.subscription.done, f.validateLatest)
	}
	return f, nil
}

// readFirst publishes the first valid copy, from the cluster or else from the cache file. The position is
// unknown if the cluster is unavailable.
func (f *Settings) readFirst(ctx context.Context, c *Client) (position, error) {
	if f.cache != nil && c.outages.hasFallenBack() && f.loadCache() == nil {
		return position{}, nil
	}
	defer c.watches.holdDeferred()()
	at, err := f.reread(ctx, c)
	if err == nil {
		if f.validateLatest(); f.rejection == nil {
			return at, nil
		}
		err = reject(ErrInvalidArgument, "the settings under %s are invalid: %v",
			quoted(f.latest.scope.prefixes), f.rejection)
	} else if !hasCode(err, ErrUnavailable) {
		f.cache.discardIfDenied(err, true)
		return at, err
	}
	if f.cache == nil {
		return at, err
	}
	if reason := f.loadCache(); reason != nil {
		return at, f.cache.explain(err, reason)
	}
	if hasCode(err, ErrUnavailable) {
		c.outages.fallBack()
	}
	return at, nil
}

// reread replaces the whole copy.
func (f *Settings) reread(ctx context.Context, c *Client) (position, error) {
	entries, at, err := c.readLayers(ctx, f.latest.scope.prefixes)
	for hasCode(err, ErrCompacted, ErrHistoryChanged) && sleep(ctx, 100*time.Millisecond) {
		entries, at, err = c.readLayers(ctx, f.latest.scope.prefixes)
	}
	if err != nil {
		return at, err
	}
	next, err := f.lostLayers(ctx, c, entries)
	if err != nil {
		return position{}, err
	}
	if next.kept != nil && len(entries) == 0 {
		if f.withhold(c, next) {
			return at, nil
		}
		next = Snapshot{}
	}
	if next.kept == nil {
		next.seen = at.last()
	}
	for _, s := range next.values.appendUnder(nil, "") {
		entries = append(entries, Entry{Key: s.key, Value: s.value, ModRevision: s.revision})
	}
	values, present := f.latest.values, make(map[string]bool, len(entries))
	for _, e := range entries {
		present[e.Key] = true
		if old := values.find(e.Key); old == nil || old.revision != e.ModRevision || old.value != e.Value {
			values = values.with(&setting{key: e.Key, value: e.Value, revision: e.ModRevision})
		}
	}
	for _, old := range f.latest.values.appendUnder(nil, "") {
		if !present[old.key] {
			values = values.without(old.key)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.latest.seen, f.latest.kept, f.latest.lastChange = next.seen, next.kept, at.next-1
	f.receive(values, at.next-1, values != f.latest.values || f.isBehind)
	f.freshness.confirm()
	return at, nil
}

// lostLayers returns the last keys of the layers that a read lacks because the cluster has lost its data.
func (f *Settings) lostLayers(ctx context.Context, c *Client, entries []Entry) (lost Snapshot, err error) {
	last, seen := f.Snapshot(), f.latest.seen
	if last == nil && f.cache != nil {
		cached, _, _ := f.readCache() // An unusable file has no settings to keep.
		last, seen = &cached, cached.seen
	}
	if last == nil || last.values == nil {
		return lost, nil
	}
	emptied := emptiedLayers(last, entries)
	if emptied == nil {
		return lost, nil
	}
	var history struct{ Lost, Restored bool }
	err = c.call(ctx, &request{method: "cluster/compareHistory", body: object{"seen": seen}, result: &history})
	if err != nil {
		return lost, err
	}
	// Without an epoch, the loss shows only until the new history reaches the revision.
	if !history.Lost && !(f.withheld != nil && seen.Epoch == 0 && !history.Restored) {
		return lost, nil
	}
	if quoted(f.clusterKeys().kept) != quoted(emptied) {
		c.log.Printf("holdfast: the cluster has lost its data and has no key under %s; keeping the last settings "+
			"until you restore a backup or write a key there", quoted(emptied))
	}
	lost = Snapshot{seen: seen, kept: emptied}
	for _, prefix := range emptied {
		for _, s := range last.values.appendUnder(nil, prefix) {
			lost.values = lost.values.with(s)
		}
	}
	return lost, nil
}

// withhold keeps the last settings, or starts from the cache file, after a loss of all layers. It returns false
// if the file is unusable.
func (f *Settings) withhold(c *Client, lost Snapshot) bool {
	if f.Snapshot() == nil {
		if err := f.loadCache(); err != nil {
			c.log.Printf("holdfast: cannot use the cache file %s: %v", f.cache.path, err)
			return false
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.currentAt = f.lastCurrent()
	f.withheld = &lost
	return true
}

// clusterKeys returns the copy to which the next change applies. Only the watch's goroutine calls it.
func (f *Settings) clusterKeys() Snapshot {
	if f.withheld != nil {
		return *f.withheld
	}
	return f.latest
}

func (f *Settings) apply(changes []Change, seen historyPoint) error {
	if f.withheld != nil && len(changes) == 0 {
		return nil
	}
	next := f.clusterKeys()
	for _, change := range changes {
		next.replaceKept(change.Key)
		if next.lastChange = change.ModRevision; change.Deleted {
			next.values = next.values.without(change.Key)
		} else {
			next.values = next.values.with(&setting{key: change.Key, value: change.Value, revision: change.ModRevision})
		}
	}
	if next.kept != nil && len(next.kept) < len(f.clusterKeys().kept) {
		f.latest.scope.log.Printf("holdfast: still keeping the last settings under %s until you write a key there",
			quoted(next.kept))
	}
	if len(changes) > 0 && next.kept == nil {
		next.seen = seen
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.latest.seen, f.latest.kept, f.latest.lastChange = next.seen, next.kept, next.lastChange
	f.receive(next.values, seen.Revision, len(changes) > 0)
	return nil
}

// receive replaces the internal copy. The caller must hold f.mu.
func (f *Settings) receive(values *tree, revision uint64, isNew bool) {
	f.latest.values, f.latest.revision = values, revision
	switch {
	case f.validate == nil:
		f.isBehind = false
		f.publish(f.latest, nil)
	case isNew:
		f.currentAt = f.lastCurrent()
		f.isBehind, f.needsValidation = true, true
		f.received.notify()
	case !f.isBehind: // Only the revision has advanced.
		f.publish(f.latest, f.Snapshot().converted)
	}
	f.withheld = nil
}

// publish makes a valid copy from the cluster visible to the application. The caller must hold f.mu.
func (f *Settings) publish(s Snapshot, converted any) {
	s.converted = converted
	if old := f.current.Swap(&s); old == nil || old.values != s.values || f.isCached {
		f.isCached = false
		f.changed.notify()
		f.cache.markChanged()
	}
}

// lastCurrent returns when the published copy was last known to be current. The caller must hold f.mu.
func (f *Settings) lastCurrent() instant {
	if f.isBehind || f.withheld != nil {
		return f.currentAt
	}
	return f.freshness.confirmedAt()
}

// OnChange calls notify with the newest snapshot after each later change, until Close is called. The calls
// run one at a time on their own goroutine. If notify is slow, it skips intermediate snapshots. A panic
// of notify is logged.
func (f *Settings) OnChange(notify func(*Snapshot)) {
	last := f.Snapshot()
	f.changed.listen(f.subscription.done, func() {
		if s := f.Snapshot(); s.values != last.values {
			last = s
			callListener(s.scope.log, notify, s)
		}
	})
}

// Snapshot returns the newest snapshot.
func (f *Settings) Snapshot() *Snapshot { return f.current.Load() }

// Age returns the time since a member with a leader last confirmed the copy. The age stays below one second
// while the cluster is reachable, and grows during an outage or while the client is behind on the changes.
// The age also grows while newer settings are rejected.
func (f *Settings) Age() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	currentAt := f.lastCurrent()
	return f.freshness.now().since(currentAt)
}

// Stale reports whether the settings may be out of date: they come from the cache file, newer settings were
// rejected, the cluster has lost them, or no member with a leader has updated them for more than 3 s.
func (f *Settings) Stale() bool {
	isCutOff := f.freshness.isBroken() && f.Age() > staleAfter
	f.mu.Lock()
	defer f.mu.Unlock()
	isKept := f.withheld != nil || f.Snapshot().kept != nil
	return f.isCached || isKept || f.rejection != nil || isCutOff
}

// Close stops the updates, and saves pending changes to the cache file.
// The getters keep returning the last values.
func (f *Settings) Close() { f.subscription.close() }

// Revision calls Snapshot.Revision on the newest snapshot.
func (f *Settings) Revision() uint64 { return f.Snapshot().Revision() }

// Lookup calls Snapshot.Lookup on the newest snapshot.
func (f *Settings) Lookup(key string) (value string, ok bool) { return f.Snapshot().Lookup(key) }

// Layer calls Snapshot.Layer on the newest snapshot.
func (f *Settings) Layer(key string) (prefix string, ok bool) { return f.Snapshot().Layer(key) }

// String calls Snapshot.String on the newest snapshot.
func (f *Settings) String(key, fallback string) string { return f.Snapshot().String(key, fallback) }

// Int calls Snapshot.Int on the newest snapshot.
func (f *Settings) Int(key string, fallback int) int { return f.Snapshot().Int(key, fallback) }

// Float calls Snapshot.Float on the newest snapshot.
func (f *Settings) Float(key string, fallback float64) float64 {
	return f.Snapshot().Float(key, fallback)
}

// Bool calls Snapshot.Bool on the newest snapshot.
func (f *Settings) Bool(key string, fallback bool) bool { return f.Snapshot().Bool(key, fallback) }

// Duration calls Snapshot.Duration on the newest snapshot.
func (f *Settings) Duration(key string, fallback time.Duration) time.Duration {
	return f.Snapshot().Duration(key, fallback)
}
