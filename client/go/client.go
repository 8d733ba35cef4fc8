// Package holdfast is the Go client of Holdfast. It provides keys, watches, live settings, distributed locks,
// leader election and service discovery.
//
// Every call succeeds, is rejected without any effect (ErrRejected), or has an unknown outcome (ErrUnknown).
// The client retries on other members until the call times out, and a retried write takes effect only once.
//
// All types are safe for concurrent use.
package holdfast

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// A Client is a connection to a cluster. Create one client and share it.
type Client struct {
	// Constant after New.
	timeout   time.Duration
	log       *log.Logger
	owner     string
	inherited []uint64 // the leases of enclosing processes
	outerLock string   // the lock of the innermost such process
	members   *members
	search    *search
	auth      *authenticator
	sessions  *sessions
	keeper    *keeper
	idle      *idleLeases
	outages   *outageLog
	watches   *multiplexer
	claims    *claimTable
	slots     *slots

	roundTrip atomicDuration // of the last acknowledged renewal, or 0 without a lease; extends all attempts
	heldLocks atomic.Int32   // counts the holds whose release has not started

	// A client shuts down in three steps. Close first cancels the operations of the application. The tasks
	// then have one timeout to clean up, until lingering ends. Finally connected ends, but only when the last
	// lock has been released.
	lingering, connected      context.Context
	stopLingering, disconnect context.CancelFunc
	tasks                     sync.WaitGroup // operations and their cleanups
	daemons                   sync.WaitGroup // run until connected ends
	closeOnce                 sync.Once

	mu         sync.Mutex
	closed     bool
	operations map[*func(cause error)]struct{}
	users      int // the held locks, plus one until Close has finished
}

// New validates the options and returns a client. New does not wait for a connection.
func New(options Options) (*Client, error) {
	return newClient(options, systemClock(), net.DefaultResolver.LookupHost)
}

func newClient(o Options, clock clock, lookup lookupFunc) (*Client, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	secure, err := newTLSDialer(o.TLS)
	if err != nil {
		return nil, err
	}
	host, _ := os.Hostname()
	c := &Client{
		timeout:    o.Timeout,
		log:        o.ErrorLog,
		owner:      fmt.Sprintf("%s:%d", host, os.Getpid()),
		slots:      &slots{},
		operations: map[*func(error)]struct{}{},
		users:      1,
	}
	if c.auth, err = newAuthenticator(c, o); err != nil {
		return nil, err
	}
	c.sessions = &sessions{client: c, gate: make(gate, 1)}
	if !o.IgnoreEnvironment {
		c.inherited, c.outerLock = inheritedLeases(), variable("LOCK")
	}
	c.outages = &outageLog{log: c.log, now: clock.now, messages: make(chan string, 16),
		recovered: make(chan struct{})}
	c.watches = &multiplexer{client: c, wake: make(chan struct{}, 1), pending: map[*watch]struct{}{}}
	c.claims = newClaimTable(c)
	c.keeper = &keeper{client: c, clock: clock, wake: make(chan struct{}, 1), leases: map[uint64]*lease{}}
	c.connected, c.disconnect = context.WithCancel(context.Background())
	c.lingering, c.stopLingering = context.WithCancel(c.connected)
	c.idle = newIdleLeases(c)
	if o.ClientName == "" && len(os.Args) > 0 {
		o.ClientName = filepath.Base(os.Args[0]) + "@" + c.owner
	}
	d := &dialer{secure: secure, proxy: o.Proxy, roundTrip: &c.roundTrip, heldLocks: &c.heldLocks,
		clientName: url.PathEscape(fmt.Sprintf("%.256s", o.ClientName)), conns: map[*trackedConn]struct{}{}}
	c.members = newMembers(c.connected, o.Endpoints, d, lookup)
	c.search = &search{client: c, clock: clock, streams: map[*openStream]struct{}{}, changed: make(chan struct{})}
	discovers := !o.DisableDiscovery && o.Proxy == nil
	c.members.needsList = discovers
	c.startDaemon(c.keeper.run)
	c.startDaemon(c.search.run)
	c.startDaemon(c.outages.run)
	c.startDaemon(c.watches.run)
	if o.OnAvailability != nil {
		c.outages.listen(c.connected, o.OnAvailability)
	}
	if discovers {
		c.startDaemon(c.discover)
	}
	return c, nil
}

