package holdfast_test

import (
	"log"
	"strings"
	"testing"
	"time"

	"holdfast"
)

// expectNewLease checks that the client removes the claim of a request, and starts again.
func (m *fakeMember) expectNewLease(old *fakeRequest) {
	m.t.Helper()
	cancel := m.next("locks/cancel")
	wantEqual(m.t, []uint64{cancel.Lease, cancel.Attempt, cancel.Sequence},
		[]uint64{old.Acquire.Lease, old.Acquire.Attempt, 1})
	wantEqual(m.t, m.next("leases/revoke").Lease, old.Acquire.Lease)
	wantEqual(m.t, m.expect("locks/enqueue").Acquire.Lease != old.Acquire.Lease, true)
}

func TestARenewalDeliversTheGrant(t *testing.T) {
	for _, isQueued := range []bool{false, true} {
		m := startFakeMember(t, keepAlive)
		enqueue, result := m.acquire()
		if isQueued {
			enqueue.respond(0, 1)
			m.expect("streams/watch")
		}
		m.renewalAfter(untilRenewal).judge("held", 7)
		wantEqual(t, m.granted(result).Token(), 7)
	}
}

func TestAWaiterRepeatsAnAbsentClaimAndReplacesALostClaim(t *testing.T) {
	m := startFakeMember(t, keepAlive)
	enqueue, _ := m.acquire()
	enqueue.respond(0, 1)
	m.expect("streams/watch")
	m.renewalAfter(untilRenewal).judge("absent", 0)
	repeated := m.expect("locks/enqueue")
	wantEqual(t, repeated.Acquire, enqueue.Acquire)
	m.renewalAfter(untilRenewal).judge("lost", 0)
	m.expectNewLease(enqueue)
}

func TestAGrantUnderAnUnsafeLeaseNeedsAConfirmation(t *testing.T) {
	m := startFakeMember(t, keepAlive)
	enqueue, result := m.acquire()
	renewal := m.renewalAfter(safeTime)
	enqueue.respond(5, 5)
	eventually(t, "the client knows of the grant", m.client.HasPendingGrant)
	renewal.judge("waiting", 0)
	m.expect("locks/enqueue").respond(7, 7)
	wantEqual(t, m.granted(result).Token(), 7)
}

func TestAnUnconfirmedReleaseIsRepeatedBeyondTheTimeoutAndBeforeTheRevocation(t *testing.T) {
	t.Parallel()
	const timeout = time.Second
	m := startFakeMemberWith(t, holdfast.Options{Timeout: timeout}, "locks/release")
	lock, _ := m.hold()
	wantError(t, lock.Release(background), holdfast.ErrUnknown)
	for end := time.Now().Add(timeout * 3 / 2); time.Now().Before(end); {
		m.next("locks/release").reject(holdfast.ErrUnavailable)
	}
	release := m.next("locks/release")
	wantEqual(t, len(m.queue("leases/revoke")), 0)
	release.respond(0, 8)
	wantEqual(t, m.next("leases/revoke").Lease, lock.LeaseID())
}

func TestADeferredRunThatCannotStartIsGivenBackAfterOneTTL(t *testing.T) {
	const ttl = time.Minute
	m := startFakeMember(t, "locks/startRun", keepAlive)
	enqueue, result := m.acquire(holdfast.Once("run"), holdfast.WithTTL(ttl))
	enqueue.respond(7, 7)
	m.next("locks/startRun")
	m.clock.Advance(ttl)
	wantEqual(t, m.next("locks/cancel").Lease, enqueue.Acquire.Lease)
	m.expect("locks/enqueue").reject(holdfast.ErrLockHeld)
	wantError(t, receive(t, result).(error), holdfast.ErrUnknown)
}

func TestAnImmediateGrantStartsItsRun(t *testing.T) {
	m := startFakeMember(t)
	enqueue, result := m.acquire(holdfast.Once("run"))
	enqueue.output <- `{"token": 7, "runStarted": true}`
	m.granted(result)
	wantEqual(t, len(m.queue("locks/startRun")), 0)
}

type logLines chan string

func (lines logLines) Write(line []byte) (int, error) {
	lines <- string(line)
	return len(line), nil
}

// ignoreStream lets the next stream time out without a response.
func (m *fakeMember) ignoreStream() {
	stream := receive(m.t, m.requests)
	m.clock.FireNextTimer()
	await(m.t, "the client closes the stream", stream.closed)
}

func TestSilentStreamsAreLoggedAsBufferingAndKeepTheRenewalConnection(t *testing.T) {
	lines := make(logLines, 100)
	m := startFakeMemberWith(t, holdfast.Options{ErrorLog: log.New(lines, "", 0)}, keepAlive)
	enqueue, _ := m.acquire()
	enqueue.respond(0, 1)
	first := m.renewalAfter(untilRenewal)
	first.judge("waiting", 0)
	m.awaitResponses(0)
	for i := 0; i < 4; i++ {
		m.ignoreStream()
	}
	wantEqual(t, strings.Contains(receive(t, lines), "probably buffers"), true)
	wantEqual(t, []any{m.renewalAfter(untilRenewal).connection, len(lines)}, []any{first.connection, 0})
}

func TestSilentStreamsAreAnOutageIfCallsFailToo(t *testing.T) {
	lines := make(logLines, 100)
	m := startFakeMemberWith(t, holdfast.Options{ErrorLog: log.New(lines, "", 0)}, "cluster/self")
	enqueue, _ := m.acquire()
	enqueue.respond(0, 1)
	for i := 0; i < 10 && len(lines) == 0; i++ {
		m.ignoreStream()
		m.next("cluster/self").reject(holdfast.ErrUnavailable)
	}
	wantEqual(t, strings.Contains(receive(t, lines), "cluster is unavailable"), true)
}
