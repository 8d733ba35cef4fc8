package holdfast

import (
	"context"
	"slices"
	"sync"
	"time"
)

// batchDelay is how long new watches wait for a stream that is still opening, so that a burst of watches
// shares a few streams.
const batchDelay = 25 * time.Millisecond

// A deferred watch waits until the client has started nothing for startQuietTime, but for at most maxDeferral.
// The watches of a starting program then share one stream.
const (
	startQuietTime = 100 * time.Millisecond
	maxDeferral    = time.Second
)

const (
	maxPinnedStreams     = 32
	lastingPinnedStreams = 3 // may outlast a shortage, in addition to one per maxStreamWatches
)

var errWatchStopped = fail(temporary, "the watch was stopped")

// A watch is one entry of streams/watch. Its functions run under multiplexer.mu, so they must neither block
// nor run application code.
type watch struct {
	kind      string
	options   func() object      // called for each opening; discards an incomplete batch of events
	handle    func(*event) error // an error ends the watch
	anonymous bool               // needs no token and no fast failover
	age       *freshness         // optional
	broken    func()             // optional; called after each failure, but not for a deliberate reopening

	// Guarded by multiplexer.mu while the watch is added.
	ended       chan *failure // receives nil after errFinished
	stream      *sharedStream // nil while the watch is pending
	id          string        // in the stream
	token       string        // of the last opening
	responder   *route        // the last route that delivered a response
	established bool          // a member has accepted the watch, so the application is not waiting for it
	isDeferred  bool          // the next addition may wait for other watches, because the application has its data
	isStarting  bool          // a cache file awaits the first list, so rejected credentials end the watch
	wasEnded    bool          // a member has ended the watch, and has not accepted it since
	healthy     bool          // the watch has lasted for healthyAfter since it was added
	last        *failure      // always guarded
}

// A multiplexer carries all watches of a client on as few streams as possible. A stream cannot be changed, so
// the multiplexer merges streams by closing them and resuming their watches on a new stream. It retries the
// failures of a whole stream, and runWatch retries the failures of one watch.
type multiplexer struct {
	client  *Client
	wake    chan struct{}
	readers sync.WaitGroup

	mu            sync.Mutex
	count         int                 // of the added watches
	pending       map[*watch]struct{} // need a stream
	isAwaited     bool                // a call of the application waits for a pending watch
	streams       []*sharedStream     // the oldest comes first
	consolidateAt time.Time           // zero unless the set of watches has changed
	failedOver    bool                // the next healthy stream sets rebalanceAt
	rebalanceAt   time.Time
	sharedRetryAt time.Time // of the watches that have failed individually
	detour        int       // new streams skip this many endpoints, because members had no capacity for a watch

	// The deferral of the pending watches, also guarded by mu.
	deferredUntil time.Time // zero if a pending watch is not deferred
	quietAt       time.Time
	holds         int // counts the first reads and registrations in progress

	// The result of the last failed stream, also guarded by mu.
	pace              backoff
	failedAt, retryAt time.Time
	recovered         <-chan struct{} // closed when the outage ends
}

// runWatch returns nil after errFinished, and a *RejectedError otherwise.
func (c *Client) runWatch(ctx context.Context, w *watch) error {
	for pace, refreshes := (backoff{}), 0; ctx.Err() == nil; {
		f := c.watches.carry(ctx, w)
		if f == nil {
			return nil
		}
		if w.healthy {
			pace, refreshes = backoff{}, 0
		}
		switch {
		case f.class != refused:
			refreshes = 0
		case c.auth.refresh(ctx, w.token, f) && refreshes < 2:
			refreshes++
			continue
		case !w.established || w.isStarting || !c.auth.awaitsRotation(f):
			return f.rejection()
		}
		if w.established {
			c.outages.pause(ctx, c.watches.sharePause(pace.nextInBackground()))
		} else {
			pace.wait(ctx)
		}
	}
	return waitEnded(ctx, "streams/watch")
}

// sharePause adjusts the pause of one watch, so that watches that fail together return on few streams.
func (m *multiplexer) sharePause(pause time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if rest := time.Until(m.sharedRetryAt); rest > 0 && rest <= 2*pause {
		return rest
	}
	m.sharedRetryAt = time.Now().Add(pause)
	return pause
}

