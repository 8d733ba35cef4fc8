package holdfast

import (
	"context"
	"fmt"
	"log"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const maxReportedKeys = 1024

// A Snapshot is an immutable copy of the keys under a prefix at one revision.
//
// The typed getters take full keys, and ignore white space and a byte order mark around the value. A getter
// returns the fallback if the key is missing or malformed. Each malformed value is logged once, and so is
// each key outside the prefix.
type Snapshot struct {
	revision uint64
	values   *tree
	scope    *scope
}

// A scope is shared by all snapshots of a prefix.
type scope struct {
	prefix string
	log    *log.Logger

	mu       sync.Mutex
	reported map[string]bool // keys outside the prefix
}

func (s *scope) reportOutside(key string) {
	s.mu.Lock()
	isNew := !s.reported[key] && len(s.reported) < maxReportedKeys
	if isNew {
		s.reported[key] = true
	}
	s.mu.Unlock()
	if isNew {
		s.log.Printf("holdfast: setting %q is outside the followed prefix %q; use the full key",
			key, s.prefix)
	}
}

// A setting is shared by all snapshots that contain the value.
type setting struct {
	key, value string
	revision   uint64
	reported   atomic.Bool
}

// Revision returns the revision of the snapshot.
func (s *Snapshot) Revision() uint64 { return s.revision }

// Keys returns the keys in ascending order.
func (s *Snapshot) Keys() []string { return s.values.appendKeys(nil) }

func (s *Snapshot) find(key string) *setting {
	if !strings.HasPrefix(key, s.scope.prefix) {
		s.scope.reportOutside(key)
	}
	return s.values.find(key)
}

// Lookup returns the exact value of a key, and whether the key exists.
func (s *Snapshot) Lookup(key string) (value string, ok bool) {
	if found := s.find(key); found != nil {
		return found.value, true
	}
	return "", false
}

// String returns a value as text.
func (s *Snapshot) String(key, fallback string) string {
	return parseSetting(s, key, fallback, "text", func(text string) (string, bool) { return text, true })
}

// Int returns a decimal integer.
func (s *Snapshot) Int(key string, fallback int) int {
	return parseSetting(s, key, fallback, "an integer, such as 42", func(text string) (int, bool) {
		value, err := strconv.Atoi(text)
		return value, err == nil
	})
}

// Float returns a finite decimal number.
func (s *Snapshot) Float(key string, fallback float64) float64 {
	return parseSetting(s, key, fallback, "a number, such as 0.5", func(text string) (float64, bool) {
		value, err := strconv.ParseFloat(text, 64)
		return value, err == nil && strings.Trim(text, "0123456789+-.eE") == "" // excludes NaN, Inf and hex
	})
}

// Bool accepts true, yes, on and 1, or false, no, off and 0, in any case.
func (s *Snapshot) Bool(key string, fallback bool) bool {
	return parseSetting(s, key, fallback, "true or false", parseBool)
}

// Duration accepts the durations of the holdfast command, such as 500ms, 1.5s, 1m30s, 1d, or a number of
// seconds.
func (s *Snapshot) Duration(key string, fallback time.Duration) time.Duration {
	return parseSetting(s, key, fallback, "a duration, such as 500ms, 10s or 2m", parseDuration)
}

func parseSetting[T any](s *Snapshot, key string, fallback T, expected string,
	parse func(string) (T, bool)) T {
	found := s.find(key)
	if found == nil {
		return fallback
	}
	if value, ok := parse(trim(found.value)); ok {
		return value
	}
	if !found.reported.Swap(true) { // The value may be a secret, so the message omits it.
		s.scope.log.Printf("holdfast: setting %q (revision %d) is not %s; using the default %v",
			key, found.revision, expected, fallback)
	}
	return fallback
}

// Settings is a local copy of the keys under a prefix that the client keeps current. The copy never shows
// part of a transaction, and keeps its data during an outage. Each getter reads the newest Snapshot, so take
// one snapshot to read several keys consistently.
type Settings struct {
	subscription subscription
	freshness    freshness
	current      atomic.Pointer[Snapshot]
	changed      atomic.Pointer[chan struct{}] // closed and replaced after each change
}

// Follow reads the keys under prefix and keeps them current until Close is called. After a compaction or a
// restore from a backup, the keys are read again. The context limits only the first read.
func (c *Client) Follow(ctx context.Context, prefix string) (*Settings, error) {
	f := &Settings{freshness: freshness{now: c.keeper.now}}
	f.current.Store(&Snapshot{scope: &scope{prefix: prefix, log: c.log, reported: map[string]bool{}}})
	changed := make(chan struct{})
	f.changed.Store(&changed)
	at, err := f.reread(ctx, c, prefix)
	if err != nil {
		return nil, err
	}
	w := &watch{age: &f.freshness, established: true}
	err = f.subscription.start(ctx, c, w, func(ctx context.Context) error {
		f.subscription.setReady()
		name := fmt.Sprintf("the settings under %q", prefix)
		return c.keepCurrent(ctx, &f.subscription, &f.freshness, name, func() (err error) {
			if !at.known {
				if at, err = f.reread(ctx, c, prefix); err != nil {
					return err
				}
			}
			w.ofKeys(Prefix(prefix), at, func() {}, f.apply)
			at = position{}
			return c.runWatch(ctx, w)
		})
	})
	if err != nil {
		return nil, err
	}
	return f, nil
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
	values, present := f.Snapshot().values, make(map[string]bool, len(entries))
	for _, e := range entries {
		present[e.Key] = true
		if old := values.find(e.Key); old == nil || old.revision != e.ModRevision || old.value != e.Value {
			values = values.with(&setting{key: e.Key, value: e.Value, revision: e.ModRevision})
		}
	}
	for _, key := range f.Snapshot().Keys() {
		if !present[key] {
			values = values.without(key)
		}
	}
	f.freshness.confirm()
	f.publish(values, at.next-1)
	return at, nil
}

func (f *Settings) apply(changes []Change, revision uint64) error {
	values := f.Snapshot().values
	for _, change := range changes {
		if change.Deleted {
			values = values.without(change.Key)
		} else {
			values = values.with(&setting{key: change.Key, value: change.Value, revision: change.ModRevision})
		}
	}
	f.publish(values, revision)
	return nil
}

func (f *Settings) publish(values *tree, revision uint64) {
	old := f.current.Swap(&Snapshot{revision, values, f.Snapshot().scope})
	if values != old.values {
		next := make(chan struct{})
		close(*f.changed.Swap(&next))
	}
}

// OnChange calls notify with the newest snapshot after each later change, until Close is called. The calls
// run one at a time on their own goroutine. If notify is slow, it skips intermediate snapshots.
func (f *Settings) OnChange(notify func(*Snapshot)) {
	changed := *f.changed.Load()
	go func() {
		for !isDone(f.subscription.done) {
			select {
			case <-changed:
				changed = *f.changed.Load()
				notify(f.Snapshot())
			case <-f.subscription.done:
			}
		}
	}()
}

// Snapshot returns the newest snapshot.
func (f *Settings) Snapshot() *Snapshot { return f.current.Load() }

// Age returns the time since a member with a leader last confirmed the copy. The age stays below one second
// while the cluster is reachable, and grows during an outage or while the client is behind on the changes.
func (f *Settings) Age() time.Duration { return f.freshness.age() }

// Close stops the updates. The getters keep returning the last values.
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
