package holdfast

import (
	"context"
	"fmt"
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
	subscription subscription
	freshness    freshness
	validate     validator
	cache        *cache
	received     broadcast // wakes the validator
	changed      broadcast // wakes the listeners

	// The watch updates latest, and the application reads current. Both change only under mu.
	mu              sync.Mutex
	latest          Snapshot
	current         atomic.Pointer[Snapshot]
	needsValidation bool    // the validator has not seen latest
	rejection       error   // of the last validation
	isCached        bool    // current comes from the cache file
	isKept          bool    // the cluster has lost its data and has no keys, so latest is not replaced
	isBehind        bool    // the confirmations of the watch do not apply to current
	currentAt       instant // the last confirmation that did apply, while isBehind or isKept is set
}

// Follow reads the keys under prefix and keeps them current until Close is called. After a compaction or a
// restore from a backup, the keys are read again. If the cluster has lost its data and has no key under prefix,
// the last settings stay in use. The context limits only the first read.
func (c *Client) Follow(ctx context.Context, prefix string) (*Settings, error) {
	return c.FollowWith(ctx, prefix, FollowOptions{})
}

// FollowWith is like Follow, but accepts options.
func (c *Client) FollowWith(ctx context.Context, prefix string, options FollowOptions) (*Settings, error) {
	return c.follow(ctx, prefix, nil, options)
}

func (c *Client) follow(ctx context.Context, prefix string, validate validator,
	options FollowOptions) (*Settings, error) {
	cache, err := c.newCache(options.CacheFile, fmt.Sprintf("prefix %q", prefix))
	if err != nil {
		return nil, err
	}
	f := &Settings{freshness: freshness{now: c.keeper.now}, validate: validate, cache: cache, isBehind: true}
	f.latest.scope = &scope{prefix: prefix, log: c.log, reported: map[string]bool{}}
	at, err := f.readFirst(ctx, c, prefix)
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
		name := fmt.Sprintf("the settings under %q", prefix)
		isStarting := !at.known
		return c.keepCurrent(ctx, &f.subscription, &f.freshness, name, func() (err error) {
			defer func() { cache.discardIfDenied(err, isStarting) }()
			if !at.known {
				if at, err = f.reread(ctx, c, prefix); err != nil {
					return err
				}
				isStarting = false
				cache.markChanged() // A denial may have deleted the file.
			}
			w.ofKeys(Prefix(prefix), at, func() {}, f.apply)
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
func (f *Settings) readFirst(ctx context.Context, c *Client, prefix string) (position, error) {
	if f.cache != nil && c.outages.hasFallenBack() && f.loadCache() == nil {
		return position{}, nil
	}
	defer c.watches.holdDeferred()()
	at, err := f.reread(ctx, c, prefix)
	if err == nil {
		if f.validateLatest(); f.rejection == nil {
			return at, nil
		}
		err = reject(ErrInvalidArgument, "the settings under %q are invalid: %v", prefix, f.rejection)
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
func (f *Settings) reread(ctx context.Context, c *Client, prefix string) (position, error) {
	entries, at, err := c.read(ctx, Prefix(prefix))
	for hasCode(err, ErrCompacted, ErrHistoryChanged) && sleep(ctx, 100*time.Millisecond) {
		entries, at, err = c.read(ctx, Prefix(prefix))
	}
	if err != nil {
		return at, err
	}
	if len(entries) == 0 {
		if isKept, err := f.keepIfLost(ctx, c); err != nil {
			return position{}, err
		} else if isKept {
			return at, nil
		}
	}
	values, present := f.latest.values, make(map[string]bool, len(entries))
	for _, e := range entries {
		present[e.Key] = true
		if old := values.find(e.Key); old == nil || old.revision != e.ModRevision || old.value != e.Value {
			values = values.with(&setting{key: e.Key, value: e.Value, revision: e.ModRevision})
		}
	}
	for _, key := range f.latest.Keys() {
		if !present[key] {
			values = values.without(key)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.latest.seen = at.last()
	f.receive(values, at.next-1, values != f.latest.values || f.isBehind)
	f.freshness.confirm()
	return at, nil
}

// keepIfLost is called after an empty read. It keeps the last settings, or starts from the cache file, if the
// keys are missing because the cluster has lost its data.
func (f *Settings) keepIfLost(ctx context.Context, c *Client) (isKept bool, err error) {
	last, seen := f.Snapshot(), f.latest.seen
	isStart := last == nil
	if isStart && f.cache != nil {
		cached, _, _ := f.readCache() // An unusable file has no settings to keep.
		last, seen = &cached, cached.seen
	}
	if last == nil || last.values == nil {
		return false, nil
	}
	var history struct{ Lost, Restored bool }
	err = c.call(ctx, &request{method: "cluster/compareHistory", body: object{"seen": seen}, result: &history})
	if err != nil && !hasCode(err, ErrInvalidArgument) { // A member before 0.6.0 does not have the method.
		return false, err
	}
	// Without an epoch, the loss shows only until the new history reaches the revision.
	if !history.Lost && !(f.isKept && seen.Epoch == 0 && !history.Restored) {
		return false, nil
	}
	if !f.isKept {
		c.log.Printf("holdfast: the cluster has lost its data and has no key under %q; keeping the last settings "+
			"until you restore a backup or write a key there", last.scope.prefix)
	}
	if isStart {
		if err := f.loadCache(); err != nil {
			c.log.Printf("holdfast: cannot use the cache file %s: %v", f.cache.path, err)
			return false, nil
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.currentAt = f.lastCurrent()
	f.isKept = true
	return true, nil
}

func (f *Settings) apply(changes []Change, seen historyPoint) error {
	values := f.latest.values
	if f.isKept {
		if len(changes) == 0 {
			return nil
		}
		values = nil
	}
	for _, change := range changes {
		if change.Deleted {
			values = values.without(change.Key)
		} else {
			values = values.with(&setting{key: change.Key, value: change.Value, revision: change.ModRevision})
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(changes) > 0 {
		f.latest.seen = seen
	}
	f.receive(values, seen.Revision, len(changes) > 0)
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
	f.isKept = false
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
	if f.isBehind || f.isKept {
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
	return f.isCached || f.isKept || f.rejection != nil || isCutOff
}

// Close stops the updates, and saves pending changes to the cache file.
// The getters keep returning the last values.
func (f *Settings) Close() { f.subscription.close() }

// Revision calls Snapshot.Revision on the newest snapshot.
func (f *Settings) Revision() uint64 { return f.Snapshot().Revision() }

// Lookup calls Snapshot.Lookup on the newest snapshot.
func (f *Settings) Lookup(key string) (value string, ok bool) { return f.Snapshot().Lookup(key) }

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
