#pragma once

#include <cstdint>
#include <string>

namespace holdfast::client {

/// Why a lock is released or an instance is deregistered. A reason changes only what the cluster reports. See
/// docs/operating/runbook.md#events.
struct EndReason {
  enum class Kind : std::uint8_t {
    kFinished,  ///< also for a requested stop
    kFailed,
    kLostContact,  ///< the work was stopped because its lease could not be renewed in time
  };

  Kind kind = Kind::kFinished;
  std::string text = {};  ///< for people; the cluster keeps 200 bytes

  /// True for an ordinary end, for which nothing is sent.
  bool empty() const { return kind == Kind::kFinished && text.empty(); }
};

}  // namespace holdfast::client
