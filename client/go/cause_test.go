package holdfast_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

func wantCause(t *testing.T, ctx context.Context, want error) {
	t.Helper()
	await(t, "the context is cancelled", ctx.Done())
	cause := context.Cause(ctx)
	for _, other := range []error{holdfast.ErrLockLost, holdfast.ErrClosed, holdfast.ErrAskedToResign, want} {
		if errors.Is(cause, other) != (other == want) {
			t.Fatalf("got the cause %v, want %v", cause, want)
		}
	}
	if ctx.Err() != context.Canceled {
		t.Fatalf("got the context's error %v", ctx.Err())
	}
}

// loseLock uses a fenced transaction, so that the holder notices the loss without a renewal.
func loseLock(t *testing.T, server *holdfasttest.Server, lock *holdfast.Lock) {
	server.LoseLock(t, lock.Name())
	_, err := lock.Transact(background, holdfast.Txn{})
	wantError(t, err, holdfast.ErrLockLost)
}

func TestALossIsTheCauseOfAllContextsInsideTheLock(t *testing.T) {
	server := holdfasttest.Start(t)
	client := connectQuietly(t, server.Endpoint)
	outer := must(client.Lock(background, "outer", longTTL))
	again := must(client.Lock(background, "outer", holdfast.Reenter(outer)))
	inner := must(client.Lock(outer.Context(), "inner", longTTL))
	derived, cancel := context.WithTimeout(inner.Context(), time.Hour)
	defer cancel()
	loseLock(t, server, outer)
	wantError(t, inner.Release(background), nil)
	wantError(t, again.Release(background), holdfast.ErrLockLost)
	lost := outer.Release(background)
	for _, ctx := range []context.Context{outer.Context(), again.Context(), inner.Context(), derived} {
		wantCause(t, ctx, holdfast.ErrLockLost)
		wantEqual(t, context.Cause(ctx), lost)
	}

	_, err := http.DefaultClient.Do(must(http.NewRequestWithContext(derived, "GET", serve(t, hang).URL, nil)))
	wantEqual(t, errors.Is(err, context.Canceled), true)
}

func TestTheCauseOfAHeldOrReleasedLockIsNoLoss(t *testing.T) {
	client, errStopped := connectQuietly(t, holdfasttest.Start(t).Endpoint), errors.New("stopped")
	parent, stop := context.WithCancelCause(background)
	for name, step := range map[string]struct {
		parent context.Context
		end    func(*holdfast.Lock)
		want   error
	}{
		"released": {background, func(l *holdfast.Lock) { l.Release(background) }, context.Canceled},
		"stopped":  {parent, func(*holdfast.Lock) { stop(errStopped) }, errStopped},
	} {
		lock := must(client.Lock(step.parent, name, longTTL))
		step.end(lock)
		wantCause(t, lock.Context(), step.want)
		wantError(t, lock.Release(background), nil)
	}
	lock := must(client.Lock(background, "closed", longTTL))
	client.Close()
	wantCause(t, lock.Context(), holdfast.ErrClosed)
	wantError(t, lock.Release(background), nil)
}

func TestTheJobOfRunOnceReceivesTheCause(t *testing.T) {
	server := holdfasttest.Start(t)
	job := func(ctx context.Context, lock *holdfast.Lock) error {
		loseLock(t, server, lock)
		wantCause(t, ctx, holdfast.ErrLockLost)
		return nil
	}
	wantEqual(t, must(connectQuietly(t, server.Endpoint).RunOnce(background, "job", "1", job, longTTL)), holdfast.Ran)
}

func TestTheWorkOfLeadReceivesTheCause(t *testing.T) {
	server := holdfasttest.Start(t)
	client, terms := connectQuietly(t, server.Endpoint), 0
	wantError(t, client.Lead(background, "e", "v", func(ctx context.Context, leader *holdfast.Leadership) error {
		switch terms++; terms {
		case 1:
			loseLock(t, server, leader.Lock)
			wantCause(t, ctx, holdfast.ErrLockLost)
		case 2:
			post(server.Endpoint, "locks/askToResign", `{"lock": "e"}`)
			wantCause(t, ctx, holdfast.ErrAskedToResign)
		default:
			client.Close()
			wantCause(t, ctx, holdfast.ErrClosed)
		}
		return context.Cause(ctx)
	}, longTTL), holdfast.ErrClosed)
	wantEqual(t, terms, 3)
}
