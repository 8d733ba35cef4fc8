package holdfast

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// A Lock is a granted lock. The client renews the lock's lease until Release is called or the lock is lost.
type Lock struct {
	// Constant after the grant.
	*hold
	requested string  // one of the hold's names
	holds     []*hold // the enclosing holds, and then the lock's own hold
	work      context.Context
	stopWork  func(cause error)
	lost      chan struct{}

	releasing   atomic.Bool
	releaseOnce sync.Once
	outcome     error // of Release
}

// Name returns the name of the lock.
func (l *Lock) Name() string { return l.requested }

// Token returns the fencing token, which is higher than the token of every earlier grant. A process can pause
// at any time, so pass the token to the protected resource, and let the resource reject lower tokens.
func (l *Lock) Token() uint64 {
	if l.hold == nil { // The tests of an application can pass a zero Lock to its work.
		return 0
	}
	return l.token.Load()
}

// IsSafe reports whether the lock's lease is certain not to have expired. IsSafe reads a clock that runs
// during suspend, and depends on no timer. Once IsSafe has returned false, it never returns true again.
func (l *Lock) IsSafe() bool { return l.lease.check() == "" && !l.releasing.Load() }

// Context returns the context for the protected work. The context is cancelled when the lock is lost or
// released, when the client is closed, and when the context of the acquiring call ends. A lock request with
// this context is nested in the lock, as with Inside.
//
// context.Cause matches ErrLockLost after a loss, and ErrClosed after Client.Close.
func (l *Lock) Context() context.Context { return lockContext{l.work, l} }

// A lockContext checks the clock in Err, so that a process that has just resumed notices the loss
// immediately.
type lockContext struct {
	context.Context
	lock *Lock
}

func (c lockContext) Value(key any) any {
	if key == (enclosingKey{c.lock.client}) {
		return c.lock
	}
	return c.Context.Value(key)
}

func (c lockContext) Err() error {
	if c.Context.Err() == nil {
		c.lock.lease.check()
	}
	return c.Context.Err()
}

// Lost returns a channel that is closed when the lock is lost before Release.
func (l *Lock) Lost() <-chan struct{} { return l.lost }

func (l *Lock) lostError(cause string) error {
	return fmt.Errorf("%w: %q with token %d: %s", ErrLockLost, l.name, l.Token(), cause)
}

// lose records a loss that a response has revealed.
func (l *Lock) lose() error {
	l.lease.end("the token does not hold the lock")
	return l.lostError(l.lease.check())
}

func (l *Lock) usable() error {
	cause := l.lease.check()
	switch {
	case isDone(l.lost):
		return l.lostError(cause)
	case cause != "" || l.releasing.Load():
		return reject(ErrClosed, "lock %q has been released", l.name)
	}
	return nil
}

// call also works after Client.Close, because a held lock keeps the client connected. A closed client has no
// session, so it does not repeat a write after an ambiguous attempt.
func (l *Lock) call(ctx context.Context, r *request) error {
	if err := l.client.call(ctx, r); !hasCode(err, ErrClosed) {
		return err
	}
	r.stamp, r.sessionless = nil, true
	return l.client.retry(ctx, r)
}

// enter locks one side of l.mu, and returns the function that sends the call's request. The wait counts
// toward the call's deadline.
func (l *Lock) enter(ctx context.Context, side sync.Locker, tryLock func() bool) (sendFunc, error) {
	deadline := l.client.deadline()
	if !tryLock() {
		if err := l.usable(); err != nil {
			return nil, err
		}
		waiting, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		if !lockWithin(waiting, side) {
			return nil, interrupted(waiting, fmt.Sprintf("waiting for another call of lock %q", l.name))
		}
	}
	if err := l.usable(); err != nil {
		side.Unlock()
		return nil, err
	}
	return func(ctx context.Context, r *request) error {
		r.deadline = deadline
		return l.call(ctx, r)
	}, nil
}

// lockWithin returns false if ctx ends first.
func lockWithin(ctx context.Context, mutex sync.Locker) bool {
	locked := make(chan struct{})
	go func() {
		mutex.Lock()
		if !gate(locked).enter(ctx) {
			mutex.Unlock()
		}
	}()
	select {
	case <-locked:
		return true
	case <-ctx.Done():
		return false
	}
}

// withToken runs a request that needs the current token.
func (l *Lock) withToken(ctx context.Context, run func(token uint64, send sendFunc) error) error {
	send, err := l.enter(ctx, l.mu.RLocker(), l.mu.TryRLock)
	if err != nil {
		return err
	}
	defer l.mu.RUnlock()
	if l.downgrading {
		return reject(ErrUnavailable, "the downgrade of lock %q is undecided; call Downgrade again", l.name)
	}
	return run(l.Token(), send)
}

