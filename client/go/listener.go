package holdfast

import (
	"log"
	"runtime/debug"
	"sync"
)

// A broadcast wakes any number of listeners without waiting for them. The zero value is ready for use.
type broadcast struct {
	mu      sync.Mutex
	waiting chan struct{}
}

// next returns a channel that the next call of notify closes.
func (b *broadcast) next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting == nil {
		b.waiting = make(chan struct{})
	}
	return b.waiting
}

func (b *broadcast) notify() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting != nil {
		close(b.waiting)
		b.waiting = nil
	}
}

// listen starts a goroutine that calls check immediately and after each notification, until done is closed.
// Notifications during a call are combined. Nothing waits for the goroutine, so check may block, and may close
// the client.
func (b *broadcast) listen(done <-chan struct{}, check func()) {
	go func() {
		for !isDone(done) {
			notified := b.next()
			check()
			select {
			case <-notified:
			case <-done:
			}
		}
	}()
}

// callListener logs a panic of the application's listener.
func callListener[T any](log *log.Logger, listener func(T), value T) {
	defer func() {
		if cause := recover(); cause != nil {
			log.Printf("holdfast: a listener panicked: %v\n%s", cause, debug.Stack())
		}
	}()
	listener(value)
}
