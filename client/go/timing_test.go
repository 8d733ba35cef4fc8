package holdfast_test

import (
	"context"
	"testing"
	"time"

	"holdfast"
)

// A schedule contains the times that docs/internals/client-protocol.md specifies for a TTL.
type schedule struct{ ttl, renewal, late, pause, abandon, safe time.Duration }

const ms = time.Millisecond

var schedules = []schedule{
	{100 * ms, 33333333, 16666666, 5 * ms, 66666666, 90 * ms},
	{101 * ms, 33666666, 16833333, 5050000, 67333332, 90900000},
	{1200 * ms, 400 * ms, 200 * ms, 60 * ms, 800 * ms, 1080 * ms},
	{10000 * ms, 3333333333, 1666666666, 250 * ms, 6666666666, 9000 * ms},
	{60000 * ms, 20000 * ms, 5000 * ms, 250 * ms, 30000 * ms, 54000 * ms},
}

// A timingTest has a member that responds to renewals only when the test does.
type timingTest struct {
	*fakeMember
	schedule
}

func forEachTTL(t *testing.T, run func(*testing.T, timingTest), scripted ...string) {
	for _, s := range schedules {
		t.Run(s.ttl.String(), func(t *testing.T) {
			run(t, timingTest{startFakeMember(t, append(scripted, keepAlive)...), s})
		})
	}
}

func (m timingTest) hold() *holdfast.Lock {
	lock, _ := m.fakeMember.hold(holdfast.WithTTL(m.ttl))
	return lock
}

// request starts a lock request, whose lease the client renews without holding a lock.
func (m timingTest) request() (enqueue *fakeRequest, result chan any) {
	return m.acquire(holdfast.WithTTL(m.ttl))
}

func (m timingTest) confirm(renewal *fakeRequest) {
	open := m.client.OpenRenewals()
	renewal.judge("held", 7)
	m.awaitResponses(open - 1)
}

// wantRenewal checks that the next attempt starts between two times from now. The clock stops at the later time.
func (m timingTest) wantRenewal(earliest, latest time.Duration) *fakeRequest {
	m.t.Helper()
	open := m.client.OpenRenewals()
	if m.clock.Advance(earliest - 1); m.client.OpenRenewals() != open {
		m.t.Fatalf("a renewal started before %v", earliest)
	}
	if m.clock.Advance(latest - earliest + 1); m.client.OpenRenewals() != open+1 {
		m.t.Fatalf("%d renewals started within %v", m.client.OpenRenewals()-open, latest)
	}
	return m.next(keepAlive)
}

// wantLossIn checks that the application is notified after exactly d. It reads only the channels, because IsSafe
// and Err would detect the loss themselves.
func (m timingTest) wantLossIn(d time.Duration, lock *holdfast.Lock, work context.Context) {
	m.t.Helper()
	if m.clock.Advance(d - 1); isClosed(lock.Lost()) || isClosed(work.Done()) || !lock.IsSafe() {
		m.t.Fatalf("the lock was lost before %v", d)
	}
	if m.clock.Advance(1); !isClosed(lock.Lost()) || !isClosed(work.Done()) {
		m.t.Fatalf("the loss was not reported after %v", d)
	}
	wantEqual(m.t, lock.IsSafe(), false)
}

func isClosed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

func TestTheFirstSafeTimeUsesTheSendTimeAndTheGrantedTTL(t *testing.T) {
	forEachTTL(t, func(t *testing.T, m timingTest) {
		result := make(chan any, 1)
		go func() { result <- must(m.client.Lock(background, "a", longTTL)) }()
		first := m.next("leases/grant")
		m.clock.Advance(m.pause)
		first.reject(holdfast.ErrUnavailable)
		m.next("leases/grant").grantLease(m.ttl)
		enqueue := m.expect("locks/enqueue")
		m.clock.Advance(m.pause)
		enqueue.respond(7, 7)
		lock := m.granted(result)
		m.wantLossIn(m.safe-2*m.pause, lock, lock.Context())
		wantError(t, lock.Release(background), holdfast.ErrLockLost)
	}, "leases/grant")
}

func TestARenewalIsDueAndCountsFromItsSendTime(t *testing.T) {
	forEachTTL(t, func(t *testing.T, m timingTest) {
		lock, delay := m.hold(), time.Duration(0)
		for i := 0; i < 4; i++ {
			renewal := m.wantRenewal(m.renewal-delay, m.renewal-delay)
			delay = m.late - 1
			m.clock.Advance(delay)
			m.confirm(renewal)
		}
		m.wantLossIn(m.safe-delay, lock, lock.Context())
	})
}

