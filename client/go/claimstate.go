package holdfast

import (
	"math"
	"time"
)

// A claimPhase is the state of the lock claim of a lease.
//
//	noClaim -> requested -> queued -> granted -> held <-> downgrading
//
// A request can be granted without being queued. A renewal can grant a claim, or move a claim back to requested
// until the application has received the lock. A release returns to noClaim, and a loss ends the lease. An
// idle lease is in the phase finished.
type claimPhase int

const (
	noClaim          claimPhase = iota
	claimRequested              // the cluster may not have the claim
	claimQueued                 // the cluster has reported that the claim waits
	claimGranted                // the token is known, but the application has not received it
	claimHeld                   // the lease ends as soon as it is unsafe
	claimDowngrading            // like claimHeld, but the cluster may have replaced the token
	claimFinished               // the lease ends unless renewals keep confirming that it has no claim
)

// A claimState is what the client believes about the claim of a lease. It is guarded by keeper.mu.
type claimState struct {
	phase          claimPhase
	attempt, token uint64
	runToken       uint64        // the token for which the cluster has recorded a deferred run
	accepted       instant       // when the application received the lock
	atMost         time.Duration // the maximum hold time, or 0
	notify         func()        // interrupts the current step of the acquisition, or reports the end of the lease
}

// reset keeps only what an idle lease needs.
func (s *claimState) reset() { *s = claimState{attempt: s.attempt} }

func (s *claimState) isHeld() bool { return s.phase == claimHeld || s.phase == claimDowngrading }

// A claimEntry states the client's belief in a renewal.
type claimEntry struct {
	Attempt     uint64 `json:"attempt,omitempty"`
	Token       uint64 `json:"token,omitempty"`
	Downgrading bool   `json:"downgrading,omitempty"`
	Finished    bool   `json:"finished,omitempty"`
}

// A claimVerdict is the leader's response to a claimEntry.
type claimVerdict struct {
	Status string
	Token  number
}

// startClaim returns the numbers of the next acquisition.
func (l *lease) startClaim(group uint64) (attempt, sequence uint64) {
	sequence = l.nextSequence()
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	l.claim = claimState{phase: claimRequested, attempt: group<<32 | sequence}
	return l.claim.attempt, sequence
}

// advanceClaim gives a grant to lock if more than a third of the TTL is safe and a deferred run has started.
// Otherwise the keeper calls interrupt when the acquisition must call advanceClaim again. The result is the
// phase, or noClaim if the lease has ended.
func (l *lease) advanceClaim(lock *Lock, defersRun bool, interrupt func()) claimPhase {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	if l.cause != "" {
		return noClaim
	}
	l.claim.notify = interrupt
	isReady := l.claim.phase == claimGranted && (!defersRun || l.claim.runToken == l.claim.token)
	if now := l.keeper.now(); isReady && l.safeFor(now) > l.ttl/3 {
		l.accept(lock)
		l.keeper.scanWithin(l.holdTimeLeft(now))
	}
	return l.claim.phase
}

// tokenWithoutRun returns the token of an undelivered grant for which recordRun has not been called, or 0.
func (l *lease) tokenWithoutRun() uint64 {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	if l.claim.phase != claimGranted || l.claim.runToken == l.claim.token {
		return 0
	}
	return l.claim.token
}

func (l *lease) recordRun(token uint64) {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	if l.claim.phase == claimGranted {
		l.claim.runToken = token
	}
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

// finishClaim makes the lease idle. The keeper calls ended when the lease ends.
func (l *lease) finishClaim(ended func()) {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	l.claim.reset()
	l.claim.phase, l.claim.notify = claimFinished, ended
}

// isReusable reports whether the lease of a released lock can serve another request.
func (l *lease) isReusable() bool {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	return l.cause == "" && l.pins == 0 && l.requests < math.MaxUint32
}

// The remaining methods require keeper.mu.

// accept delivers the claim's token to the first handle of a hold.
func (l *lease) accept(lock *Lock) {
	lock.token.Store(l.claim.token)
	lock.handles = []*Lock{lock}
	l.claim.phase, l.claim.notify = claimHeld, lock.signalLoss
	l.claim.accepted, l.claim.atMost = l.keeper.now(), lock.atMost
}

// holdTimeLeft returns the time until a held lock is lost without a renewal.
func (l *lease) holdTimeLeft(now instant) time.Duration {
	if l.claim.atMost == 0 {
		return l.safeFor(now)
	}
	return min(l.safeFor(now), l.claim.atMost-now.since(l.claim.accepted))
}

func (l *lease) claimEntry() claimEntry {
	switch s := &l.claim; {
	case s.phase == noClaim:
		return claimEntry{}
	case s.isHeld():
		return claimEntry{Attempt: s.attempt, Token: s.token, Downgrading: s.phase == claimDowngrading}
	}
	return claimEntry{Attempt: l.claim.attempt, Finished: l.claim.phase == claimFinished}
}

// applyVerdict requires that the claim's entry has not changed since the renewal was sent.
func (l *lease) applyVerdict(verdict claimVerdict) {
	switch s := &l.claim; {
	case verdict.Status == "lost":
		l.endLocked("the cluster did not confirm the claim")
	case s.phase == noClaim || s.phase == claimFinished || s.isHeld():
	case verdict.Status == "held" && s.phase == claimGranted:
		s.token = uint64(verdict.Token)
	case verdict.Status == "held":
		s.phase, s.token = claimGranted, uint64(verdict.Token)
		s.wake()
	case verdict.Status == "absent" && s.phase != claimRequested,
		verdict.Status == "waiting" && s.phase == claimGranted:
		s.phase, s.runToken = claimRequested, 0
		s.wake()
	}
}

func (s *claimState) wake() {
	if s.notify != nil {
		s.notify()
	}
}
