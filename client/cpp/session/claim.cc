#include "client/cpp/session/claim.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"

namespace holdfast::session {

void Claim::use(std::shared_ptr<Lease> lease, bool is_reused) {
  lease_ = std::move(lease);
  is_lease_reused_ = is_reused;
  sequence_ = lease_->next_sequence();
  has_requested_ = false;
  forget_grant(State::kRequesting);
  publish();
}

void Claim::request_sent() {
  has_requested_ = true;
  ++open_requests_;
}

bool Claim::rejected(Errc error) {
  if (state_ != State::kRequesting && state_ != State::kWaiting) return false;
  // A reused lease may belong to the client's previous user.
  const bool is_foreign = error == Errc::kPermissionDenied && is_lease_reused_ && open_requests_ == 0;
  if (!is_foreign && error != Errc::kLeaseNotFound) return true;
  state_ = State::kRestarting;
  return false;
}

/// The cluster has applied the request, so a late copy is a repetition and creates no claim.
bool Claim::finish_rejected(Errc error, Instant now) {
  return error == Errc::kLockHeld && !token_ && open_requests_ == 0 && released(now);
}

void Claim::queued() {
  if (state_ == State::kRequesting) state_ = State::kWaiting;
}

void Claim::granted(Token token, Instant now, bool is_run_started) {
  if (state_ != State::kRequesting && state_ != State::kWaiting && state_ != State::kGranted) return;
  state_ = State::kGranted;
  token_ = token;
  give_back_at_ = std::min(give_back_at_, now + lease_->ttl());
  if (is_run_started) run_token_ = token;
}

void Claim::run_started() {
  if (state_ != State::kStartingRun) return;
  state_ = State::kGranted;
  run_token_ = token_;
}

bool Claim::run_rejected(Errc error) {
  if (state_ != State::kStartingRun) return false;
  if (error == Errc::kLockHeld) {
    open_requests_ = 0;
    return true;
  }
  may_have_lost_grant_ = true;
  state_ = State::kRestarting;
  return false;
}

Cleanup Claim::granted_nested() {
  open_requests_ = 0;
  state_ = State::kRestarting;
  return {withdraw().lease};
}

void Claim::accept_nested(Token token) {
  state_ = State::kHeld;
  token_ = token;
}

/// A grant can arrive long after it was made, and the work needs time for a renewal.
bool Claim::accept(Instant now) {
  if (state_ != State::kGranted) return false;
  if (lease_->safe_for(now) > Duration(lease_->ttl()) / 3) {
    state_ = defers_run_ && run_token_ != token_ ? State::kStartingRun : State::kHeld;
    publish();
  } else if (now >= give_back_at_) {
    state_ = State::kRestarting;
  }
  return state_ == State::kHeld;
}

void Claim::renewed(const Renewed& renewed, Instant now) {
  // The response to locks/startRun may come from a cluster that a restore has replaced.
  if (state_ == State::kStartingRun && renewed.claim.status != ClaimStatus::kNone &&
      renewed.claim.token != token_)
    return forget_grant(State::kRequesting);
  switch (renewed.claim.status) {
    case ClaimStatus::kHeld:
      if (!HOLDFAST_SEEDED_BUG(client_ignores_a_grant_in_a_renewal)) granted(renewed.claim.token, now);
      break;
    case ClaimStatus::kWaiting:
      // Either the renewal crossed the grant, or a restore has undone it. The request reveals which.
      state_ == State::kGranted ? forget_grant(State::kRequesting) : queued();
      break;
    case ClaimStatus::kAbsent:
      if (state_ == State::kWaiting || state_ == State::kGranted) forget_grant(State::kRequesting);
      break;
    case ClaimStatus::kNone:
    case ClaimStatus::kLost:
      break;
  }
}

void Claim::lost() {
  if (state_ == State::kHeld) state_ = State::kLost;
  if (is_pending() && lease_) state_ = State::kRestarting;
}

/// A lost hold is not cancelled, because that would skip its lock delay.
Cleanup Claim::withdraw() {
  Cleanup cleanup;
  if (lease_ && lease_->state() != Lease::State::kEnded) cleanup.lease = lease_->id();
  if (state_ == State::kReleasing) {
    cleanup.first = Cleanup::First::kRelease;
  } else if (state_ != State::kLost && state_ != State::kFinished && has_requested_) {
    cleanup.first = Cleanup::First::kCancel;
    cleanup.sequence = sequence_;
  }
  if (std::exchange(open_requests_, 0) > 0) may_have_lost_grant_ = true;
  lease_.reset();
  state_ = state_ == State::kRestarting ? State::kLeasing : State::kFinished;
  return cleanup;
}

void Claim::set_downgrade(Downgrade downgrade, Token token) {
  downgrade_ = downgrade;
  if (downgrade == Downgrade::kDone) token_ = token;
  publish();
}

void Claim::maximum_hold_ended() {
  if (state_ != State::kHeld) return;
  lease_->end();
  state_ = State::kLost;
}

void Claim::begin_release() {
  state_ = State::kReleasing;
  publish();
}

bool Claim::released(Instant now) {
  state_ = State::kFinished;
  if (lease_) lease_->believe({.attempt = attempt_, .is_finished = true});
  return lease_ && lease_->is_reusable(now);
}

/// Tells the lease what its renewals must state.
void Claim::publish() {
  if (!lease_) return;
  if (state_ > State::kHeld) return lease_->believe({});
  const Token received = state_ == State::kHeld ? token_ : Token();
  lease_->believe({attempt_, received, downgrade_ == Downgrade::kUncertain});
}

void Claim::forget_grant(State next) {
  state_ = next;
  token_ = {};
  run_token_ = {};
  give_back_at_ = kNever;
}

}  // namespace holdfast::session
