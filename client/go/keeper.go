package holdfast

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxLeasesPerRenewal = 10000
	maxLateAfter        = 5 * time.Second  // of a renewal on a fast link
	maxRenewalTime      = 30 * time.Second // after which an attempt is abandoned
	// Go's timers stop during suspend, so the keeper compares the clock with the leases at least this often.
	clockCheckInterval = 250 * time.Millisecond
)

type atomicDuration struct{ nanoseconds atomic.Int64 }

func (a *atomicDuration) get() time.Duration  { return time.Duration(a.nanoseconds.Load()) }
func (a *atomicDuration) set(d time.Duration) { a.nanoseconds.Store(int64(d)) }

// A keeper renews leases in batches. It has its own connections, and never runs application code.
type keeper struct {
	clock
	client *Client
	wake   chan struct{}

	mu       sync.Mutex
	leases   map[uint64]*lease // by ID
	nextScan time.Time         // zero while the keeper is idle
	wasUsed  bool              // since the last scan; keeps short-lived leases from waking an idle keeper
	open     int               // counts the renewals in progress
}

// A renewal is one attempt to renew leases of the same TTL. A late renewal stays open while the next renewal
// tries another member, because a slow link looks like a hung member.
type renewal struct {
	request
	ttl    time.Duration
	sent   instant
	sentAt time.Time
	jitter float64 // One factor for all pauses keeps the batch together.
	leases []*lease
	claims []claimEntry // one for each lease

	setAside *route // the route that the client left because this renewal was late; guarded by keeper.mu
}

type renewalResult struct {
	TTLMs, Instances, Sequences []number
	Claims                      []claimVerdict
}

func (k *keeper) add(l *lease) *lease {
	k.mu.Lock()
	defer k.mu.Unlock()
	if old := k.leases[l.id]; old != nil { // A restored cluster may grant an ID again.
		old.endLocked(causeEnded)
	}
	l.keeper, l.ended, l.renewed = k, make(chan struct{}), make(chan struct{}, 1)
	k.leases[l.id], k.wasUsed = l, true
	k.scanWithin(l.ttl/3 - k.now().since(l.sent))
	return l
}

// scanWithin wakes the keeper unless it will scan in time anyway. The caller must hold k.mu.
func (k *keeper) scanWithin(d time.Duration) {
	if k.nextScan.IsZero() || k.nextScan.Sub(k.monotonic()) > d {
		signal(k.wake)
	}
}

func (k *keeper) run(ctx context.Context) {
	var senders sync.WaitGroup
	defer senders.Wait()
	for {
		renewals, next := k.scan()
		for _, n := range renewals {
			senders.Go(func() { k.send(ctx, n) })
		}
		if k.wait(ctx, next, k.wake); ctx.Err() != nil {
			return
		}
	}
}

// scan ends the unsafe leases of locks, and returns the renewals to send and the time until the next scan.
// Each TTL has its own renewal, so that a short lease never waits for the long timeout of another lease.
func (k *keeper) scan() (renewals map[time.Duration]*renewal, next time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.leases) == 0 && k.open == 0 && !k.wasUsed {
		k.nextScan = time.Time{}
		k.client.roundTrip.set(0) // No renewal would correct an outlier.
		return nil, time.Hour
	}
	k.wasUsed = false
	now, next := k.now(), clockCheckInterval
	renewals = map[time.Duration]*renewal{}
	for _, l := range k.leases {
		if l.expireLocked(now); l.cause != "" || l.dueIn(now) > 0 {
			continue
		}
		if l.renewal != nil {
			k.markLate(l.renewal)
		}
		if renewals[l.ttl] == nil {
			renewals[l.ttl] = k.newRenewal(l.ttl, now)
		}
	}
	for _, l := range k.leases {
		isFree := l.renewal == nil || l.renewal.isLate.Load()
		if n := renewals[l.ttl]; n != nil && isFree && now.since(l.sent) >= l.ttl/6 {
			n.add(l)
		}
		if next = min(next, l.dueIn(now)); l.claim.isHeld() {
			next = min(next, l.holdTimeLeft(now))
		}
	}
	k.nextScan, k.open = k.monotonic().Add(next), k.open+len(renewals)
	return renewals, next
}

// newRenewal allows for the last round trip, so that a slow link causes no new connections. It requires k.mu.
func (k *keeper) newRenewal(ttl time.Duration, now instant) *renewal {
	lateAfter := max(min(ttl/6, maxLateAfter), min(k.client.roundTrip.get()*5/4, ttl/3))
	return &renewal{request: request{method: "leases/keepAlive", lateAfter: lateAfter, isQuiet: true},
		ttl: ttl, sent: now, sentAt: k.monotonic(), jitter: 0.5 + rand.Float64()/2}
}

// markLate makes the next renewal use another connection. The caller must hold k.mu.
func (k *keeper) markLate(n *renewal) {
	used := n.route.Load()
	if n.isLate.Swap(true) || used == nil { // A renewal without a route waits for a login or a lookup.
		return
	}
	if k.client.members.setAside(used) {
		n.setAside = used
	}
	if !n.isQuiet {
		k.client.outages.failed(fail(ambiguous, "no response from %s within %v", used, n.lateAfter))
	}
}

