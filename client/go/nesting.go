package holdfast

import (
	"context"
	"slices"
	"strconv"
	"strings"
)

// maxOuterLeases limits the inherited leases of a request, and separately the leases of the client's own holds.
const maxOuterLeases = 16

// Inside declares that the caller keeps outer until this request has ended. The request can then overtake the
// waiters that outer blocks, and "holdfast locks" can report a deadlock. A request whose context derives from
// outer.Context needs no such option.
func Inside(outer *Lock) LockOption { return func(c *claim) { c.nestIn(outer, "Inside") } }

// Reenter returns another handle for a held lock, without contacting the cluster. All handles have the same
// token, and the last Release frees the lock. A context never re-enters a lock, because concurrent goroutines
// can share that context.
//
// The request fails with ErrLockLost if the lock was lost. It fails with ErrInvalidArgument if it has Once, or
// needs more than held provides, such as another lock or a stronger mode.
func Reenter(held *Lock) LockOption {
	return func(c *claim) {
		c.reenters = held
		c.nestIn(held, "Reenter")
	}
}

// An enclosingKey finds a client's innermost Lock in a context.
type enclosingKey struct{ client *Client }

// inheritedLeases returns the leases of the "holdfast lock" commands around this process. Like that command, it
// ignores a malformed ID.
func inheritedLeases() (leases []uint64) {
	if variable("LEASE") == "" {
		return nil
	}
	for _, text := range strings.Split(variable("LEASE")+","+variable("OUTER_LEASES"), ",") {
		if id, err := strconv.ParseUint(trim(text), 16, 64); err == nil && id != 0 && len(leases) < maxOuterLeases {
			leases = append(leases, id)
		}
	}
	return leases
}

// nestIn adds the hold of outer, and the holds around it, to the enclosing holds.
func (cl *claim) nestIn(outer *Lock, source string) {
	if outer == nil || outer.hold == nil || outer.client != cl.client {
		cl.invalid = reject(ErrInvalidArgument, "%s needs a lock that the same client has acquired", source)
		return
	}
	cl.client.keeper.mu.Lock()
	defer cl.client.keeper.mu.Unlock()
	for _, h := range outer.holds {
		if h.isHeldLocked() && !slices.Contains(cl.enclosing, h) {
			cl.enclosing = append(cl.enclosing, h)
		}
	}
}

// A nesting lists the leases that one acquisition names.
type nesting struct {
	inside, around []uint64
	pinned         []*lease
}

// pinEnclosing prevents the reuse of the named leases until unpin is called. Otherwise the request could appear
// to be nested in another worker's hold.
func (cl *claim) pinEnclosing() (n nesting) {
	n.inside = append(n.inside, cl.client.inherited...)
	cl.client.keeper.mu.Lock()
	defer cl.client.keeper.mu.Unlock()
	for i := len(cl.enclosing) - 1; i >= 0 && len(n.pinned) < maxOuterLeases; i-- {
		h := cl.enclosing[i]
		switch {
		case !h.isHeldLocked() || h.isNestedReader:
			continue
		case h.overlaps(cl.terms): // In inside, the lease would make the request a nested reader.
			n.around = append(n.around, h.lease.id)
		default:
			n.inside = append(n.inside, h.lease.id)
		}
		h.lease.pins++
		n.pinned = append(n.pinned, h.lease)
	}
	return n
}

func (n nesting) unpin() {
	for _, l := range n.pinned {
		l.keeper.mu.Lock()
		l.pins--
		l.keeper.mu.Unlock()
	}
}

// warnOfOwnHolder logs at most one warning for a request that has to wait.
func (cl *claim) warnOfOwnHolder() {
	for _, h := range cl.enclosing {
		// A dispatcher can hand its permits to other goroutines.
		if !cl.hasWarned && cl.permits == 0 && h.overlaps(cl.terms) && h.handleCount() > 0 {
			cl.hasWarned = true
			cl.client.log.Printf("holdfast: the request for lock %q waits for its own holder with token %d, "+
				"which may deadlock; release that lock first", cl.name, h.token.Load())
		}
	}
	if c := cl.client; !cl.hasWarned && len(c.inherited) > 0 && cl.covers(c.outerLock) {
		cl.hasWarned = true
		c.log.Printf("holdfast: the request for lock %q waits for its own holder; "+
			"an enclosing holdfast command holds the lock, so remove one of the two requests", c.outerLock)
	}
}

// reenter adds a handle to the hold of l. The handle's context derives from ctx.
func (l *Lock) reenter(ctx context.Context, cl *claim) (handle *Lock, err error) {
	err = l.withToken(ctx, func(uint64, sendFunc) error { // excludes a concurrent downgrade
		if missing := l.lacks(cl.terms); missing != "" {
			return reject(ErrInvalidArgument,
				"re-entering lock %q cannot provide %s; request that when you first acquire the lock", l.name, missing)
		}
		if ctx.Err() != nil {
			return interrupted(ctx, "re-entering lock "+strconv.Quote(l.name))
		}
		if handle = l.newHandle(ctx, cl); !l.addHandle(handle) {
			handle.stopWork(nil)
			handle = nil
			return l.usable()
		}
		return nil
	})
	return handle, err
}
