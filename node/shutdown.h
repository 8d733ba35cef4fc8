#pragma once

#include <functional>
#include <optional>
#include <string>

#include "node/checkpoint/checkpointer.h"
#include "node/driver.h"
#include "node/membership_calls.h"
#include "node/proposals.h"

namespace holdfast::node {

/// The steps of Node::stop(). The transfer and the draining are each limited to an election timeout.
///
///     begin() --> transferring the leadership --drain()--> draining --finish()--> the last checkpoint
class Shutdown {
 public:
  /// Fails the calls that wait for anything but a log entry.
  using FailCalls = std::function<void(const Error&)>;

  Shutdown(Duration election_timeout, Driver& driver, Proposals& proposals, MembershipCalls& membership_calls,
           Checkpointer& checkpointer, FailCalls fail_calls)
      : election_timeout_(election_timeout),
        driver_(driver),
        proposals_(proposals),
        membership_calls_(membership_calls),
        checkpointer_(checkpointer),
        fail_calls_(std::move(fail_calls)) {}

  /// `done` runs when the last checkpoint is durable.
  void begin(Instant now, Callback<void()> done);
  /// From now on, only the writes that are already in the log are awaited.
  void drain(Instant now);
  bool is_drained() const { return is_draining_ && !proposals_.anybody_waits(); }
  /// Fails all remaining calls and writes the last checkpoint.
  void finish();
  /// Node::withdraw(): skips all of these steps, and writes nothing.
  void withdraw(std::string reason);

  /// The reason that was passed to withdraw().
  const std::optional<std::string>& withdrawal() const { return withdrawal_; }
  bool has_begun() const { return has_begun_; }
  /// When finish() is due at the latest.
  Instant due() const { return deadline_; }
  Error error() const;

 private:
  void fail_all();

  const Duration election_timeout_;
  Driver& driver_;
  Proposals& proposals_;
  MembershipCalls& membership_calls_;
  Checkpointer& checkpointer_;
  const FailCalls fail_calls_;

  bool has_begun_ = false;
  bool is_draining_ = false;
  std::optional<std::string> withdrawal_;
  Instant deadline_ = kNever;
  Callback<void()> done_;
};

}  // namespace holdfast::node
