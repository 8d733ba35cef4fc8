package holdfast

import (
	"context"
	"fmt"
	"log"
	"sync"
	"sync/atomic"
	"time"
)

// outageThreshold is longer than an ordinary election.
const outageThreshold = 2 * time.Second

// An outageLog logs the start and the end of each period in which all attempts fail, and streams that
// a proxy holds back. It writes from its own goroutine, so that a blocked logger cannot delay a lease renewal.
type outageLog struct {
	log      *log.Logger
	now      func() instant
	messages chan string

	transitions atomic.Uint64 // counts the starts and ends of logged outages
	changed     broadcast

	mu              sync.Mutex
	failing, logged bool
	fellBack        bool          // a start has stopped waiting for this outage
	wasCutOff       bool          // a start has found no member that responds during this outage
	start           instant       // of the consecutive failures
	succeeded       time.Time     // the last call of end
	recovered       chan struct{} // closed and replaced when the failures end
	buffered        int           // counts the silent streams since a stream has delivered an event
}

func (o *outageLog) failed(f *failure) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.failing {
		o.failing, o.start = true, o.now()
	} else if !o.logged && o.now().since(o.start) >= outageThreshold {
		o.logged = true
		o.announce("holdfast: the cluster is unavailable: " + f.Message)
	}
}

// end records a response that needed a leader.
func (o *outageLog) end() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.logged {
		duration := o.now().since(o.start).Round(100 * time.Millisecond)
		o.announce(fmt.Sprintf("holdfast: the cluster is available again after %v", duration))
	}
	if o.failing {
		close(o.recovered)
		o.recovered = make(chan struct{})
	}
	o.failing, o.logged, o.fellBack, o.wasCutOff, o.succeeded = false, false, false, false, time.Now()
}

// fallBack records that a start has used its cache file, or continues in the background. Later starts do not
// wait for the same outage.
func (o *outageLog) fallBack() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.fellBack = true
}

func (o *outageLog) hasFallenBack() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.fellBack
}

// cutOff records that no member has sent a stale list. Later resolvers use their cached instances immediately.
func (o *outageLog) cutOff() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.wasCutOff = true
}

func (o *outageLog) isCutOff() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.wasCutOff
}

// streamBuffered logs only the fourth stream in a row, because a load balancer can send several streams to a hung
// member before it notices.
func (o *outageLog) streamBuffered(used *route) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.buffered++; o.buffered == 4 {
		o.print(fmt.Sprintf("holdfast: streams from %s are silent while other requests work, so a proxy "+
			"probably buffers responses; disable response buffering for /v1/streams/ in the proxy", used))
	}
}

func (o *outageLog) streamDelivered() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.buffered = 0
}

func (o *outageLog) isFailing() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.failing
}

func (o *outageLog) sinceSuccess() time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	return time.Since(o.succeeded)
}

// recovery returns a channel that is closed by the next success that follows a failure.
func (o *outageLog) recovery() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.recovered
}

// afterRecovery shortens the rest of a pause. The random time keeps a fleet from returning all at once.
func afterRecovery(rest time.Duration) time.Duration { return min(rest, upTo(time.Second)) }

// pause is like sleep, but ends early when the cluster recovers.
func (o *outageLog) pause(ctx context.Context, d time.Duration) bool {
	pausing, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	select {
	case <-pausing.Done():
	case <-o.recovery():
		sleep(pausing, afterRecovery(d))
	}
	return ctx.Err() == nil
}

// listen reports every transition to the application. Transitions alternate, so a count replaces a queue.
func (o *outageLog) listen(ctx context.Context, listener func(available bool)) {
	var reported uint64
	o.changed.listen(ctx.Done(), func() {
		for reported < o.transitions.Load() && ctx.Err() == nil {
			reported++
			callListener(o.log, listener, reported%2 == 0)
		}
	})
}

// announce passes the start or the end of an outage to the logger and the listener.
func (o *outageLog) announce(message string) {
	o.transitions.Add(1)
	o.changed.notify()
	o.print(message)
}

func (o *outageLog) print(message string) {
	select {
	case o.messages <- message:
	default: // The logger has been blocked for several outages.
	}
}

func (o *outageLog) run(ctx context.Context) {
	for ctx.Err() == nil || len(o.messages) > 0 {
		select {
		case message := <-o.messages:
			o.log.Print(message)
		case <-ctx.Done():
		}
	}
}
