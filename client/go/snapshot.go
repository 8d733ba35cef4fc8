package holdfast

import (
	"fmt"
	"log"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const maxReportedKeys = 1024

// A Snapshot is an immutable copy of the keys under a prefix, or of several layers, at one revision.
//
// The getters take full keys, or with layers the name that follows the prefix. The typed getters ignore white
// space and a byte order mark around the value. A getter returns the fallback if the key is missing or malformed.
// Each malformed value is logged once, and so is each key outside the prefix.
type Snapshot struct {
	revision   uint64
	lastChange uint64 // the revision of the last read or change, which progress does not advance
	values     *tree
	scope      *scope
	seen       historyPoint // of the last read or change
	kept       []string     // the layers whose keys the cluster has lost; while there are any, seen does not advance

	converted  any         // the result of the validation function
	validation *validation // set only in the argument of the validation function
}

// A scope is shared by all snapshots of a prefix.
type scope struct {
	followedKeys
	log *log.Logger

	mu       sync.Mutex
	reported map[string]bool // keys outside the prefix
}

func (s *scope) reportOutside(key string, err error) {
	s.mu.Lock()
	isNew := !s.reported[key] && len(s.reported) < maxReportedKeys
	if isNew {
		s.reported[key] = true
	}
	s.mu.Unlock()
	if isNew {
		s.log.Printf("holdfast: %v", err)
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
func (s *Snapshot) Keys() (keys []string) {
	if s.scope == nil {
		return nil
	}
	for _, prefix := range s.scope.prefixes {
		for _, one := range s.values.appendUnder(nil, prefix) {
			if !s.scope.hasLayers {
				keys = append(keys, one.key)
			} else if name := one.key[len(prefix):]; s.findInLayers(name) == one {
				keys = append(keys, name)
			}
		}
	}
	slices.Sort(keys)
	return keys
}

func (s *Snapshot) findInLayers(name string) (found *setting) {
	for i := len(s.scope.prefixes) - 1; i >= 0 && found == nil; i-- {
		found = s.values.find(s.scope.prefixes[i] + name)
	}
	return found
}

func (s *Snapshot) find(key string) *setting {
	var err error
	if s.scope.hasLayers {
		if found := s.findInLayers(key); found != nil || s.values.find(key) == nil {
			return found
		}
		err = fmt.Errorf("setting %q starts with the prefix of a layer; use the name without the prefix", key)
	} else if prefix := s.scope.prefixes[0]; !strings.HasPrefix(key, prefix) {
		err = fmt.Errorf("setting %q is outside the followed prefix %q; use the full key", key, prefix)
	} else {
		return s.values.find(key)
	}
	if !s.validation.fail(err) {
		s.scope.reportOutside(key, err)
	}
	return nil
}

// Layer returns the prefix from which a value comes, and whether the key exists.
func (s *Snapshot) Layer(key string) (prefix string, ok bool) {
	if found := s.find(key); found != nil {
		return layerOf(s.scope.prefixes, found.key)
	}
	return "", false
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
	// The value may be a secret, so the messages omit it.
	if !s.validation.fail(fmt.Errorf("setting %q is not %s", found.key, expected)) && !found.reported.Swap(true) {
		s.scope.log.Printf("holdfast: setting %q (revision %d) is not %s; using the default %v",
			found.key, found.revision, expected, fallback)
	}
	return fallback
}
