package holdfast

import "math"

// A claimPhase is the state of the lock claim of a lease.
//
//	noClaim -> requested -> queued -> granted -> held <-> downgrading
//
// A request can be granted without being queued. A renewal can grant a claim, or move a claim back to requested
// until the application has received the lock. A release returns to noClaim, and a loss ends the lease.
type claimPhase int

const (
	noClaim          claimPhase = iota
	claimRequested              // the cluster may not have the claim
	claimQueued                 // the cluster has reported that the claim waits
	claimGranted                // the token is known, but the application has not received it
	claimHeld                   // the lease ends as soon as it is unsafe
	claimDowngrading            // like claimHeld, but the cluster may have replaced the token
)

// A claimState is what the client believes about the claim of a lease. It is guarded by keeper.mu.
type claimState struct {
	phase          claimPhase
	attempt, token uint64
	isOrdered      bool   // the request has a sequence number; remains set after the release
	notify         func() // interrupts the current step of the acquisition, or reports the loss of a held lock
}

func (s *claimState) isHeld() bool { return s.phase == claimHeld || s.phase == claimDowngrading }

// A claimEntry states the client's belief in a renewal.
type claimEntry struct {
	Attempt     uint64 `json:"attempt,omitempty"`
	Token       uint64 `json:"token,omitempty"`
	Downgrading bool   `json:"downgrading,omitempty"`
}

// A claimVerdict is the leader's response to a claimEntry.
type claimVerdict struct {
	Status string
	Token  number
}

// startClaim returns the numbers of the next acquisition. The sequence is 0 below orderLevel.
func (l *lease) startClaim(group uint64) (attempt, sequence uint64) {
	sequence = l.nextSequence()
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	l.claim = claimState{phase: claimRequested, attempt: group<<32 | l.requests, isOrdered: sequence != 0}
	return l.claim.attempt, sequence
}

// advanceClaim gives a grant to lock if more than a third of the TTL is safe, and returns the phase. Otherwise
// the keeper calls interrupt when the acquisition must call advanceClaim again. The result is noClaim if the
// lease has ended.
func (l *lease) advanceClaim(lock *Lock, interrupt func()) claimPhase {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	if l.cause != "" {
		return noClaim
	}
	l.claim.notify = interrupt
	if l.claim.phase == claimGranted && l.safeFor(l.keeper.now()) > l.ttl/3 {
		lock.token.Store(l.claim.token)
		l.claim.phase, l.claim.notify = claimHeld, lock.signalLoss
		l.keeper.scanWithin(l.ttl / 3)
	}
	return l.claim.phase
}

// recordResponse records the result of a lock request, unless a renewal has already reported the grant. A token
// of 0 means that the claim waits.
func (l *lease) recordResponse(token number) {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	switch {
	case l.claim.phase == claimGranted:
	case token == 0:
		l.claim.phase = claimQueued
	default:
		l.claim.phase, l.claim.token = claimGranted, uint64(token)
	}
}

// recordDowngrade has no effect once the release has started.
func (l *lease) recordDowngrade(token uint64, isUndecided bool) {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	if !l.claim.isHeld() {
		return
	}
	if l.claim.phase, l.claim.token = claimHeld, token; isUndecided {
		l.claim.phase = claimDowngrading
	}
}

// startRelease returns why the lease has ended, or an empty string.
func (l *lease) startRelease() string {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	l.expireLocked(l.keeper.now())
	l.claim = claimState{isOrdered: l.claim.isOrdered}
	return l.cause
}

// isReusable reports whether the lease of a released lock can serve another request. Without sequence numbers,
// a late request or a restore could revive an old claim, which the renewals would keep alive.
func (l *lease) isReusable() bool {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	return l.cause == "" && l.claim.isOrdered && l.level >= orderLevel && l.requests < math.MaxUint32
}

// The remaining methods require keeper.mu.

func (l *lease) claimEntry() claimEntry {
	switch s := &l.claim; {
	case s.phase == noClaim || l.level < orderLevel:
		return claimEntry{}
	case s.isHeld():
		return claimEntry{s.attempt, s.token, s.phase == claimDowngrading}
	}
	return claimEntry{Attempt: l.claim.attempt}
}

// applyVerdict requires that the claim's entry has not changed since the renewal was sent.
func (l *lease) applyVerdict(verdict claimVerdict) {
	switch s := &l.claim; {
	case verdict.Status == "lost":
		l.endLocked("the cluster did not confirm the claim")
	case s.phase == noClaim || s.isHeld():
	case verdict.Status == "held" && s.phase == claimGranted:
		s.token = uint64(verdict.Token)
	case verdict.Status == "held":
		s.phase, s.token = claimGranted, uint64(verdict.Token)
		s.wake()
	case verdict.Status == "absent" && s.phase != claimRequested,
		verdict.Status == "waiting" && s.phase == claimGranted:
		s.phase = claimRequested
		s.wake()
	}
}

func (s *claimState) wake() {
	if s.notify != nil {
		s.notify()
	}
}
