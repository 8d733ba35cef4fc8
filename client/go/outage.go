package holdfast

import (
	"context"
	"fmt"
	"log"
	"sync"
	"time"
)

// outageThreshold is longer than an ordinary election.
const outageThreshold = 2 * time.Second

// An outageLog logs the start and the end of each period in which all attempts fail. It writes from its own
// goroutine, so that a blocked logger cannot delay a lease renewal.
type outageLog struct {
	log      *log.Logger
	now      func() instant
	messages chan string

	mu              sync.Mutex
	failing, logged bool
	start           instant // of the consecutive failures
}

func (o *outageLog) failed(f *failure) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.failing {
		o.failing, o.start = true, o.now()
	} else if !o.logged && o.now().since(o.start) >= outageThreshold {
		o.logged = true
		o.enqueue("holdfast: the cluster is unavailable: " + f.Message)
	}
}

// end records a response that needed a leader.
func (o *outageLog) end() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.logged {
		duration := o.now().since(o.start).Round(100 * time.Millisecond)
		o.enqueue(fmt.Sprintf("holdfast: the cluster is available again after %v", duration))
	}
	o.failing, o.logged = false, false
}

func (o *outageLog) enqueue(message string) {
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