// add also schedules the lease's next attempt, in case this renewal is late. It requires keeper.mu.
func (n *renewal) add(l *lease) {
	if len(n.leases) == maxLeasesPerRenewal {
		return
	}
	if l.renewal != nil {
		l.pause = l.nextPause()
	}
	l.renewal, l.retryAt = n, n.sent.plus(n.lateAfter+n.withJitter(l.nextPause()))
	n.isQuiet = n.isQuiet && l.claim.phase == claimFinished
	n.leases, n.claims = append(n.leases, l), append(n.claims, l.claimEntry())
}

func (n *renewal) withJitter(pause time.Duration) time.Duration {
	return time.Duration(n.jitter * float64(pause))
}

func (k *keeper) send(ctx context.Context, n *renewal) {
	ids, hasClaims := make([]uint64, len(n.leases)), false
	for i, l := range n.leases {
		ids[i], hasClaims = l.id, hasClaims || n.claims[i] != claimEntry{}
	}
	var result renewalResult
	n.body, n.result = object{"leases": ids}, &result
	n.body.setIf(hasClaims, "claims", n.claims)
	limit := min(n.ttl/3*2, maxRenewalTime)
	n.limit = 2 * maxRenewalTime // The limits of the steps are stricter.
	ctx, _, cancel := limitSteps(ctx, k.clock, limit, limit)
	defer cancel()
	f := k.client.attempt(ctx, renewalPool, &n.request)
	if f == nil && len(result.TTLMs) != len(ids) {
		f = fail(ambiguous, "the response to a renewal has the wrong number of leases")
	}
	// A short lease cannot wait as long as a call.
	wait := min(k.client.search.waitLimit(), n.lateAfter)
	failedAt, waiting := k.process(n, &result, f, wait)
	if len(waiting) == 0 {
		return
	}
	hasLeft := k.client.search.await(ctx, n.route.Load(), wait)
	k.mu.Lock()
	defer k.mu.Unlock()
	defer signal(k.wake)
	k.open--
	for l, retryAt := range waiting {
		if l.renewal != nil || l.retryAt != retryAt { // Another renewal has taken over.
			continue
		}
		if l.retryAt = failedAt; !hasLeft {
			l.retryAt = failedAt.plus(n.withJitter(l.pause))
		}
	}
}

// process applies the outcome of a renewal. After a response of a suspect member, the leases wait for the search.
// The renewal then stays open, and process returns these leases with the latest times of their next attempts.
func (k *keeper) process(n *renewal, result *renewalResult, f *failure,
	wait time.Duration) (now instant, waiting map[*lease]instant) {
	k.mu.Lock()
	defer k.mu.Unlock()
	defer signal(k.wake)
	now, waiting = k.now(), map[*lease]instant{}
	isNewest, isUnrenewed := false, false
	for i, l := range n.leases {
		l.expireLocked(now) // A late response must not revive a lock.
		isUnrenewed = isUnrenewed || l.cause == "" && n.sent.steady >= l.sent.steady
		switch {
		case l.cause != "":
		case f == nil:
			isNewest = n.apply(i, result) || isNewest
		case l.renewal != n: // A newer attempt has taken over.
		case f.skipsPause:
			l.renewal, l.retryAt = nil, instant{}
		case f.isSuspect:
			l.pause = l.nextPause()
			l.renewal, l.retryAt = nil, now.plus(max(wait, n.withJitter(l.pause)))
			waiting[l] = l.retryAt
		default:
			l.pause = l.nextPause()
			l.renewal, l.retryAt = nil, now.plus(n.withJitter(l.pause))
		}
	}
	if isNewest {
		k.client.roundTrip.set(k.monotonic().Sub(n.sentAt))
	}
	if n.setAside != nil {
		hasResponded := f != nil && (f.isSuspect || f.status != 0 && f.retryAfter == 0 && !f.blamesMember())
		if k.client.members.settle(n.setAside, isNewest || hasResponded && isUnrenewed); f != nil && f.isSuspect {
			k.client.search.failed(n.setAside, renewalPool)
		}
	}
	if len(waiting) == 0 {
		k.open--
	}
	return now, waiting
}

// apply processes the result for one lease. It returns false if the lease has ended, or if a renewal that was
// sent later has already been acknowledged. The caller must hold keeper.mu.
func (n *renewal) apply(i int, result *renewalResult) bool {
	l, verdict := n.leases[i], itemAt(result.Claims, i)
	isExtended := result.TTLMs[i] > 0
	if !isExtended && verdict.Status != "lost" {
		cause := causeEnded
		if l.claim.atMost > 0 { // The cluster starts counting before the client does.
			cause += ", or the maximum hold time has passed"
		}
		l.endLocked(cause)
		return false
	}
	isNewest := n.sent.steady >= l.sent.steady
	// The renewal may have crossed an acquire, a downgrade or a release.
	if n.claims[i] == l.claimEntry() && (isNewest || !isExtended) {
		l.applyVerdict(verdict)
	}
	if l.cause != "" || !isNewest {
		return false
	}
	l.renewal, l.retryAt, l.pause = nil, instant{}, 0
	if isExtended {
		isEmpty := i < len(result.Instances) && result.Instances[i] == 0
		l.sent, l.status = n.sent, leaseStatus{n.sentAt, isEmpty, uint64(itemAt(result.Sequences, i))}
		signal(l.renewed)
	}
	return true
}

// itemAt returns the zero value if the list is too short. A renewal without claims gets no verdicts.
func itemAt[T any](list []T, i int) (item T) {
	if i < len(list) {
		item = list[i]
	}
	return item
}