// carry adds the watch, and returns when the watch or ctx has ended.
func (m *multiplexer) carry(ctx context.Context, w *watch) *failure {
	m.mu.Lock()
	w.ended, w.healthy = make(chan *failure, 1), false
	m.enqueue(w)
	m.changeCount(w, 1)
	m.mu.Unlock()
	select {
	case f := <-w.ended:
		return f
	case <-ctx.Done():
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(w.ended) == 0 {
		m.end(w, errWatchStopped)
	}
	return <-w.ended
}

// leaveIfOpening leaves the member that has not responded to the watch's stream. A caller's deadline can be
// too short for the stream to detect a hung member.
func (m *multiplexer) leaveIfOpening(w *watch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if w.stream != nil {
		m.client.members.leave(w.stream.opening.Load(), true)
	}
}

// holdDeferred keeps the deferred watches waiting during a step of a program's start, until release is called.
// A slow member would otherwise receive more streams than a fast member.
func (m *multiplexer) holdDeferred() (release func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.holds++
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.holds, m.quietAt = m.holds-1, time.Now().Add(startQuietTime)
		signal(m.wake)
	}
}

func (m *multiplexer) countHolds() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.holds
}

func (m *multiplexer) setLastFailure(w *watch, f *failure) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w.last = f
}

func (m *multiplexer) lastFailure(w *watch) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if w.last == nil {
		return "no response"
	}
	return w.last.Message
}

