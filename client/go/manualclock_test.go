package holdfast

import (
	"context"
	"math"
	"sync"
	"time"
)

// A ManualClock moves only when a test moves it. It serves one client. Like Go's own clock on most systems, its
// monotonic time stops during suspend.
type ManualClock struct {
	// The keeper offers its wake-up time whenever it has nothing to do, and then waits for resume.
	idle   chan time.Duration
	resume chan struct{}

	mu     sync.Mutex
	time   instant
	timers map[*manualTimer]time.Duration // when each pending timer is due
}

type manualTimer struct {
	clock *ManualClock
	run   func()
}

func NewManualClock() *ManualClock {
	return &ManualClock{idle: make(chan time.Duration), resume: make(chan struct{}),
		time: instant{time.Hour, 1000 * time.Hour}, timers: map[*manualTimer]time.Duration{}}
}

// Advance lets d pass, and stops at each timer on the way. When Advance returns, the keeper has finished the
// scans that were due. Advance causes no other scan, so it cannot hide a timer that is set too late.
func (c *ManualClock) Advance(d time.Duration) {
	for end, isLast := c.now().steady+d, false; !isLast; c.resume <- struct{}{} {
		wakeAt := <-c.idle
		isLast = c.now().steady == end
		for _, t := range c.step(min(wakeAt, end)) {
			t.run()
		}
	}
}

// step moves to the limit or to an earlier timer, and returns the timers that are due.
func (c *ManualClock) step(limit time.Duration) (fired []*manualTimer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, due := range c.timers {
		limit = min(limit, due)
	}
	c.time = c.time.plus(limit - c.time.steady)
	for t, due := range c.timers {
		if due <= limit {
			delete(c.timers, t)
			fired = append(fired, t)
		}
	}
	return fired
}

// Jump moves only the wall clock, like a suspend or an operator. No timer fires.
func (c *ManualClock) Jump(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.time.wall += d
}

// Suspend jumps forward, and then lets the time pass in which the keeper must notice the jump.
func (c *ManualClock) Suspend(d time.Duration) {
	c.Advance(0)
	c.Jump(d)
	c.Advance(250 * time.Millisecond)
}

// FireNextTimer advances to the earliest timer, which must exist.
func (c *ManualClock) FireNextTimer() {
	c.mu.Lock()
	d := time.Duration(math.MaxInt64)
	for _, due := range c.timers {
		d = min(d, due-c.time.steady)
	}
	c.mu.Unlock()
	c.Advance(d)
}

// HasTimer reports whether a timer is due in exactly d.
func (c *ManualClock) HasTimer(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, due := range c.timers {
		if due == c.time.steady+d {
			return true
		}
	}
	return false
}

func (c *ManualClock) now() instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.time
}

func (c *ManualClock) monotonic() time.Time { return processStart.Add(c.now().steady) }

func (c *ManualClock) wait(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	for wakeAt := c.now().steady + d; c.now().steady < wakeAt; {
		idle := c.idle
		if len(wake) > 0 {
			idle = nil
		}
		select {
		case idle <- wakeAt:
			<-c.resume
		case <-wake:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (c *ManualClock) afterFunc(d time.Duration, f func()) timer {
	t := &manualTimer{c, f}
	t.Reset(d)
	return t
}

func (t *manualTimer) Reset(d time.Duration) bool {
	t.clock.mu.Lock()
	defer t.clock.mu.Unlock()
	_, wasPending := t.clock.timers[t]
	t.clock.timers[t] = t.clock.time.steady + d
	return wasPending
}

func (t *manualTimer) Stop() bool {
	t.clock.mu.Lock()
	defer t.clock.mu.Unlock()
	_, wasPending := t.clock.timers[t]
	delete(t.clock.timers, t)
	return wasPending
}
