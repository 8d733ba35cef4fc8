#pragma once

#include <optional>
#include <string>
#include <utility>

#include "base/time.h"

namespace holdfast::server {

/// Limits the log lines of a member that waits: one line for each change, and otherwise one every 10 s.
class WaitReminder {
 public:
  /// `state` describes what the member waits for. Returns: true if the caller should log a line.
  bool is_due(Instant now, std::string state) {
    if (state == state_ && now < next_) return false;
    state_ = std::move(state);
    next_ = now + kInterval;
    return true;
  }

 private:
  static constexpr milliseconds kInterval{10'000};

  std::optional<std::string> state_;
  Instant next_{};
};

}  // namespace holdfast::server
