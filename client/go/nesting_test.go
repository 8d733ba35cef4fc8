package holdfast_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"holdfast"
)

// holdNested acquires a lock, and returns the inside and around fields of its request.
func (m *fakeMember) holdNested(ctx context.Context, name string,
	options ...holdfast.LockOption) (*holdfast.Lock, [][]uint64) {
	result := make(chan any, 1)
	go func() { result <- must(m.client.Lock(ctx, name, append(options, longTTL)...)) }()
	enqueue := m.expect("locks/enqueue")
	enqueue.respond(7, 7)
	return m.granted(result), [][]uint64{enqueue.Acquire.Inside, enqueue.Acquire.Around}
}

func TestARequestNamesOnlyItsOwnEnclosingHolds(t *testing.T) {
	t.Setenv("HOLDFAST_LEASE", "ff")
	t.Setenv("HOLDFAST_OUTER_LEASES", "malformed,100")
	m := startFakeMember(t)
	a, _ := m.holdNested(background, "a")
	b, named := m.holdNested(background, "b", holdfast.Inside(a))
	wantEqual(t, named, [][]uint64{{255, 256, a.LeaseID()}, {}})
	_, named = m.holdNested(b.Context(), "c", holdfast.Also("a"))
	wantEqual(t, named, [][]uint64{{255, 256, b.LeaseID()}, {a.LeaseID()}})
	wantError(t, a.Release(background), nil)
	other, named := m.holdNested(background, "d")
	wantEqual(t, []any{other.LeaseID(), named}, []any{a.LeaseID(), [][]uint64{{255, 256}, {}}})
	_, named = m.holdNested(b.Context(), "e")
	wantEqual(t, named, [][]uint64{{255, 256, b.LeaseID()}, {}})

	_, named = startFakeMemberWith(t, holdfast.Options{IgnoreEnvironment: true}).holdNested(b.Context(), "f")
	wantEqual(t, named, [][]uint64{{}, {}})
}

func TestTheWorkOfLeadIsNestedInTheLeadership(t *testing.T) {
	m := startFakeMember(t)
	go m.client.Lead(background, "a", "v", func(ctx context.Context, _ *holdfast.Leadership) error {
		_, err := m.client.TryLock(ctx, "b")
		return err
	})
	campaign := m.expect("locks/enqueue")
	campaign.respond(7, 7)
	inner := receive(t, m.requests)
	for inner.Watches != nil {
		inner = receive(t, m.requests)
	}
	wantEqual(t, inner.Acquire.Inside, []uint64{campaign.Acquire.Lease})
}

func TestALeaseThatAPendingRequestNamesIsNotReused(t *testing.T) {
	m := startFakeMember(t)
	outer, _ := m.hold()
	m.acquire(holdfast.Inside(outer))
	wantError(t, outer.Release(background), nil)
	wantEqual(t, m.next("leases/revoke").Lease, outer.LeaseID())
}

func TestTheLastHandleReleasesTheLockInAnyOrder(t *testing.T) {
	m := startFakeMember(t)
	first, _ := m.hold(holdfast.Also("b"))
	second := must(m.client.TryLock(background, "b", holdfast.Reenter(first), holdfast.Shared()))
	wantError(t, second.Downgrade(background), holdfast.ErrInvalidArgument)
	wantError(t, first.Release(background), nil)
	wantError(t, first.Release(background), nil)
	wantEqual(t, []any{second.Name(), second.Token(), second.IsSafe(), first.IsSafe(), len(m.queue("locks/release"))},
		[]any{"b", 7, true, false, 0})
	_, err := m.client.Lock(background, "a", holdfast.Reenter(first))
	wantError(t, err, holdfast.ErrClosed)
	wantError(t, second.Release(background), nil)
	m.next("locks/release")
}

func TestAReentryCannotExceedItsHold(t *testing.T) {
	m := startFakeMember(t)
	lock, _ := m.hold()
	foreign, _ := startFakeMember(t).hold()
	for _, option := range []holdfast.LockOption{holdfast.Also("b"), holdfast.WithPermits(2), holdfast.Once("run"),
		holdfast.AtLeast(time.Second), holdfast.AtMost(time.Hour), holdfast.Reenter(nil), holdfast.Inside(foreign),
		holdfast.WithLockDelay(time.Second)} {
		_, err := m.client.Lock(background, "a", holdfast.Reenter(lock), option)
		wantError(t, err, holdfast.ErrInvalidArgument)
	}
	for _, option := range []holdfast.LockOption{holdfast.Reenter(lock), holdfast.AtMost(time.Hour)} {
		_, err := m.client.Campaign(background, "a", "v", option)
		wantError(t, err, holdfast.ErrInvalidArgument)
	}
	wantError(t, lock.Downgrade(background), nil)
	_, err := m.client.Lock(background, "a", holdfast.Reenter(lock))
	wantError(t, err, holdfast.ErrInvalidArgument)
}

func TestTheMaximumHoldTimeEndsEveryHandle(t *testing.T) {
	const limit = 70 * ms
	m := timingTest{fakeMember: startFakeMember(t)}
	enqueue, result := m.acquire(holdfast.AtMost(limit))
	m.clock.Advance(time.Second)
	enqueue.respond(7, 7)
	first := m.granted(result)
	second := must(m.client.Lock(background, "a", holdfast.Reenter(first)))
	m.wantLossIn(limit, first, second.Context())
	_, err := m.client.Lock(first.Context(), "a", holdfast.Reenter(first))
	wantError(t, err, holdfast.ErrLockLost)
	wantError(t, second.Release(background), holdfast.ErrLockLost)
}

// readNested returns a nested reader whose outer lease expires in 10 s, and the watch of its lock.
func readNested(t *testing.T) (timingTest, *holdfast.Lock, *fakeRequest) {
	m := timingTest{fakeMember: startFakeMember(t, "leases/show")}
	enqueue, result := m.acquire(holdfast.Shared())
	enqueue.output <- `{"token": 7, "revision": 7, "outerLease": 255}`
	m.showOuterLease(10 * time.Second)
	lock := m.granted(result)
	wantEqual(t, m.next("leases/revoke").Lease, enqueue.Acquire.Lease)
	return m, lock, m.expect("streams/watch")
}

// showOuterLease responds to a poll, and waits until the next poll is scheduled.
func (m *fakeMember) showOuterLease(remaining time.Duration) {
	m.next("leases/show").output <- fmt.Sprintf(`{"ttlMs": 600000, "remainingMs": %d, "attached": ["lock:a"]}`,
		remaining.Milliseconds())
	eventually(m.t, "the next poll is scheduled", func() bool { return m.clock.HasTimer(time.Second) })
}

func TestANestedReaderIsSafeFor90PercentOfTheRemainingTime(t *testing.T) {
	m, lock, _ := readNested(t)
	m.clock.Advance(time.Second)
	m.showOuterLease(20 * time.Second)
	m.wantLossIn(18*time.Second, lock, lock.Context())
	wantError(t, lock.Release(background), holdfast.ErrLockLost)
	m.client.Close()
	wantEqual(t, len(m.queue("leases/revoke"))+len(m.queue("locks/release"))+len(m.queue(keepAlive)), 0)
}

func TestANestedReaderNoticesTheOuterReleaseWithoutAPoll(t *testing.T) {
	_, lock, watch := readNested(t)
	watch.event("locks", `"changedRevision": 8`)
	await(t, "the lock is lost", lock.Lost())
}
