#pragma once

#include <kj/async.h>

#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "client/cpp/held/lease_state.h"
#include "client/cpp/link/engine.h"

namespace holdfast::sdk {

/// Observes the hold of another process on behalf of a nested reader. It only reads: renewing the outer lease
/// would keep the lock alive after its holder died. Must outlive the promises that it returns.
/// Thread: the I/O thread.
class OuterHold {
 public:
  OuterHold(Engine& engine, std::vector<std::string> locks, Token token, LeaseId lease);

  /// Safe for the remaining time that the leader last reported, counted from when the request was sent.
  const std::shared_ptr<LeaseState>& state() const { return state_; }

  /// Reads the remaining time of the lease. Errors: kLeaseNotFound if the hold has ended; kUnavailable.
  kj::Promise<Result<void>> refresh();
  /// Keeps state() up to date until the hold ends or is not safe. Returns: the reason.
  /// Requires: refresh() has succeeded.
  kj::Promise<Error> follow();

 private:
  kj::Promise<Error> poll_lease();
  kj::Promise<Error> await_expiry();
  kj::Promise<Error> watch_lock(const std::string& lock, std::uint64_t seen);
  kj::Promise<void> timer(Duration duration);

  Engine& engine_;
  const std::vector<std::string> locks_;
  const Token token_;
  const std::shared_ptr<LeaseState> state_;  // owners: this, the claim and its guards
  Duration request_timeout_;
};

}  // namespace holdfast::sdk
