package holdfast_test

import (
	"log"
	"testing"
	"time"

	"holdfast"
)

// cycle acquires and releases a lock, which leaves a spare lease.
func (m *fakeMember) cycle(options ...holdfast.LockOption) (enqueue *fakeRequest) {
	enqueue, result := m.acquire(options...)
	enqueue.respond(7, 7)
	wantError(m.t, m.granted(result).Release(background), nil)
	return enqueue
}

// renewSpare advances to the next renewal, and confirms it.
func (m *fakeMember) renewSpare(ttl time.Duration) *fakeRequest {
	m.clock.Advance(ttl / 3)
	renewal := m.next(keepAlive)
	renewal.extend(`, "claims": [{"status": "absent"}]`)
	m.awaitResponses(0)
	return renewal
}

func TestALockAfterAPauseNeedsNoNewLeaseOrConnection(t *testing.T) {
	const ttl = 9 * time.Second
	m := startFakeMember(t, keepAlive)
	first := m.cycle(holdfast.WithTTL(ttl))
	m.next("locks/release")
	for i := 0; i < 20; i++ {
		renewal := m.renewSpare(ttl)
		wantEqual(t, renewal.Claims, []fakeClaim{{Attempt: first.Acquire.Attempt, Finished: true}})
	}
	second := m.cycle(holdfast.WithTTL(ttl))
	wantEqual(t, []uint64{second.Acquire.Lease, second.Acquire.Sequence}, []uint64{first.Acquire.Lease, 2})
	for _, r := range []*fakeRequest{second, m.next("locks/release"), m.renewSpare(ttl)} {
		wantEqual(t, r.connection, first.connection)
	}
}

func TestASpareKeepsAConnectionBeforeItsFirstRenewal(t *testing.T) {
	m := startFakeMember(t)
	first := m.cycle()
	m.clock.Advance(time.Second)
	m.client.CloseCallConnections()
	wantEqual(t, m.cycle().connection, first.connection)
}

func TestASpareStaysFor30TTLsButAtMostFiveMinutes(t *testing.T) {
	for ttl, lifetime := range map[time.Duration]time.Duration{300 * ms: 9 * time.Second, time.Minute: 5 * time.Minute} {
		m := startFakeMember(t, keepAlive)
		spare := m.cycle(holdfast.WithTTL(ttl)).Acquire.Lease
		for age := ttl / 3; age < lifetime; age += ttl / 3 {
			m.renewSpare(ttl)
		}
		m.clock.Advance(ttl / 3)
		wantEqual(t, m.next("leases/revoke").Lease, spare)
	}
}

func TestASpareThatIsNotConfirmedIsRevokedSilently(t *testing.T) {
	const ttl = 30 * time.Second
	for name, respond := range map[string]func(*fakeMember, *fakeRequest){
		"revived claim": func(_ *fakeMember, r *fakeRequest) { r.judge("lost", 0) },
		"outage": func(m *fakeMember, r *fakeRequest) {
			for i := 0; i < 3; i++ {
				r.reject(holdfast.ErrUnavailable)
				m.awaitResponses(0)
				r = m.renewalAfter(3 * time.Second)
			}
			m.clock.Suspend(ttl)
		},
	} {
		t.Run(name, func(t *testing.T) {
			lines := make(logLines, 100)
			m := startFakeMemberWith(t, holdfast.Options{ErrorLog: log.New(lines, "", 0)}, keepAlive)
			spare := m.cycle(holdfast.WithTTL(ttl)).Acquire.Lease
			respond(m, m.renewalAfter(ttl/3))
			wantEqual(t, m.next("leases/revoke").Lease, spare)
			m.client.Close()
			wantEqual(t, []int{len(lines), len(m.queue(keepAlive))}, []int{0, 0})
		})
	}
}
