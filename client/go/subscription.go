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
func (u *subscription) start(ctx context.Context, c *Client, w *watch, run func(context.Context) error) error {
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
		err = reject(ErrUnavailable, "no member opened the watch within %v: %s", c.timeout,
			c.watches.lastFailure(w))
	}
	if ctx.Err() != context.Canceled {
		c.watches.leaveIfOpening(w)
	}
	u.close()
	return err
}

func (u *subscription) setReady() { u.readyOnce.Do(func() { close(u.ready) }) }

func (u *subscription) close() {
	u.cancel()
	<-u.done
}

// maxFeedBytes limits the values that wait for the application. One batch of events can exceed the limit.
const maxFeedBytes = 1 << 20

// A feed is a subscription that queues its values for the application. While the queue is full, the watch is
// removed from its stream, so that a slow application delays no other watch.
type feed[T any] struct {
	subscription
	filled, drained chan struct{}

	mu    sync.Mutex
	queue []queued[T]
	bytes int
}

type queued[T any] struct {
	value T
	bytes int
}

// open runs a watch whose handler returns the result of push.
func (f *feed[T]) open(ctx context.Context, c *Client, w *watch) error {
	f.filled, f.drained = make(chan struct{}, 1), make(chan struct{}, 1)
	return f.start(ctx, c, w, func(ctx context.Context) error {
		for {
			if err := c.runWatch(ctx, w); err != nil {
				return err
			}
			for !f.isEmpty() && ctx.Err() == nil {
				select {
				case <-f.drained:
				case <-ctx.Done():
				}
			}
		}
	})
}

func (f *feed[T]) isEmpty() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.queue) == 0
}

// push always queues the value. It returns errFinished if the queue is now full.
func (f *feed[T]) push(value T, bytes int) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.queue = append(f.queue, queued[T]{value, bytes})
	signal(f.filled)
	if f.bytes += bytes; f.bytes >= maxFeedBytes {
		return errFinished
	}
	return nil
}

func (f *feed[T]) pop() (value T, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.queue) == 0 {
		return value, false
	}
	first := f.queue[0]
	f.queue[0] = queued[T]{}
	if f.queue, f.bytes = f.queue[1:], f.bytes-first.bytes; len(f.queue) == 0 {
		signal(f.drained)
	} else {
		signal(f.filled) // for a concurrent call of next
	}
	return first.value, true
}

// next returns the queued values before the error that ended the watch, unless the watch was closed.
func (f *feed[T]) next(ctx context.Context) (none T, err error) {
	for {
		hasEnded := isDone(f.done)
		if hasEnded && hasCode(f.err, ErrClosed) {
			return none, f.err
		}
		if ctx.Err() != nil {
			return none, waitEnded(ctx, "waiting for an event")
		}
		if value, ok := f.pop(); ok {
			return value, nil
		}
		if hasEnded {
			return none, f.err
		}
		select {
		case <-f.filled:
		case <-f.done:
		case <-ctx.Done():
		}
	}
}

// freshness records when a member with a leader last confirmed a local copy.
type freshness struct {
	now func() instant

	mu        sync.Mutex
	confirmed instant
	failing   bool // a failure has been logged since the last confirmation
	broken    bool // the watch has failed since the last confirmation
}

func (f *freshness) confirm() { f.confirmAt(f.now()) }

func (f *freshness) confirmAt(at instant) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.confirmed, f.failing, f.broken = at, false, false
}

func (f *freshness) confirmedAt() instant {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.confirmed
}

func (f *freshness) markBroken() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.broken = true
}

func (f *freshness) isBroken() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.broken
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
	var pace backoff
	for pause := time.Duration(0); c.outages.pause(ctx, pause); {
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
		if isNew {
			pace = backoff{}
			c.log.Printf("holdfast: %s cannot be updated, and may become stale: %v", name, err)
		}
		pause = pace.next(time.Second, maxBackgroundPause)
	}
	return interrupted(ctx, name)
}