// Transact runs a transaction only if the lock is still held, which the cluster checks atomically. Otherwise
// nothing is written, and the error is ErrLockLost.
func (l *Lock) Transact(ctx context.Context, txn Txn) (result TxnResult, err error) {
	err = l.withToken(ctx, func(token uint64, send sendFunc) error {
		done, err := Txn{
			If:   []Condition{compare(l.name, "lockToken", Equal, token)},
			Then: []Step{{object{"transaction": txn.wire()}}},
		}.run(ctx, send)
		if err != nil {
			return err
		}
		if !done.Succeeded || len(done.Steps) == 0 {
			return l.lose()
		}
		result = done.Steps[0].Transaction.result()
		result.Revision = uint64(done.Revision)
		return nil
	})
	return result, err
}

// Downgrade atomically turns an exclusive lock into a shared lock with a new token. After ErrUnknown, treat
// the lock as shared, and call Downgrade again or Release. A lock with several handles from Reenter cannot be
// downgraded.
func (l *Lock) Downgrade(ctx context.Context) error {
	send, err := l.enter(ctx, &l.mu, l.mu.TryLock)
	if err != nil {
		return err
	}
	defer l.mu.Unlock()
	if l.isNestedReader {
		return nil
	}
	if l.handleCount() > 1 {
		return reject(ErrInvalidArgument, "lock %q was re-entered; release its other handles before a downgrade", l.name)
	}
	err = l.downgrade(ctx, send)
	if hasCode(err, ErrNotHolder, ErrLeaseNotFound) {
		return l.lose()
	}
	if cause := l.lease.check(); err == nil && isDone(l.lost) { // The response arrived after the loss.
		return l.lostError(cause)
	}
	return err
}

func (l *Lock) downgrade(ctx context.Context, send sendFunc) error {
	var grant struct{ Token number }
	body := object{"lock": l.name, "lease": l.lease.id, "token": l.Token()}
	r := &request{method: "locks/downgrade", body: body, result: &grant, effect: idempotent,
		ambiguous: l.downgrading}
	l.lease.recordDowngrade(l.Token(), true)
	err := send(ctx, r)
	if l.downgrading = err != nil && r.ambiguous; err == nil {
		l.token.Store(uint64(grant.Token))
		l.isDowngraded = true
	}
	l.lease.recordDowngrade(l.Token(), l.downgrading)
	return err
}

// Release releases the lock. Stop the protected work first. Release returns ErrLockLost if the lock was lost,
// in which case the work may have overlapped with another holder.
//
// Release ignores the cancellation of ctx, works after Client.Close, and is limited by Options.Timeout. After
// any other error, the client retries in the background, and the lock is free after its TTL at the latest.
// Further calls return the same result. After Reenter, only the release of the last handle frees the lock.
func (l *Lock) Release(ctx context.Context) error {
	l.releaseOnce.Do(func() {
		l.releasing.Store(true)
		l.stopWork(nil)
		isLast, cause := l.removeHandle(l)
		if cause != "" {
			l.outcome = l.lostError(cause)
		}
		if isLast {
			l.endHold()
		}
		if errors.Is(l.outcome, ErrLockLost) {
			l.logLoss()
		}
	})
	return l.outcome
}

// endHold releases the lock unless it was lost, and then revokes the lease or keeps it for reuse.
func (l *Lock) endHold() {
	c, deadline := l.client, l.client.deadline()
	defer c.addUsers(-1)
	if c.heldLocks.Add(-1); l.isNestedReader {
		l.lease.end("the lock was released")
		return
	}
	if l.outcome == nil {
		l.outcome = l.release(c.connected, deadline)
	} else if l.atMost > 0 && l.delay == 0 && l.lease.check() != causeLapsed {
		// After a maximum hold time, only a release frees the lock early, but it would skip a lock delay.
		_ = l.release(c.connected, deadline)
	}
	if l.outcome != nil || !c.idle.offer(l.lease) {
		l.lease.end("the lock was released")
		c.cleanUp(deadline, l.revoke)
	}
}

// revoke first repeats an unconfirmed release, because revoking the lease of a held lock starts the lock delay.
func (l *Lock) revoke(ctx context.Context) {
	if errors.Is(l.outcome, ErrUnavailable) || errors.Is(l.outcome, ErrUnknown) {
		_ = l.release(ctx, time.Now().Add(max(l.lease.ttl, l.client.timeout)))
	}
	l.client.revoke(ctx, l.lease)
}

// release waits for l.mu without a limit, because the calls in progress have earlier deadlines.
func (l *Lock) release(ctx context.Context, deadline time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	reason := l.reason.Load()
	r := &request{method: "locks/release", effect: idempotent, deadline: deadline, mayBorrow: true}
	var err error
	if l.downgrading {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		err = l.downgrade(ctx, l.client.retry)
	}
	if err == nil {
		r.body = object{"lock": l.name, "token": l.Token()}
		r.body.setIf(reason != nil, "reason", reason)
		err = l.client.retry(ctx, r)
	}
	last := r.last.Load()
	isCopy := r.ambiguous || last != nil && last.Reason == "already_released" // A proxy can repeat a request.
	switch {
	case !hasCode(err, ErrNotHolder, ErrLeaseNotFound):
		return err
	case isCopy && l.lease.isSafeFor(0):
		return nil
	}
	return l.lose()
}
