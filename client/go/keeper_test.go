package holdfast_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast"
)

// These times apply to longTTL.
const (
	untilRenewal = 201 * time.Second
	untilLate    = 6 * time.Second
	safeTime     = 9 * time.Minute
)

const keepAlive = "leases/keepAlive"

// acquire starts a lock request. The result is the lock or the error.
func (m *fakeMember) acquire(options ...holdfast.LockOption) (enqueue *fakeRequest, result chan any) {
	result = make(chan any, 1)
	go func() {
		options = append([]holdfast.LockOption{longTTL}, options...)
		if lock, err := m.client.Lock(background, "a", options...); err != nil {
			result <- err
		} else {
			result <- lock
		}
	}()
	return m.expect("locks/enqueue"), result
}

func (m *fakeMember) granted(result chan any) *holdfast.Lock {
	m.t.Helper()
	lock := receive(m.t, result).(*holdfast.Lock)
	m.held = append(m.held, lock)
	return lock
}

// hold acquires a lock with token 7.
func (m *fakeMember) hold(options ...holdfast.LockOption) (lock *holdfast.Lock, attempt uint64) {
	enqueue, result := m.acquire(options...)
	enqueue.respond(7, 7)
	return m.granted(result), enqueue.Acquire.Attempt
}

// renewalAfter suspends the client, and returns the next renewal.
func (m *fakeMember) renewalAfter(d time.Duration) *fakeRequest {
	m.t.Helper()
	m.clock.Suspend(d)
	return m.next(keepAlive)
}

// judge responds to the renewal of one lease.
func (r *fakeRequest) judge(status string, token int) {
	ttl := 600000
	if status == "lost" {
		ttl = 0
	}
	r.output <- fmt.Sprintf(`{"ttlMs": [%d], "claims": [{"status": %q, "token": %d}]}`,
		ttl, status, token)
}

func (r *fakeRequest) extend(fields string) { r.output <- fmt.Sprintf(`{"ttlMs": [600000]%s}`, fields) }

// awaitResponses waits until the client has processed the responses to all but the given number of renewals.
func (m *fakeMember) awaitResponses(open int) {
	m.t.Helper()
	eventually(m.t, "the responses are processed", func() bool { return m.client.OpenRenewals() == open })
}

func TestALateRenewalCountsFromItsSendTimeAndKeepsItsConnection(t *testing.T) {
	m := startFakeMember(t, keepAlive)
	lock, _ := m.hold()
	first := m.renewalAfter(untilRenewal)
	second := m.renewalAfter(untilLate)
	wantEqual(t, second.connection != first.connection, true)
	first.judge("held", 7)
	m.awaitResponses(1)
	wantEqual(t, m.renewalAfter(untilRenewal-untilLate).connection, first.connection)
	m.clock.Suspend(safeTime - untilRenewal - time.Minute)
	wantEqual(t, lock.IsSafe(), true)
	m.clock.Suspend(time.Minute)
	wantEqual(t, lock.IsSafe(), false)
}

func TestTheFirstRenewalTakesOverAnIdleConnection(t *testing.T) {
	m := startFakeMember(t, keepAlive)
	enqueue, result := m.acquire()
	enqueue.respond(7, 7)
	m.granted(result)
	renewal := m.renewalAfter(untilRenewal)
	renewal.judge("held", 7)
	m.awaitResponses(0)
	wantEqual(t, renewal.connection, enqueue.connection)
	other, _ := m.acquire() // must not borrow the connection of a held lock
	wantEqual(t, other.connection != renewal.connection, true)
}

func TestASlowRenewalGivesEachAttemptOfACallMoreTime(t *testing.T) {
	const roundTrip = 300 * time.Millisecond
	m := startFakeMember(t, keepAlive)
	m.hold()
	renewal := m.renewalAfter(untilRenewal)
	m.clock.Advance(roundTrip)
	renewal.judge("held", 7)
	m.awaitResponses(0)
	enqueue, _ := m.acquire()
	wantEqual(t, enqueue.Call.TimeoutMs >= holdfast.MemberTimeout(holdfast.FirstClaimLimit+roundTrip), true)
}

func TestAnOvertakenResponseChangesNeitherTheLeaseNorTheClaim(t *testing.T) {
	m := startFakeMember(t, keepAlive)
	enqueue, result := m.acquire()
	first := m.renewalAfter(untilRenewal)
	second := m.renewalAfter(time.Minute)
	second.judge("waiting", 0)
	m.awaitResponses(1)
	first.judge("held", 5)
	m.awaitResponses(0)
	enqueue.respond(7, 7)
	lock := m.granted(result)
	m.clock.Suspend(safeTime - time.Minute)
	wantEqual(t, []any{lock.Token(), lock.IsSafe()}, []any{7, true})
}

func TestALockThatARenewalDoesNotConfirmIsLost(t *testing.T) {
	m := startFakeMember(t, keepAlive)
	lock, attempt := m.hold()
	renewal := m.renewalAfter(untilRenewal)
	wantEqual(t, renewal.Claims, []fakeClaim{{Attempt: attempt, Token: 7}})
	renewal.judge("lost", 0)
	await(t, "the lock is lost", lock.Lost())
}

func TestARenewalThatCrossesAGrantCausesNoLoss(t *testing.T) {
	m := startFakeMember(t, keepAlive)
	enqueue, result := m.acquire()
	crossing := m.renewalAfter(untilRenewal)
	wantEqual(t, crossing.Claims, []fakeClaim{{Attempt: enqueue.Acquire.Attempt}})
	enqueue.respond(7, 7)
	lock := m.granted(result)
	crossing.judge("lost", 0)
	wantEqual(t, m.next(keepAlive).Claims[0].Token, 7)
	wantEqual(t, lock.IsSafe(), true)
}

func TestARenewalThatCrossesADowngradeCausesNoLoss(t *testing.T) {
	m := startFakeMember(t, keepAlive, "locks/downgrade")
	lock, attempt := m.hold()
	crossing, done := m.renewalAfter(untilRenewal), make(chan error)
	go func() { done <- lock.Downgrade(background) }()
	downgrade := m.next("locks/downgrade")
	crossing.judge("lost", 0)
	crossing = m.next(keepAlive)
	wantEqual(t, crossing.Claims, []fakeClaim{{attempt, 7, true, false}})
	downgrade.respond(8, 8)
	wantError(t, receive(t, done), nil)
	crossing.judge("lost", 0)
	wantEqual(t, m.next(keepAlive).Claims, []fakeClaim{{attempt, 8, false, false}})
	wantEqual(t, lock.IsSafe(), true)
}

func TestADowngradeReportsALossDuringTheCall(t *testing.T) {
	m := startFakeMember(t, keepAlive, "locks/downgrade")
	lock, _ := m.hold()
	done := make(chan error)
	go func() { done <- lock.Downgrade(background) }()
	downgrade := m.next("locks/downgrade")
	m.renewalAfter(untilRenewal).judge("lost", 0)
	await(t, "the lock is lost", lock.Lost())
	downgrade.respond(8, 8)
	wantError(t, receive(t, done), holdfast.ErrLockLost)
}

func TestARenewalThatCrossesAReleaseCausesNoLoss(t *testing.T) {
	m := startFakeMember(t, keepAlive, "locks/release")
	lock, _ := m.hold()
	crossing, done := m.renewalAfter(untilRenewal), make(chan error)
	go func() { done <- lock.Release(background) }()
	release := m.next("locks/release")
	crossing.judge("lost", 0)
	wantEqual(t, len(m.next(keepAlive).Claims), 0)
	release.respond(0, 8)
	wantError(t, receive(t, done), nil)
}
