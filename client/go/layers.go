package holdfast

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const maxLayers = 32

// FollowLayers is like FollowWith for 1 to 32 prefixes, of which a later one overrides an earlier one. The
// getters take the name that follows the prefix. No prefix may contain another.
func (c *Client) FollowLayers(ctx context.Context, prefixes []string, options FollowOptions) (*Settings, error) {
	keys, err := layersOf(prefixes)
	if err != nil {
		return nil, err
	}
	return c.follow(ctx, keys, nil, options)
}

// FollowLayersAs is like FollowAs, and validates the merged settings of Client.FollowLayers.
func FollowLayersAs[T any](ctx context.Context, c *Client, prefixes []string, validate func(*Snapshot) (T, error),
	options FollowOptions) (*TypedSettings[T], error) {
	keys, err := layersOf(prefixes)
	if err != nil {
		return nil, err
	}
	return followAs(ctx, c, keys, validate, options)
}

// followedKeys is one prefix, or several layers.
type followedKeys struct {
	prefixes  []string
	hasLayers bool // the getters take names without the prefix
}

var endsInWord = regexp.MustCompile(`[A-Za-z0-9]$`)

func onePrefix(prefix string) followedKeys { return followedKeys{prefixes: []string{prefix}} }

func layersOf(prefixes []string) (followedKeys, error) {
	if len(prefixes) == 0 || len(prefixes) > maxLayers {
		return followedKeys{}, reject(ErrInvalidArgument, "there are %d layers; pass from 1 to %d prefixes",
			len(prefixes), maxLayers)
	}
	for _, prefix := range prefixes {
		if endsInWord.MatchString(prefix) {
			return followedKeys{}, reject(ErrInvalidArgument, "the layer %q does not end with a separator; use %q",
				prefix, prefix+"/")
		}
	}
	sorted := slices.Sorted(slices.Values(prefixes))
	for i, next := range sorted[1:] {
		if strings.HasPrefix(next, sorted[i]) {
			return followedKeys{}, reject(ErrInvalidArgument, "the layer %q contains the layer %q; "+
				"use separate prefixes, such as pay/ and pay-canary/", sorted[i], next)
		}
	}
	return followedKeys{slices.Clone(prefixes), true}, nil
}

func quoted(prefixes []string) string { return strings.Trim(fmt.Sprintf("%q", prefixes), "[]") }

// cacheQuery identifies the keys in a cache file.
func (k followedKeys) cacheQuery() string {
	if k.hasLayers {
		return "layers " + quoted(k.prefixes)
	}
	return "prefix " + quoted(k.prefixes)
}

// layerOf returns the prefix among those given with which the key starts.
func layerOf(prefixes []string, key string) (prefix string, ok bool) {
	for _, prefix := range prefixes {
		if strings.HasPrefix(key, prefix) {
			return prefix, true
		}
	}
	return "", false
}

// readLayers reads all prefixes at one revision.
func (c *Client) readLayers(ctx context.Context, prefixes []string) (entries []Entry, at position, err error) {
	for _, prefix := range prefixes {
		var more []Entry
		if more, at, err = c.readAt(ctx, Prefix(prefix), at); err != nil {
			return nil, position{}, err
		}
		entries = append(entries, more...)
	}
	return entries, at, nil
}

// emptiedLayers returns the prefixes that have keys in last, and none in entries.
func emptiedLayers(last *Snapshot, entries []Entry) (emptied []string) {
	present := map[string]bool{}
	for _, e := range entries {
		prefix, _ := layerOf(last.scope.prefixes, e.Key)
		present[prefix] = true
	}
	for _, prefix := range last.scope.prefixes {
		if !present[prefix] && len(last.values.appendUnder(nil, prefix)) > 0 {
			emptied = append(emptied, prefix)
		}
	}
	return emptied
}

// replaceKept drops the kept keys of the key's layer, because the cluster has keys there again.
func (s *Snapshot) replaceKept(key string) {
	var kept []string
	for _, prefix := range s.kept {
		if !strings.HasPrefix(key, prefix) {
			kept = append(kept, prefix)
			continue
		}
		for _, old := range s.values.appendUnder(nil, prefix) {
			s.values = s.values.without(old.key)
		}
	}
	s.kept = kept
}
