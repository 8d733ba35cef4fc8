package holdfast

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// RegisterOptions configures a registration.
type RegisterOptions struct {
	// TTL is how long the instance stays registered after its process dies. The default is 10 s.
	TTL time.Duration
	// CheckInterval adds a health check of the kind ttl. The instance becomes critical unless the application
	// calls SetHealth at least this often, so call it about three times per interval.
	CheckInterval time.Duration
	// Shared lets several processes behind one port register the same instance. The instance stays listed
	// until the last process leaves. See docs/guides/services.md#shared-registrations.
	Shared bool
	// OutlastOutages makes Register succeed while the cluster is unavailable. The client then registers the
	// instance in the background, and Err reports the current problem.
	OutlastOutages bool
}

// A healthReport is the initial health or one call of SetHealth. It is immutable.
type healthReport struct {
	health     Health
	note       string
	order      uint64
	superseded chan struct{} // closed when a newer report replaces this report
}

// A Registration keeps an instance registered. If the lease expires, the client registers the instance again.
// If an operator deregisters the instance, the registration ends.
type Registration struct {
	// Constant after Register.
	client      *Client
	service, id string
	ttl         time.Duration
	shared      bool
	stop        context.CancelFunc
	done        chan struct{}
	wake        chan struct{}

	// The gate sends requests one at a time, so that an older health cannot overwrite a newer one.
	gate         gate
	instance     object
	lease        *lease        // nil until the first grant
	revision     uint64        // of the last registration
	registeredAt time.Time     // zero while the instance must be registered
	accepted     *healthReport // nil if the health in the cluster is unknown
	sequence     uint64        // of the last successful request, or 0 if that request had no number
	succeededAt  time.Time     // of that request
	repairing    bool          // the background task holds the gate
	logged       Code          // of the last problem in the log, until the problem is fixed

	reports atomic.Uint64             // counts the calls of SetHealth
	reason  atomic.Pointer[endReason] // of the deregistration

	mu      sync.Mutex
	err     error
	latest  *healthReport // the health that the cluster must have
	pending object        // the changes of Update that an outage has delayed

	closeErr error // constant once done is closed
}

// Register registers an instance of a service until Close is called, and replaces any instance with the same
// ID unless both are shared. The context limits only the first registration.
func (c *Client) Register(ctx context.Context, service string, instance Instance,
	options RegisterOptions) (*Registration, error) {
	r := &Registration{client: c, service: service, id: instance.ID, ttl: options.TTL,
		done: make(chan struct{}), wake: make(chan struct{}, 1), gate: make(gate, 1),
		instance: instance.wire(), shared: options.Shared}
	if r.ttl == 0 {
		r.ttl = defaultTTL
	}
	if instance.Health == "" {
		instance.Health = Passing
	}
	r.latest = &healthReport{instance.Health, instance.Note, 0, make(chan struct{})}
	if net.ParseIP(strings.Trim(instance.Address, "[]")).IsUnspecified() {
		return nil, reject(ErrInvalidArgument,
			"%s is a wildcard address; use the address that other machines connect to", instance.Address)
	}
	if err := checkTTL(r.ttl); err != nil {
		return nil, err
	}
	if err := checkDuration("CheckInterval", options.CheckInterval); err != nil {
		return nil, err
	}
	r.instance.setIf(options.CheckInterval > 0, "check",
		object{"kind": "ttl", "intervalMs": milliseconds(options.CheckInterval)})
	ctx, leave, err := c.enter(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	if err := r.start(ctx, options.OutlastOutages); err != nil {
		if r.lease != nil {
			c.cleanUp(c.deadline(), func(ctx context.Context) { _ = r.deregister(ctx) })
		}
		return nil, c.explain(err)
	}
	ctx, r.stop = c.untilClose(context.Background())
	c.tasks.Go(func() { r.run(ctx) })
	return r, nil
}

// start makes the first registration, or leaves it to the background task.
func (r *Registration) start(ctx context.Context, outlastsOutages bool) error {
	if outlastsOutages && ctx.Err() == nil && r.client.outages.hasFallenBack() {
		r.err = reject(ErrUnavailable, "the instance will be registered when the cluster is available")
		return nil
	}
	defer r.client.watches.holdDeferred()()
	err := r.register(ctx, r.latest)
	if outlastsOutages && isOutage(err) && ctx.Err() != context.Canceled {
		r.client.outages.fallBack()
		r.err = err
		return nil
	}
	return err
}

func isOutage(err error) bool { return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknown) }

