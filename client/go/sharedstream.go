package holdfast

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"
)

const (
	maxStreamWatches = 1000
	maxStreamBytes   = 512 << 10 // of the request
	watchOverhead    = 64        // covers the bytes of a request around the options of each watch

	// A busy stream has no heartbeats, so the events of any watch confirm all watches, at most this often.
	confirmInterval = 100 * time.Millisecond
)

// A sharedStream is one request to streams/watch.
type sharedStream struct {
	stream // belongs to the goroutine that runs read
	owner  *multiplexer
	cancel context.CancelFunc
	opened time.Time
	size   int // the number of watches in the request
	isFull bool

	// Guarded by multiplexer.mu.
	watches     map[string]*watch   // by ID; empty once the stream is closed
	incomplete  map[*watch]struct{} // before the end of their first state, or inside a batch of events
	trial       *route              // the whole client moves to this member if the stream becomes healthy
	ended       int                 // the number of watches that the member has ended
	lostLeader  bool
	isHealthy   bool
	confirmedAt time.Time
}

// hasRemoved reports whether the member still serves a watch that has left the stream.
func (s *sharedStream) hasRemoved() bool { return len(s.watches)+s.ended < s.size }

// open starts as many streams as the batch needs. The caller must hold m.mu.
func (m *multiplexer) open(batch []*watch, trial *route, detour int) {
	for len(batch) > 0 {
		s := &sharedStream{owner: m, opened: time.Now(), trial: trial,
			watches: map[string]*watch{}, incomplete: map[*watch]struct{}{}}
		s.stream = stream{method: "streams/watch", handle: s.dispatch, confirmed: s.confirm, via: trial,
			heartbeat: maxHeartbeatInterval, isShared: true, detour: detour}
		needsToken := s.fill(batch)
		batch = batch[s.size:]
		var ctx context.Context
		ctx, s.cancel = context.WithCancel(m.client.connected)
		m.streams = append(m.streams, s)
		m.readers.Go(func() { s.read(ctx, needsToken) })
	}
}

// fill builds the request from the first watches of the batch.
func (s *sharedStream) fill(batch []*watch) (needsToken bool) {
	var entries []object
	bytes := 0
	for i, w := range batch {
		options, _ := encode(w.options()) // Options contain only strings, integers and booleans.
		if bytes += len(options) + watchOverhead; i == maxStreamWatches || i > 0 && bytes > maxStreamBytes {
			s.isFull = true
			break
		}
		w.stream, w.id = s, strconv.Itoa(i)
		s.watches[w.id], s.incomplete[w] = w, struct{}{}
		entries = append(entries, object{"id": w.id, w.kind: json.RawMessage(options)})
		if !w.anonymous {
			needsToken, s.heartbeat = true, heartbeatInterval
		}
	}
	s.size, s.body = len(entries), func() object { return object{"watches": entries} }
	return needsToken
}

// close returns the stream's watches, which the caller must open, enqueue or end. The caller must hold m.mu.
func (m *multiplexer) close(s *sharedStream) (watches []*watch) {
	s.cancel()
	for i := range m.streams {
		if m.streams[i] == s {
			m.streams = append(m.streams[:i], m.streams[i+1:]...)
			break
		}
	}
	for _, w := range s.watches {
		w.stream, watches = nil, append(watches, w)
	}
	s.watches, s.incomplete = nil, nil
	return watches
}

func (s *sharedStream) read(ctx context.Context, needsToken bool) {
	m := s.owner
	var f *failure
	if needsToken {
		s.token, f = m.client.auth.token(ctx)
	}
	if f == nil {
		f = m.client.streamOnce(ctx, &s.stream)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if ctx.Err() == nil {
		s.recoverFrom(f)
		signal(m.wake)
	}
}

// recoverFrom handles a failure of the whole stream.
func (s *sharedStream) recoverFrom(f *failure) {
	m := s.owner
	watches := m.close(s)
	blamesWatch := f.class != temporary && (f.status == http.StatusBadRequest ||
		f.status == http.StatusRequestEntityTooLarge || f.Code == ErrLimitExceeded && !f.local)
	if blamesWatch && s.size > 1 { // Bisection finds the culprit without a connection for each watch.
		m.open(watches[:len(watches)/2], nil, s.detour)
		m.open(watches[len(watches)/2:], nil, s.detour)
		return
	}
	isFinal := blamesWatch || f.class == refused
	if !isFinal {
		m.pauseAfter(s, f)
		m.advanceDetour(s, f)
	}
	for _, w := range watches {
		if w.token = s.token; isFinal && !(w.anonymous && f.local) { // A local failure is that of the login.
			m.end(w, f)
		} else {
			w.fail(f)
			m.enqueue(w)
		}
	}
}

func (s *sharedStream) dispatch(e *event) error {
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	switch w := s.watches[e.ID]; {
	case e.name == "started" || e.name == "leaderLost" || e.name == "leaderFound":
		s.lostLeader = e.name == "leaderLost"
		for _, w := range s.watches {
			w.token, w.responder = s.token, s.responder
			s.deliver(w, e)
		}
	case w == nil:
	case e.name == "ended":
		f := e.failure(s.responder)
		s.owner.client.record(context.Background(), s.responder, streamPool, f)
		s.owner.advanceDetour(s, f)
		s.ended, w.wasEnded = s.ended+1, true
		s.owner.end(w, f)
	default:
		w.established, w.wasEnded = true, false
		s.track(w, e)
		s.deliver(w, e)
	}
	return nil
}

// track records whether the event leaves the watch incomplete.
func (s *sharedStream) track(w *watch, e *event) {
	if e.More || w.kind == "service" && !e.Complete || w.kind == "claims" && e.name == "watching" {
		s.incomplete[w] = struct{}{}
	} else if delete(s.incomplete, w); len(s.incomplete) == 0 && len(s.owner.pending) > 0 {
		signal(s.owner.wake)
	}
}

func (s *sharedStream) deliver(w *watch, e *event) {
	if err := w.handle(e); err == errFinished {
		s.owner.end(w, nil)
	} else if err != nil {
		s.owner.end(w, failureOf(err))
	}
}

// confirm resets the age of each complete watch.
func (s *sharedStream) confirm() {
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	now := time.Now()
	if len(s.watches) == 0 || now.Sub(s.confirmedAt) < confirmInterval {
		return
	}
	if s.confirmedAt = now; !s.isHealthy && now.Sub(s.opened) >= healthyAfter {
		s.owner.succeeded(s)
	}
	for _, w := range s.watches {
		if _, isIncomplete := s.incomplete[w]; isIncomplete {
			continue
		}
		if w.healthy = w.healthy || s.isHealthy; w.age != nil {
			w.age.confirm()
		}
	}
}
