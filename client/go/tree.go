package holdfast

import (
	"math/rand/v2"
	"strings"
)

// A tree is an immutable treap of settings, and nil is the empty tree. An update copies only the path to its
// key, so neither an update nor a snapshot copies all keys.
type tree struct {
	*setting
	priority    uint32 // at least that of each child
	left, right *tree
}

func (t *tree) find(key string) *setting {
	for t != nil {
		switch {
		case key == t.key:
			return t.setting
		case key < t.key:
			t = t.left
		default:
			t = t.right
		}
	}
	return nil
}

// appendUnder appends the settings whose keys have the prefix, in key order.
func (t *tree) appendUnder(settings []*setting, prefix string) []*setting {
	switch {
	case t == nil:
		return settings
	case strings.HasPrefix(t.key, prefix):
		return t.right.appendUnder(append(t.left.appendUnder(settings, prefix), t.setting), prefix)
	case t.key < prefix:
		return t.right.appendUnder(settings, prefix)
	}
	return t.left.appendUnder(settings, prefix)
}

// with always returns a new node, which the caller may rotate in place.
func (t *tree) with(s *setting) *tree {
	if t == nil {
		return &tree{setting: s, priority: rand.Uint32()}
	}
	root := *t
	switch {
	case s.key == t.key:
		root.setting = s
	case s.key < t.key:
		child := t.left.with(s)
		if root.left = child; child.priority > root.priority {
			root.left, child.right = child.right, &root
			return child
		}
	default:
		child := t.right.with(s)
		if root.right = child; child.priority > root.priority {
			root.right, child.left = child.left, &root
			return child
		}
	}
	return &root
}

func (t *tree) without(key string) *tree {
	switch {
	case t == nil:
		return nil
	case key == t.key:
		return join(t.left, t.right)
	case key < t.key:
		return &tree{t.setting, t.priority, t.left.without(key), t.right}
	}
	return &tree{t.setting, t.priority, t.left, t.right.without(key)}
}

// join requires all keys of low to be less than those of high.
func join(low, high *tree) *tree {
	switch {
	case low == nil:
		return high
	case high == nil:
		return low
	case low.priority > high.priority:
		return &tree{low.setting, low.priority, low.left, join(low.right, high)}
	}
	return &tree{high.setting, high.priority, join(low, high.left), high.right}
}
