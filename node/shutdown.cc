#include "node/shutdown.h"

#include <utility>

namespace holdfast::node {

void Shutdown::begin(Instant now, Callback<void()> done) {
  if (withdrawal_) return done();
  has_begun_ = true;
  done_ = std::move(done);
  deadline_ = now + election_timeout_;
  const bool has_successor = driver_.role() == raft::Role::kLeader && driver_.membership().voters.size() > 1;
  // The core rejects a second transfer. The shutdown then waits for the first.
  if (has_successor &&
      (driver_.transfer_leadership({}, raft::Handover::kShutdown) || driver_.status().transferring))
    return;
  drain(now);
}

void Shutdown::drain(Instant now) {
  is_draining_ = true;
  deadline_ = now + election_timeout_;
  proposals_.refused(error());
  fail_calls_(error());
}

void Shutdown::finish() {
  is_draining_ = false;
  deadline_ = kNever;
  if (!done_) return;
  fail_all();
  checkpointer_.finish(std::exchange(done_, {}));
}

void Shutdown::withdraw(std::string reason) {
  has_begun_ = true;
  withdrawal_ = std::move(reason);
  Callback<void()> done = std::exchange(done_, {});
  fail_all();
  driver_.withdraw();
  if (done) done();
}

Error Shutdown::error() const {
  return {Errc::kStopping, "this member " + withdrawal_.value_or("is stopping; use another member"), {}};
}

void Shutdown::fail_all() {
  proposals_.give_up(error(),
                     {Errc::kUnknown, "this member is stopping; the write may still take effect", {}});
  fail_calls_(error());
  membership_calls_.fail_all(error());
}

}  // namespace holdfast::node
