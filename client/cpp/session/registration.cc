#include "client/cpp/session/registration.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"

namespace holdfast::session {

Registration::Write Registration::due() const {
  if (state_ == State::kStopped) return Write::kNone;
  if (state_ == State::kLeasing) return Write::kRegistration;
  // The health of an instance that is not listed waits for its next registration.
  return state_ == State::kRegistered || due_ == Write::kRegistration ? due_ : Write::kNone;
}

void Registration::use(std::shared_ptr<Lease> lease) {
  lease_ = std::move(lease);
  if (!registers_again_) lease_->guard();
  if (state_ == State::kLeasing) state_ = State::kRegistering;
  due_ = Write::kRegistration;
}

void Registration::require(Write write) { due_ = std::max(due_, write); }

Registration::Request Registration::begin(Write write) {
  const Write was_due = due_ <= write ? std::exchange(due_, Write::kNone) : Write::kNone;
  return {write, lease_->id(), lease_->next_sequence(), registered_at_, was_due};
}

void Registration::succeeded(const Request& request, Revision revision) {
  if (request.write == Write::kRegistration) registered_at_ = std::max(revision, Revision(1));
  if (request.lease != lease_id() || state_ == State::kStopped) return;
  lease_->instance_confirmed(request.sequence);
  if (request.write == Write::kRegistration) state_ = State::kRegistered;
}

void Registration::failed(const Request& request, Errc error) {
  if (request.lease != lease_id() || state_ == State::kStopped) return;
  if (error == Errc::kLeaseNotFound) {
    lease_->end();
    return lease_lost();
  }
  const bool is_away =
      error == Errc::kNotHolder || error == Errc::kInstanceNotFound || error == Errc::kServiceNotFound;
  if (!is_away) return require(request.was_due);
  if (request.write == Write::kHealth) return lose(State::kRegistering);
  state_ = error == Errc::kNotHolder && registers_again_ ? State::kReplaced : State::kStopped;
}

void Registration::renewed(const Renewed& renewed) {
  if (state_ == State::kRegistered && renewed.is_instance_missing) return lose(State::kRegistering);
  const bool is_outdated = renewed.is_outdated && !HOLDFAST_SEEDED_BUG(client_ignores_restored_health);
  if (state_ == State::kReplaced || is_outdated) require(Write::kRegistration);
}

void Registration::lease_lost() {
  lease_.reset();
  if (state_ != State::kStopped) lose(State::kLeasing);
}

void Registration::lose(State next) {
  if (state_ == State::kReplaced && next == State::kRegistering) return;
  state_ = registers_again_ || !has_registered() ? next : State::kStopped;
  due_ = Write::kRegistration;
}

}  // namespace holdfast::session
