package holdfast_test

import (
	"os"
	"testing"

	"holdfast"
)

func TestOnlyACurrentGrantOfTheSameAttemptIsAccepted(t *testing.T) {
	m := startFakeMember(t)
	a, result := m.lock("a")
	a.respond(0, 10)
	stream := m.expect("streams/watch")
	wantEqual(t, stream.Watches[0].Claims.Group<<32|1, a.Acquire.Attempt)
	other := *a
	other.Acquire.Attempt++
	stream.event("claims", a.claim(`"token": 9`)+`, "revision": 9, "snapshot": true`)
	stream.event("claims", other.claim(`"token": 11`)+`, "revision": 11`)

	// The outcome of a second request shows that the client has processed those events.
	b, second := m.lock("b")
	b.respond(0, 12)
	stream.event("claims", b.claim(`"error": {"code": "wait_timed_out"}`)+`, "revision": 13`)
	wantError(t, receive(t, second).(error), holdfast.ErrWaitTimedOut)
	stream.event("claims", a.claim(`"token": 14`)+`, "revision": 14`)
	wantEqual(t, receive(t, result), 14)
}

func TestAGrantCanPrecedeTheResponse(t *testing.T) {
	m := startFakeMember(t)
	a, first := m.lock("a")
	a.respond(0, 1)
	stream := m.expect("streams/watch")
	b, second := m.lock("b")
	stream.event("claims", b.claim(`"token": 3`)+`, "revision": 3`)
	stream.event("claims", a.claim(`"token": 4`)+`, "revision": 4`)
	wantEqual(t, receive(t, first), 4)
	b.respond(0, 2)
	wantEqual(t, receive(t, second), 3)
}

func TestOnlyAClaimThatACompleteSnapshotOmitsIsRepeated(t *testing.T) {
	m := startFakeMember(t)
	a, listed := m.lock("a")
	b, missing := m.lock("b")
	a.respond(0, 1)
	b.respond(0, 2)
	stream := m.expect("streams/watch")
	stream.event("claims", a.claim(`"token": 0`)+`, "revision": 2, "snapshot": true, "more": true`)
	stream.event("claims", `"revision": 2, "snapshot": true`)
	repeated := m.expect("locks/enqueue")
	wantEqual(t, repeated.Acquire, b.Acquire)
	repeated.respond(3, 3)
	wantEqual(t, receive(t, missing), 3)

	c, _ := m.lock("c")
	wantEqual(t, c.Acquire.Lock, "c")
	stream.event("claims", a.claim(`"token": 4`)+`, "revision": 4`)
	wantEqual(t, receive(t, listed), 4)
}

func TestAReusedLeaseIsReplacedAfterAChangeOfUser(t *testing.T) {
	m := startFakeMember(t)
	eventually(t, "a lease is reused", func() bool {
		a, result := m.lock("a")
		wantEqual(t, a.Acquire.Sequence, uint32(a.Acquire.Attempt))
		isReused := a.Acquire.Sequence > 1
		if isReused {
			a.reject(holdfast.ErrPermissionDenied)
			a = m.expect("locks/enqueue")
		}
		wantEqual(t, uint32(a.Acquire.Attempt), 1)
		a.respond(7, 7)
		wantEqual(t, receive(t, result), 7)
		return isReused
	})
}

func TestANewTokenReopensTheClaimsWatch(t *testing.T) {
	file := writeFile(t, "old")
	m := startFakeMemberWith(t, holdfast.Options{TokenFile: file})
	a, result := m.lock("a")
	a.respond(0, 1)
	m.expect("streams/watch")
	must(0, os.WriteFile(file, []byte("new"), 0o600))
	b, _ := m.lock("b")
	b.reject(holdfast.ErrInvalidToken)
	m.expect("locks/enqueue").respond(0, 2)
	m.expect("streams/watch").event("claims", a.claim(`"token": 3`)+`, "revision": 3`)
	wantEqual(t, receive(t, result), 3)
}
