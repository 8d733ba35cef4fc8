package holdfast

import (
	"context"
	"math"
	"sync"
	"time"
)

// A subscription is a goroutine that runs until it fails, is closed, or the client is closed.
type subscription struct {
	cancel    context.CancelFunc
	ready     chan struct{}
	readyOnce sync.Once
	done      chan struct{}
	err       error // constant once done is closed
}

// start launches run, and waits until run calls setReady. The context limits only this wait.
func (u *subscription) start(ctx context.Context, c *Client, s *stream,
	run func(context.Context) error) error {
	running, leave, err := c.enter(context.Background())
	if err != nil {
		return err
	}
	running, u.cancel = context.WithCancel(running)
	u.ready, u.done = make(chan struct{}), make(chan struct{})
	go func() {
		defer leave()
		defer close(u.done)
		if u.err = run(running); running.Err() != nil {
			u.err = reject(ErrClosed, "the watch or its client is closed")
		}
	}()
	timeout := time.NewTimer(c.timeout)
	defer timeout.Stop()
	select {
	case <-u.ready:
		return nil
	case <-u.done:
		if isDone(u.ready) {
			return nil
		}
		return u.err
	case <-ctx.Done():
		err = interrupted(ctx, "opening a watch")
	case <-timeout.C:
		err = reject(ErrUnavailable, "no member opened the watch within %v: %s", c.timeout, s.lastFailure())
	}
	if ctx.Err() != context.Canceled { // The deadline can be too short for the stream to detect a hung member.
		c.members.leave(s.opening.Load())
	}
	u.close()
	return err
}

func (u *subscription) setReady() { u.readyOnce.Do(func() { close(u.ready) }) }

func (u *subscription) close() {
	u.cancel()
	<-u.done
}

// A feed is a subscription that hands its values to the application one at a time. The feed has no queue, so
// a slow application slows the stream down.
type feed[T any] struct {
	subscription
	values chan T
}

func (f *feed[T]) send(ctx context.Context, value T) error {
	select {
	case f.values <- value:
		return nil
	case <-ctx.Done():
		return interrupted(ctx, "delivering an event")
	}
}

func (f *feed[T]) next(ctx context.Context) (value T, err error) {
	select {
	case value = <-f.values:
		return value, nil
	case <-f.done:
		return value, f.err
	case <-ctx.Done():
		return value, waitEnded(ctx, "waiting for an event")
	}
}

// freshness records when a member with a leader last confirmed a local copy.
type freshness struct {
	now func() instant

	mu        sync.Mutex
	confirmed instant
	failing   bool // a failure has been logged since the last confirmation
}

func (f *freshness) confirm() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.confirmed, f.failing = f.now(), false
}

func (f *freshness) age() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.confirmed == (instant{}) {
		return math.MaxInt64
	}
	return f.now().since(f.confirmed)
}

// keepCurrent repeats update for as long as ctx lasts, so that a copy recovers when a permission is restored.
// Only a failure before the first complete copy is returned. Later failures are logged once.
func (c *Client) keepCurrent(ctx context.Context, u *subscription, f *freshness, name string,
	update func() error) error {
	for pause := time.Duration(0); sleep(ctx, pause); {
		err := update()
		if pause = jitter(100 * time.Millisecond); hasCode(err, ErrCompacted, ErrHistoryChanged) {
			continue
		}
		if !isDone(u.ready) || ctx.Err() != nil {
			return err
		}
		f.mu.Lock()
		isNew := !f.failing
		f.failing = true
		f.mu.Unlock()
		if pause = jitter(time.Second); isNew {
			c.log.Printf("holdfast: %s cannot be updated, and may become stale: %v", name, err)
		}
	}
	return interrupted(ctx, name)
}
