package holdfast

import "context"

const (
	maxRevisionBytes = 256 << 20
	progressMs       = 5000 // keeps the position of an idle watch ahead of compaction
)

// A Change is a put or a deletion of one key.
type Change struct {
	Entry
	Deleted bool
}

// A Revision contains all changes that one write or transaction made to the watched keys.
type Revision struct {
	Number  uint64
	Changes []Change
}

// A position is the last revision that a watch has seen, and the history to which that revision belongs.
type position struct {
	known                      bool
	revision, epoch, clusterID uint64
}

// A Watch delivers every revision of a range of keys, once and in order. The watch moves to another member
// when its member fails.
type Watch struct{ feed feed[Revision] }

// Watch watches keys from the given revision on. Revision 0 selects the changes after Watch returns. The
// context limits only the opening of the watch. Call Close to stop the watch.
func (c *Client) Watch(ctx context.Context, keys Range, from uint64) (*Watch, error) {
	w, s := &Watch{feed[Revision]{values: make(chan Revision)}}, &stream{}
	var at position
	if from > 0 {
		at.revision = from - 1
	}
	err := w.feed.start(ctx, c, s, func(ctx context.Context) error {
		return c.watchKeys(ctx, s, keys, at, from > 0, w.feed.setReady, func(changes []Change, _ uint64) error {
			for len(changes) > 0 {
				n, number := 1, changes[0].ModRevision
				for n < len(changes) && changes[n].ModRevision == number {
					n++
				}
				if err := w.feed.send(ctx, Revision{number, changes[:n:n]}); err != nil {
					return err
				}
				changes = changes[n:]
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	return w, nil
}

// Next waits for the next revision. If ctx ends first, the watch stays usable and loses nothing. Any other
// error is final. ErrCompacted and ErrHistoryChanged mean that the watch cannot continue without a gap, so
// read the keys again and open a new watch.
func (w *Watch) Next(ctx context.Context) (Revision, error) { return w.feed.next(ctx) }

// Close stops the watch.
func (w *Watch) Close() { w.feed.close() }

// watchKeys passes whole revisions to deliver, together with the revision up to which nothing is missing.
// With replay, the watch starts after at.revision even if the rest of the position is not known yet.
func (c *Client) watchKeys(ctx context.Context, s *stream, keys Range, at position, replay bool, opened func(),
	deliver func(changes []Change, revision uint64) error) error {
	var pending []Change
	var pendingBytes int
	s.watch("keys", func() object {
		pending, pendingBytes = nil, 0
		watch := object{"range": keys.wire(), "options": object{"progressMs": progressMs}}
		watch.setIf(at.known || replay, "startRevision", at.revision+1)
		watch.setIf(at.known, "seen", object{"clusterId": at.clusterID, "revision": at.revision, "epoch": at.epoch})
		return watch
	})
	s.handle = func(e *event) error {
		switch e.name {
		case "watching":
			if !at.known {
				at = position{known: true, revision: uint64(e.StartRevision) - 1, epoch: uint64(e.Seen.Epoch)}
			}
			at.clusterID = uint64(e.Seen.ClusterID)
			opened()
		case "keys":
			if pendingBytes += e.size; pendingBytes > maxRevisionBytes {
				return reject(ErrLimitExceeded, "a revision is larger than 256 MiB; watch fewer keys")
			}
			for _, change := range e.Changes {
				pending = append(pending, Change{change.Entry.entry(), change.Deleted})
			}
			if complete := pending; !e.More {
				at.revision, at.epoch = uint64(e.NextRevision)-1, uint64(e.Epoch)
				pending, pendingBytes = nil, 0
				return deliver(complete, at.revision)
			}
		}
		return nil
	}
	return c.runStream(ctx, s)
}
