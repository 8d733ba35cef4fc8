package holdfast

import (
	"context"
	"math/rand/v2"
	"time"
)

// An instant is a reading of the clocks that measure leases. Go's monotonic clock is not sufficient, because
// it can stop while the machine is suspended.
type instant struct{ steady, wall time.Duration }

// since returns the larger of the two elapsed times. A wall clock that is set forward can therefore end a
// lock early, but no change of the wall clock can extend a lock.
func (now instant) since(earlier instant) time.Duration {
	return max(now.steady-earlier.steady, now.wall-earlier.wall)
}

func (now instant) plus(d time.Duration) instant  { return now.minus(-d) }
func (now instant) minus(d time.Duration) instant { return instant{now.steady - d, now.wall - d} }

// A clock supplies the time and the timers of leases. Tests replace it with a clock that they advance.
type clock interface {
	now() instant
	// monotonic reads the clock of the timers, which can stop during suspend.
	monotonic() time.Time
	afterFunc(d time.Duration, f func()) timer
	// wait returns after d, after a signal on wake, or when ctx ends.
	wait(ctx context.Context, d time.Duration, wake <-chan struct{})
}

type timer interface {
	Reset(time.Duration) bool
	Stop() bool
}

// A realClock reads instants from its function, and uses Go's timers.
type realClock func() instant

func (c realClock) now() instant                            { return c() }
func (realClock) monotonic() time.Time                      { return time.Now() }
func (realClock) afterFunc(d time.Duration, f func()) timer { return time.AfterFunc(d, f) }

func (realClock) wait(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	case <-ctx.Done():
	}
}

var processStart = time.Now()

// portableNow reads the monotonic clock and the wall clock.
func portableNow() instant {
	now := time.Now()
	return instant{steady: now.Sub(processStart), wall: time.Duration(now.UnixNano())}
}

const (
	maxCallPause       = 500 * time.Millisecond
	maxBackgroundPause = 5 * time.Second
)

// A backoff paces attempts. The zero value starts with the shortest pause.
type backoff struct{ pause time.Duration }

// wait pauses between the attempts of a call. It returns false if ctx ends first.
func (b *backoff) wait(ctx context.Context) bool { return sleep(ctx, b.nextInCall()) }

func (b *backoff) nextInCall() time.Duration { return b.next(20*time.Millisecond, maxCallPause) }

// nextInBackground returns the pause for work that every client of a fleet repeats throughout an outage.
func (b *backoff) nextInBackground() time.Duration {
	return b.next(100*time.Millisecond, maxBackgroundPause)
}

func (b *backoff) next(least, most time.Duration) time.Duration {
	b.pause = min(max(2*b.pause, least), most)
	return jitter(b.pause)
}

// jitter multiplies d by a random factor from 0.5 to 1.
func jitter(d time.Duration) time.Duration { return d/2 + upTo(d/2) }

// upTo returns a random duration below d.
func upTo(d time.Duration) time.Duration { return time.Duration(rand.Float64() * float64(d)) }

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// checkDuration accepts 0. A duration below 1 ms is almost certainly a number without a unit.
func checkDuration(name string, d time.Duration) error {
	if d != 0 && d < time.Millisecond {
		return reject(ErrInvalidArgument,
			"%s is %v; use a positive duration of at least 1ms, with a unit, such as 30*time.Second", name, d)
	}
	return nil
}

// milliseconds rounds up and returns at least 1. The API rejects the negative time that remains after a late
// timer, and 0 has a special meaning in most fields.
func milliseconds(d time.Duration) int64 {
	d = max(d, time.Millisecond)
	if d%time.Millisecond > 0 {
		return d.Milliseconds() + 1
	}
	return d.Milliseconds()
}