func (m *multiplexer) run(ctx context.Context) {
	defer m.readers.Wait()
	for ctx.Err() == nil {
		m.mu.Lock()
		timer := time.NewTimer(m.schedule(time.Now()))
		recovered := m.recovered
		m.mu.Unlock()
		select {
		case <-timer.C:
		case <-m.wake:
		case <-recovered:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// The remaining methods require m.mu.

func (m *multiplexer) enqueue(w *watch) {
	if now := time.Now(); !w.isDeferred {
		m.deferredUntil = time.Time{}
	} else if m.quietAt = now.Add(startQuietTime); len(m.pending) == 0 {
		m.deferredUntil = now.Add(maxDeferral)
	}
	w.stream, w.isDeferred, m.pending[w] = nil, false, struct{}{}
	m.isAwaited = m.isAwaited || !w.established
}

func (m *multiplexer) changeCount(w *watch, by int) {
	m.count += by
	if !w.wasEnded || m.consolidateAt.IsZero() { // Retries must not postpone the consolidation forever.
		m.consolidateAt = time.Now().Add(time.Second + time.Duration(m.count)*10*time.Millisecond)
	}
	signal(m.wake)
}

// end removes the watch. Its stream ignores the watch's further events.
func (m *multiplexer) end(w *watch, f *failure) {
	if s := w.stream; s != nil {
		delete(s.incomplete, w)
		if delete(s.watches, w.id); len(s.watches) == 0 {
			m.close(s)
		}
	}
	delete(m.pending, w)
	m.changeCount(w, -1)
	if w.stream = nil; f != nil {
		w.fail(f)
	}
	w.ended <- f
}

func (w *watch) fail(f *failure) {
	if f != errWatchStopped {
		w.last = f
	}
	if w.broken != nil {
		w.broken()
	}
}

// schedule opens the streams that are due, and returns the time until the next call.
func (m *multiplexer) schedule(now time.Time) time.Duration {
	if isDone(m.recovered) {
		m.recovered, m.retryAt = nil, now.Add(afterRecovery(m.retryAt.Sub(now)))
	}
	if len(m.pending) > 0 {
		if delay := m.openingDelay(now); delay > 0 {
			return delay
		}
		m.openPending()
	}
	return min(whenDue(now, &m.consolidateAt, m.consolidate), whenDue(now, &m.rebalanceAt, m.rebalance))
}

// whenDue tries an action from the time at, until the action succeeds. It returns the time until the next try.
func whenDue(now time.Time, at *time.Time, try func() bool) time.Duration {
	switch {
	case at.After(now):
		return at.Sub(now)
	case !at.IsZero() && !try():
		return time.Second
	}
	*at = time.Time{}
	return time.Hour
}

func (m *multiplexer) openingDelay(now time.Time) time.Duration {
	delay := m.retryAt.Sub(now)
	if m.isAwaited {
		delay = min(delay, maxCallPause-now.Sub(m.failedAt))
	}
	deferral := m.deferredUntil.Sub(now)
	if m.holds == 0 {
		deferral = min(deferral, m.quietAt.Sub(now))
	}
	delay = max(delay, deferral)
	var opening time.Duration
	for _, s := range m.streams {
		if len(s.incomplete) > 0 {
			opening++
			delay = max(delay, opening*opening*batchDelay-now.Sub(s.opened))
		}
	}
	return delay
}

// openPending first absorbs the newest streams that are no larger than the batch, like the carry of a binary
// counter. Adding n watches one by one therefore needs O(log n) connections, and resumes each watch O(log n)
// times.
func (m *multiplexer) openPending() {
	var batch []*watch
	absorbs := false // A watch that keeps failing must not interrupt the other watches with each retry.
	for w := range m.pending {
		batch, absorbs = append(batch, w), absorbs || !w.wasEnded
	}
	m.pending, m.isAwaited = map[*watch]struct{}{}, false
	for size := len(batch); absorbs && len(m.streams) > 0; {
		s := m.streams[len(m.streams)-1]
		if s.size > size || s.isFull || !m.canReopen(s) || m.isPinned(len(m.streams)-1) {
			break
		}
		size += s.size
		batch = append(m.close(s), batch...) // A member that is short of memory rejects the last watches.
	}
	m.open(batch, nil, m.detour)
}

// consolidate merges the streams that have unused capacity or removed watches.
func (m *multiplexer) consolidate() bool {
	var sparse, pinned []*sharedStream
	for i, s := range m.streams {
		if m.isPinned(i) {
			pinned = append(pinned, s)
		} else if !s.isFull || s.hasRemoved() {
			sparse = append(sparse, s)
		}
	}
	done := len(sparse) == 0 || len(sparse) == 1 && !sparse[0].hasRemoved() || m.reopen(sparse, nil, m.detour)
	for _, s := range pinned {
		// Reopening on the same member frees the capacity of the removed watches.
		if s.hasRemoved() && !m.reopen([]*sharedStream{s}, nil, s.detour) {
			done = false
		}
	}
	return done
}

// rebalance tries a random member, because a failover concentrates the clients on the surviving members.
func (m *multiplexer) rebalance() bool {
	pinned := 0
	for i, s := range m.streams {
		if !m.canReopen(s) {
			return false
		}
		if m.isPinned(i) {
			pinned++
		}
	}
	if pinned > 0 && pinned <= lastingPinnedStreams+m.count/maxStreamWatches {
		return true
	}
	m.detour = 0
	return m.reopen(slices.Clone(m.streams), m.client.members.randomDetour(), 0)
}

func (m *multiplexer) reopen(streams []*sharedStream, trial *route, detour int) bool {
	for _, s := range streams {
		if !m.canReopen(s) {
			return false
		}
	}
	var batch []*watch
	for _, s := range streams {
		batch = append(batch, m.close(s)...)
	}
	m.open(batch, trial, detour)
	return true
}

func (m *multiplexer) canReopen(s *sharedStream) bool {
	return len(s.incomplete) == 0 && !s.lostLeader && !m.client.outages.isFailing()
}

// isPinned reports whether a stream was open during a shortage. Such a stream is not merged, because its
// watches could be rejected.
func (m *multiplexer) isPinned(index int) bool {
	return m.streams[index].detour != m.detour && index < maxPinnedStreams
}

// advanceDetour selects the next endpoint after a rejected watch, and after any failure of a detour.
func (m *multiplexer) advanceDetour(s *sharedStream, f *failure) {
	isFull := f.Code == "overloaded" && f.status == 0
	if s.detour == m.detour && (isFull || s.detour > 0 && f.class != refused) {
		m.detour++
		m.rebalanceLater()
	}
}

func (m *multiplexer) rebalanceLater() {
	m.rebalanceAt = time.Now().Add(time.Minute + upTo(4*time.Minute))
	signal(m.wake)
}

// pauseAfter delays the next opening. Streams that were open together count as one failure.
func (m *multiplexer) pauseAfter(s *sharedStream, f *failure) {
	m.failedOver, m.rebalanceAt = true, time.Time{}
	if s.trial != nil || s.opened.Before(m.failedAt) {
		return
	}
	var pause time.Duration
	if !s.isHealthy && !f.skipsPause {
		pause = max(f.retryAfter, m.pace.nextInBackground())
	}
	m.failedAt, m.recovered = time.Now(), m.client.outages.recovery()
	m.retryAt = m.failedAt.Add(pause)
}

// succeeded records that a stream has lasted for healthyAfter with a leader.
func (m *multiplexer) succeeded(s *sharedStream) {
	s.isHealthy, m.pace = true, backoff{}
	if s.trial != nil {
		m.client.members.adopt(s.trial.endpoint)
		s.trial = nil
	}
	if m.failedOver {
		m.failedOver = false
		m.rebalanceLater()
	}
}