// send gives the request the next sequence number, so that a late copy cannot undo a newer request.
func (r *Registration) send(ctx context.Context, q *request) error {
	sequence := r.lease.nextSequence()
	q.body["sequence"] = sequence
	err := r.client.retry(ctx, q)
	if err == nil {
		r.sequence = sequence
		r.succeededAt = r.client.keeper.monotonic()
	}
	return err
}

func (r *Registration) register(ctx context.Context, h *healthReport) error {
	return r.registerWith(ctx, h, nil)
}

// sendRegistration grants a lease if necessary.
func (r *Registration) sendRegistration(ctx context.Context, h *healthReport, instance object) error {
	deadline := r.client.deadline()
	r.registeredAt = time.Time{}
	if r.lease == nil || isDone(r.lease.ended) {
		lease, err := r.client.sendGrant(ctx, r.ttl, &request{background: r.repairing})
		if err != nil {
			return err
		}
		r.lease = lease
	}
	instance["lease"], instance["health"], instance["note"] = r.lease.id, h.health, h.note
	body := object{"service": r.service, "instance": instance}
	body.setIf(r.revision != 0, "registeredAt", r.revision)
	body.setIf(r.shared, "shared", true)
	var result struct{ Revision number }
	err := r.send(ctx, &request{method: "registry/register", body: body, result: &result,
		effect: idempotent, deadline: deadline, abandoned: h.superseded, background: r.repairing})
	switch {
	case err == nil:
		r.revision, r.registeredAt, r.accepted = uint64(result.Revision), r.client.keeper.monotonic(), h
	case hasCode(err, ErrLeaseNotFound):
		r.lease.end("the lease has expired")
	}
	return err
}

// restore registers an absent instance again, and logs the loss in the first attempt.
func (r *Registration) restore(ctx context.Context, h *healthReport) error {
	if r.registeredAt.IsZero() {
		return r.register(ctx, h)
	}
	if cause := r.lease.check(); cause != "" {
		r.logLoss(cause)
		return r.register(ctx, h)
	}
	err := r.register(ctx, h) // The result shows why the instance is absent.
	if isAbsent(err) {
		f := failureOf(err)
		r.logged = f.Code
		r.logLoss(f.Message)
	} else {
		r.logLoss("the instance was removed from the registry")
	}
	return err
}

func (r *Registration) logLoss(cause string) {
	r.client.log.Printf("holdfast: lost the registration of instance %q of service %q: %s",
		r.id, r.service, cause)
}

func (r *Registration) run(ctx context.Context) {
	defer close(r.done)
	defer r.stop()
	for pace := (backoff{}); r.gate.enter(ctx); {
		err := r.repair(ctx)
		lease := r.lease
		if ctx.Err() != nil {
			r.gate.leave()
			break
		}
		r.report(err)
		if r.gate.leave(); hasCode(err, ErrInstanceNotFound) {
			r.client.revoke(r.client.lingering, lease)
			return
		}
		if err != nil && !hasCode(err, ErrNotHolder) {
			r.client.outages.pause(ctx, pace.nextInBackground())
			continue
		}
		pace = backoff{}
		select {
		case <-lease.renewed:
		case <-lease.ended:
		case <-r.wake:
		case <-ctx.Done():
		}
	}
	closing, cancel := context.WithTimeout(r.client.lingering, r.client.timeout)
	defer cancel()
	r.gate.enter(context.Background()) // A SetHealth in progress has an earlier deadline.
	defer r.gate.leave()
	closeErr := r.deregister(closing)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err, r.closeErr = reject(ErrClosed, "the registration is closed"), closeErr
}

// repair makes the registry match the registration.
func (r *Registration) repair(ctx context.Context) (err error) {
	r.repairing = true
	defer func() { r.repairing = false }()
	r.mu.Lock()
	h, hasChanges := r.latest, len(r.pending) > 0
	r.mu.Unlock()
	var status leaseStatus
	if r.lease != nil {
		status = r.lease.lastStatus()
	}
	switch {
	case r.registeredAt.IsZero(), isDone(r.lease.ended), status.isEmpty && status.sent.After(r.registeredAt):
		err = r.restore(ctx, h)
	case hasChanges, status.sequence < r.sequence && status.sent.After(r.succeededAt): // A restore lowers the number.
		err = r.register(ctx, h)
	case r.accepted != h:
		err = r.mark(ctx, h)
	}
	// No member validated the note during the outage. An invalid note must not block the health.
	if r.accepted != h && h.note != "" && hasCode(err, ErrInvalidArgument, ErrLimitExceeded) {
		r.keep(&healthReport{h.health, "", h.order, make(chan struct{})})
	}
	return err
}

// keep makes the background task deliver a report, unless a newer report exists.
func (r *Registration) keep(h *healthReport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if h.order >= r.latest.order {
		close(r.latest.superseded)
		r.latest = h
	}
}