func TestTheWorkOfARecipeIsCancelledAtTheSafeTime(t *testing.T) {
	type work func(context.Context, *holdfast.Lock) error
	for name, recipe := range map[string]func(context.Context, timingTest, work){
		"Lead": func(ctx context.Context, m timingTest, run work) {
			m.client.Lead(ctx, "a", "v", func(ctx context.Context, l *holdfast.Leadership) error {
				return run(ctx, l.Lock)
			}, holdfast.WithTTL(m.ttl))
		},
		"RunOnce": func(ctx context.Context, m timingTest, run work) {
			m.client.RunOnce(ctx, "a", "today", run, holdfast.WithTTL(m.ttl))
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachTTL(t, func(t *testing.T, m timingTest) {
				locks, contexts := make(chan *holdfast.Lock, 1), make(chan context.Context, 1)
				test := within(t, patience)
				go recipe(test, m, func(ctx context.Context, lock *holdfast.Lock) error {
					locks <- lock
					contexts <- ctx
					<-test.Done()
					return nil
				})
				m.expect("locks/enqueue").respond(7, 7)
				m.wantLossIn(m.safe, receive(t, locks), receive(t, contexts))
			})
		})
	}
}

// The jump keeps the keeper's timer from detecting the loss before the response arrives.
func TestAResponseCountsOnlyBeforeTheSafeTime(t *testing.T) {
	for name, margin := range map[string]time.Duration{"in time": 1, "too late": 0} {
		t.Run(name, func(t *testing.T) {
			forEachTTL(t, func(t *testing.T, m timingTest) {
				lock := m.hold()
				renewal := m.wantRenewal(m.renewal, m.renewal)
				m.clock.Jump(m.safe - m.renewal - margin)
				renewal.judge("held", 7)
				if margin == 0 {
					await(t, "the lock is lost", lock.Lost())
					m.awaitResponses(0)
					wantEqual(t, lock.IsSafe(), false)
					return
				}
				m.next(keepAlive) // The next renewal is overdue.
				m.wantLossIn(m.renewal+margin, lock, lock.Context())
			})
		})
	}
}

func TestALostLockIsNotRenewed(t *testing.T) {
	forEachTTL(t, func(t *testing.T, m timingTest) {
		lock := m.hold()
		m.clock.Advance(0)
		m.clock.Jump(m.safe)
		m.clock.Advance(2 * m.ttl)
		wantEqual(t, isClosed(lock.Lost()), true)
		m.awaitResponses(0)
		wantEqual(t, len(m.queue(keepAlive)), 0)
	})
}

func TestALateRenewalIsRepeatedTwiceBeforeTheLoss(t *testing.T) {
	forEachTTL(t, func(t *testing.T, m timingTest) {
		lock := m.hold()
		wantEqual(t, m.wantRenewal(m.renewal, m.renewal).Call.TimeoutMs, holdfast.MemberTimeout(m.late))
		m.wantRenewal(m.late+m.pause/2, m.late+m.pause)
		// The jitter can have started the second attempt up to half a pause ago.
		m.confirm(m.wantRenewal(m.late, m.late+m.pause))
		m.clock.Advance(m.safe - m.renewal - 2*(m.late+m.pause))
		wantEqual(t, lock.IsSafe(), true)
	})
}

func TestThePauseAfterAFailureGrowsUnlessALockIsHeld(t *testing.T) {
	for name, isHeld := range map[string]bool{"held": true, "waiting": false} {
		t.Run(name, func(t *testing.T) {
			forEachTTL(t, func(t *testing.T, m timingTest) {
				if enqueue, result := m.request(); isHeld {
					enqueue.respond(7, 7)
					m.granted(result)
				}
				renewal, pause := m.wantRenewal(m.renewal, m.renewal), m.pause
				for i := 0; i < 5; i++ {
					renewal.reject(holdfast.ErrUnavailable)
					m.awaitResponses(0)
					renewal = m.wantRenewal(pause/2, pause)
					if !isHeld {
						pause = min(2*pause, m.ttl/6)
					}
				}
			})
		})
	}
}

