package holdfast_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

var longTTL = holdfast.WithTTL(10 * time.Minute)

func TestTheContextOfAReleasedLockIsCancelledWithoutALoss(t *testing.T) {
	type key struct{}
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	lock := must(client.Lock(context.WithValue(background, key{}, "kept"), "a", longTTL))
	child, cancel := context.WithCancel(lock.Context())
	defer cancel()
	wantEqual(t, child.Value(key{}), "kept")
	wantError(t, lock.Release(background), nil)
	wantError(t, lock.Release(background), nil)
	wantEqual(t, child.Err(), context.Canceled)
	_, err := lock.Transact(background, holdfast.Txn{})
	wantError(t, err, holdfast.ErrClosed)
	select {
	case <-lock.Lost():
		t.Error("a release was reported as a loss")
	default:
	}
}

func TestADeadlineEndsTheWait(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	defer must(client.Lock(background, "a", longTTL)).Release(background)
	ctx, cancel := context.WithTimeout(background, 300*time.Millisecond)
	defer cancel()
	_, err := client.Lock(ctx, "a")
	wantError(t, err, holdfast.ErrRejected, context.DeadlineExceeded)
}

func TestADowngradeAdmitsReadersAndReplacesTheToken(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	writer := must(client.Lock(background, "a", longTTL))
	old := writer.Token()
	wantError(t, writer.Downgrade(background), nil)
	wantEqual(t, writer.Token() > old, true)
	wantError(t, must(client.TryLock(background, "a", holdfast.Shared())).Release(background), nil)
	_, err := client.TryLock(background, "a")
	wantError(t, err, holdfast.ErrLockHeld)
	wantError(t, writer.Release(background), nil)
	wantError(t, must(client.TryLock(background, "a")).Release(background), nil)
}

func TestAFencedTransactionReturnsItsOwnResultOrTheLoss(t *testing.T) {
	server := holdfasttest.Start(t)
	client := connect(t, at(server.Endpoint))
	revision := must(client.Put(background, "k", "\xff"))
	lock := must(client.Lock(background, "a", longTTL))
	txn := holdfast.Txn{
		If:   []holdfast.Condition{holdfast.Version("k", holdfast.Greater, 1)},
		Else: []holdfast.Step{holdfast.GetStep(holdfast.Key("k")), holdfast.DeleteStep(holdfast.Prefix("k"))},
	}
	result := must(lock.Transact(background, txn))
	entry := holdfast.Entry{Key: "k", Value: "\xff", CreateRevision: revision, ModRevision: revision,
		Version: 1}
	wantEqual(t, result.Steps, []holdfast.StepResult{{Entries: []holdfast.Entry{entry}}, {Deleted: 1}})
	wantEqual(t, !result.Succeeded && result.Revision > revision, true)
	server.LoseLock(t, "a")
	_, err := lock.Transact(background, txn)
	wantError(t, err, holdfast.ErrLockLost)
	wantEqual(t, lock.Context().Err(), context.Canceled)
	wantError(t, lock.Release(background), holdfast.ErrLockLost)
}

func TestAHeldLockWorksAfterClose(t *testing.T) {
	server := holdfasttest.Start(t)
	client := connect(t, at(server.Endpoint))
	lock := must(client.Lock(background, "a", longTTL))
	txn := holdfast.Txn{Then: []holdfast.Step{holdfast.PutStep("k", "v")}}
	must(lock.Transact(background, txn))
	client.Close()
	must(lock.Transact(background, txn))
	wantError(t, lock.Downgrade(background), nil)
	wantError(t, lock.Release(background), nil)
	_, err := lock.Transact(background, txn)
	wantError(t, err, holdfast.ErrClosed)
	wantEqual(t, must(server.Client(t).Get(background, "k")).Version, 2)
	wantEqual(t, leaseCount(server.Endpoint), 0)
}

func TestLocksWithDistinctNamesReuseALeaseAndAConnection(t *testing.T) {
	const cycles = 100
	server := holdfasttest.Start(t)
	var connections atomic.Int32
	front := httptest.NewUnstartedServer(forwardTo(server.Endpoint))
	front.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	front.Start()
	t.Cleanup(front.Close)
	client := connect(t, at(front.URL))
	leases, previous := map[uint64]bool{}, (*holdfast.Lock)(nil)
	for i := 0; i < cycles; i++ {
		lock := must(client.Lock(background, fmt.Sprint(i), longTTL))
		if previous != nil && (previous.IsSafe() || previous.Token() >= lock.Token()) {
			t.Fatal("the previous hold is still safe, or has the same token")
		}
		leases[lock.LeaseID()], previous = true, lock
		wantError(t, lock.Release(background), nil)
	}
	if len(leases) > cycles/2 || connections.Load() > cycles/2 {
		t.Errorf("%d cycles used %d leases and %d connections", cycles, len(leases), connections.Load())
	}
	other := must(client.Lock(background, "b", holdfast.WithTTL(time.Minute)))
	wantEqual(t, leases[other.LeaseID()], false)
	wantError(t, other.Release(background), nil)
	client.Close()
	eventually(t, "the spares are revoked", func() bool { return leaseCount(server.Endpoint) == 0 })
}

func TestARevokedSpareLeaseIsReplaced(t *testing.T) {
	server := holdfasttest.Start(t)
	client := connect(t, at(server.Endpoint))
	for i := 0; i < 10; i++ {
		lock := must(client.TryLock(background, "a", longTTL))
		wantError(t, lock.Release(background), nil)
		post(server.Endpoint, "leases/revoke", fmt.Sprintf(`{"lease": %d}`, lock.LeaseID()))
	}
}

func TestALateCopyOfALockRequestDoesNotTakeTheLockAgain(t *testing.T) {
	server := holdfasttest.Start(t)
	member, copies := forwardTo(server.Endpoint), make(chan string, 1)
	var dropped atomic.Bool
	client := connect(t, at(serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/locks/enqueue" && !dropped.Swap(true) {
			copies <- string(must(io.ReadAll(r.Body)))
			panic(http.ErrAbortHandler)
		}
		member.ServeHTTP(w, r)
	}).URL))
	wantError(t, must(client.Lock(background, "a", longTTL)).Release(background), nil)
	defer must(client.Lock(background, "b", longTTL)).Release(background)
	post(server.Endpoint, "locks/enqueue", <-copies)
	wantError(t, must(client.TryLock(background, "a")).Release(background), nil)
}

func TestGoroutinesOfOneClientExcludeEachOther(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	var holders atomic.Int32
	var workers sync.WaitGroup
	for i := 0; i < 8; i++ {
		workers.Go(func() {
			for round := 0; round < 10; round++ {
				lock := must(client.Lock(background, "a", longTTL))
				if holders.Add(1) != 1 {
					t.Error("two goroutines hold the lock")
				}
				must(lock.Transact(background, holdfast.Txn{}))
				holders.Add(-1)
				must(0, lock.Release(background))
			}
		})
	}
	workers.Wait()
}

func BenchmarkLockAndRelease(b *testing.B) {
	client := holdfasttest.Start(b).Client(b)
	var cycles atomic.Int32
	b.SetParallelism(32)
	b.ReportAllocs()
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			lock, err := client.Lock(background, fmt.Sprint("lock-", cycles.Add(1)))
			if err == nil {
				err = lock.Release(background)
			}
			if err != nil {
				b.Error(err)
				return
			}
		}
	})
}