// Close interrupts all calls and watches, deregisters the client's instances, revokes its leases and closes
// its connections. If the cluster is unavailable, Close gives up after Options.Timeout, and the leases
// expire. Close always returns nil.
//
// Close does not release locks, because their work may still be running. It cancels the context of each held
// lock, and the client keeps renewing that lock until Release is called. The methods of the lock keep
// working with any other context.
func (c *Client) Close() error {
	c.closeOnce.Do(func() {
		c.idle.close()
		c.mu.Lock()
		c.closed = true
		for cancel := range c.operations {
			(*cancel)(errClientClosed)
		}
		c.mu.Unlock()
		deadline := time.AfterFunc(c.timeout, c.stopLingering)
		defer deadline.Stop()
		c.tasks.Wait()
		c.sessions.close(c.lingering)
		c.addUsers(-1)
	})
	return nil
}

// Format implements fmt.Formatter, so that printing a client cannot reveal its credentials.
func (c *Client) Format(f fmt.State, _ rune) {
	fmt.Fprintf(f, "holdfast.Client(%s)", c.members)
}

func (c *Client) startDaemon(run func(context.Context)) {
	c.daemons.Go(func() { run(c.connected) })
}

// addUsers disconnects the client when its last user is gone.
func (c *Client) addUsers(n int) {
	c.mu.Lock()
	c.users += n
	unused := c.users == 0
	c.mu.Unlock()
	if unused {
		c.disconnect()
		c.daemons.Wait()
		c.members.dialer.close()
	}
}

// untilClose returns a child of parent that Close cancels.
func (c *Client) untilClose(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := c.untilCloseWithCause(parent)
	return ctx, func() { cancel(nil) }
}

// errClientClosed is not a rejection, because a request of the application that it interrupts may take effect.
var errClientClosed = fmt.Errorf("holdfast: the client is %w", ErrClosed)

// untilCloseWithCause is like untilClose. The returned function accepts the result of context.Cause, or nil.
func (c *Client) untilCloseWithCause(parent context.Context) (context.Context, func(cause error)) {
	ctx, cancel := withCancelCause(parent)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		cancel(errClientClosed)
	}
	c.operations[&cancel] = struct{}{}
	return ctx, func(cause error) {
		cancel(cause)
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.operations, &cancel)
	}
}

// addTask makes Close wait for a call of tasks.Done. It returns false if the client is closed.
func (c *Client) addTask() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.tasks.Add(1)
	}
	return !c.closed
}

// enter starts an operation. Close cancels the returned context, and waits until leave has been called.
func (c *Client) enter(parent context.Context) (ctx context.Context, leave func(), err error) {
	if !c.addTask() {
		return nil, nil, reject(ErrClosed, "the client is closed")
	}
	ctx, cancel := c.untilClose(parent)
	return ctx, func() {
		cancel()
		c.tasks.Done()
	}, nil
}

// explain reports a cancellation by Close as ErrClosed.
func (c *Client) explain(err error) error {
	if !hasCode(err, ErrCancelled) {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return reject(ErrClosed, "the client is closed")
	}
	return err
}

// deadline returns the deadline of a call that starts now.
func (c *Client) deadline() time.Time { return time.Now().Add(c.timeout) }

// cleanUp runs the cleanup of a lease in the background. Cleanups cannot pile up, because they go
// before the grants of new leases. If the client is closed, the caller runs the cleanup instead, until
// the deadline.
func (c *Client) cleanUp(deadline time.Time, run func(context.Context)) {
	if c.addTask() {
		go func() {
			defer c.tasks.Done()
			run(c.lingering)
		}()
		return
	}
	ctx, cancel := context.WithDeadline(c.connected, deadline)
	defer cancel()
	run(ctx)
}