func TestARenewalIsAbandonedAtItsLimit(t *testing.T) {
	forEachTTL(t, func(t *testing.T, m timingTest) {
		m.request()
		renewal := m.wantRenewal(m.renewal, m.renewal)
		wantEqual(t, m.clock.HasTimer(m.abandon), true)
		m.clock.Advance(m.abandon)
		await(t, "the connection is closed", renewal.closed)
	})
}

func TestAWaiterOutlastsItsSafeTime(t *testing.T) {
	forEachTTL(t, func(t *testing.T, m timingTest) {
		_, result := m.request()
		m.clock.Advance(0)
		m.clock.Jump(10 * m.ttl)
		m.clock.Advance(min(m.renewal, 250*ms))
		m.confirm(m.next(keepAlive))
		wantEqual(t, m.granted(result).IsSafe(), true)
	})
}

// grantWith delivers a grant when the given part of the safe time remains. The one renewal stays open.
func (m timingTest) grantWith(remaining time.Duration) (enqueue, renewal *fakeRequest, result chan any) {
	enqueue, result = m.request()
	m.client.SetRoundTrip(m.ttl) // The next attempt is then due only after the safe time.
	m.clock.Advance(m.renewal - 1)
	m.clock.Jump(m.safe - m.renewal - remaining)
	renewal = m.wantRenewal(1, 1)
	wantEqual(m.t, renewal.Call.TimeoutMs, holdfast.MemberTimeout(m.ttl/3))
	enqueue.respond(7, 7)
	return enqueue, renewal, result
}

func TestTheWorkStartsWithMoreThanAThirdOfTheTTL(t *testing.T) {
	forEachTTL(t, func(t *testing.T, m timingTest) {
		_, _, result := m.grantWith(m.ttl/3 + 1)
		lock := m.granted(result)
		m.wantLossIn(m.ttl/3+1, lock, lock.Context())
	})
}

func TestAGrantWithAThirdOfTheTTLWaitsForARenewal(t *testing.T) {
	forEachTTL(t, func(t *testing.T, m timingTest) {
		_, renewal, result := m.grantWith(m.ttl / 3)
		eventually(t, "the grant is processed", func() bool { return m.clock.HasTimer(m.ttl) || len(result) > 0 })
		wantEqual(t, len(result), 0)
		m.confirm(renewal)
		lock := m.granted(result)
		m.wantLossIn(m.safe, lock, lock.Context())
	})
}

func TestAGrantThatStaysUnsafeIsGivenBackAfterOneTTL(t *testing.T) {
	// The cancellation is a call, which has one TTL of real time.
	m := timingTest{startFakeMember(t, keepAlive), schedules[len(schedules)-1]}
	enqueue, _, _ := m.grantWith(0)
	eventually(t, "the client waits for one TTL", func() bool { return m.clock.HasTimer(m.ttl) })
	m.clock.Advance(m.ttl)
	m.expectNewLease(enqueue)
}

func TestASuspendPastTheSafeTimeLosesTheLock(t *testing.T) {
	for name, noticesLoss := range map[string]func(timingTest, *holdfast.Lock) bool{
		"IsSafe":      func(_ timingTest, l *holdfast.Lock) bool { return !l.IsSafe() },
		"Context.Err": func(_ timingTest, l *holdfast.Lock) bool { return l.Context().Err() != nil },
		"Release":     func(_ timingTest, l *holdfast.Lock) bool { return l.Release(background) != nil },
		"Context.Done": func(m timingTest, l *holdfast.Lock) bool {
			m.clock.Advance(250 * ms)
			return isClosed(l.Context().Done())
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachTTL(t, func(t *testing.T, m timingTest) {
				lock := m.hold()
				m.clock.Advance(0)
				m.clock.Jump(m.safe - 1)
				wantEqual(t, lock.IsSafe(), true)
				m.clock.Jump(1)
				wantEqual(t, noticesLoss(m, lock), true)
				m.clock.Jump(-m.safe)
				wantEqual(t, []bool{lock.IsSafe(), isClosed(lock.Lost())}, []bool{false, true})
				wantError(t, lock.Release(background), holdfast.ErrLockLost)
			})
		})
	}
}

func TestSettingTheWallClockBackChangesNoTime(t *testing.T) {
	forEachTTL(t, func(t *testing.T, m timingTest) {
		lock := m.hold()
		m.clock.Jump(-time.Hour)
		m.wantRenewal(m.renewal, m.renewal)
		m.wantLossIn(m.safe-m.renewal, lock, lock.Context())
	})
}