// report sets Err, and logs a rejection when it first appears. Outages have their own log messages.
func (r *Registration) report(err error) {
	r.mu.Lock()
	r.err = err
	r.mu.Unlock()
	if err == nil {
		r.logged = ""
	} else if f := failureOf(err); f.class == refused && f.Code != r.logged {
		if r.logged = f.Code; r.revision == 0 { // Register has returned without the cluster's response.
			r.logLoss(err.Error())
		} else {
			r.client.log.Printf("holdfast: instance %q of service %q may not be registered: %v", r.id, r.service, err)
		}
	}
}

// deregister precedes the revocation, because clients may keep using an instance that only lost its lease.
func (r *Registration) deregister(ctx context.Context) error {
	if r.lease == nil {
		return nil
	}
	body := object{"service": r.service, "id": r.id, "lease": r.lease.id}
	reason := r.reason.Load()
	body.setIf(reason != nil, "reason", reason)
	err := r.send(ctx, &request{method: "registry/deregister", body: body, effect: idempotent})
	if isOutage(err) {
		r.lease.end("the registration was closed")
		return err
	}
	if r.client.revoke(ctx, r.lease); isAbsent(err) {
		return nil
	}
	return err
}

func isAbsent(err error) bool {
	return hasCode(err, ErrServiceNotFound, ErrInstanceNotFound, ErrNotHolder, ErrLeaseNotFound)
}

// mark registers the instance again if it is absent.
func (r *Registration) mark(ctx context.Context, h *healthReport) error {
	if r.lease == nil {
		return r.register(ctx, h)
	}
	body := object{"service": r.service, "id": r.id, "health": h.health, "note": h.note, "lease": r.lease.id}
	err := r.send(ctx, &request{method: "registry/mark", body: body, effect: idempotent,
		abandoned: h.superseded, background: r.repairing})
	if r.accepted = nil; err == nil {
		r.accepted = h
	} else if isAbsent(err) {
		return r.restore(ctx, h)
	}
	return err
}

// SetHealth reports the health of the instance, with a note for people. The client restores this health when
// it registers the instance again. After ErrUnavailable or ErrUnknown, the client keeps sending the latest
// health in the background.
func (r *Registration) SetHealth(ctx context.Context, health Health, note string) error {
	if health != Passing && health != Warning && health != Critical {
		return reject(ErrInvalidArgument, "the health %q is not passing, warning or critical", health)
	}
	h := &healthReport{health, note, r.reports.Add(1), make(chan struct{})}
	return r.change(ctx, "registry/mark", func(ctx context.Context) error { return r.mark(ctx, h) },
		func(error) { r.keep(h) })
}

// change calls send inside the gate. Unless the change is rejected, keep then stores it for the background task.
func (r *Registration) change(ctx context.Context, method string, send func(context.Context) error,
	keep func(error)) error {
	ctx, leave, err := r.client.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	ctx, cancel := context.WithTimeout(ctx, r.client.timeout)
	defer cancel()
	if r.gate.enter(ctx) {
		defer r.gate.leave()
		if err := r.Err(); hasCode(err, ErrClosed, ErrInstanceNotFound) {
			return err
		}
		err = send(ctx)
	} else {
		err = interrupted(ctx, method)
	}
	if !errors.Is(err, ErrRejected) || hasCode(err, ErrUnavailable) || isAbsent(err) {
		keep(err)
	}
	signal(r.wake)
	return r.client.explain(err)
}

// Done returns a channel that is closed when the registration has ended for good.
func (r *Registration) Done() <-chan struct{} { return r.done }

// Err returns the current problem, or nil. ErrInstanceNotFound means that an operator has deregistered the
// instance, which is final. ErrNotHolder means that another process has registered the same ID, and the
// client registers again when that instance is gone.
func (r *Registration) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// Close deregisters the instance. Like Lock.Release, it ignores the cancellation of ctx.
func (r *Registration) Close(ctx context.Context) error {
	r.stop()
	<-r.done
	return r.closeErr
}

// Drain deregisters the instance, and then waits so that callers can notice. Keep serving requests until Drain
// returns. If the deregistration fails, Drain waits too, and returns the error afterward.
//
// The end of ctx ends the wait, so do not pass the context whose cancellation started the shutdown.
func (r *Registration) Drain(ctx context.Context, wait time.Duration) error {
	if err := checkDuration("the wait of Drain", wait); err != nil {
		return err
	}
	err := r.Close(ctx)
	if !sleep(ctx, wait) && err == nil {
		return waitEnded(ctx, "waiting after the deregistration")
	}
	return err
}
