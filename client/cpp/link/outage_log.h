#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/time.h"

namespace holdfast::sdk {

/// Logs the start and the end of an outage, once each. A quick move to another member is not an outage.
class OutageLog {
 public:
  /// `warn` is called for a start and for an end in turn.
  explicit OutageLog(std::function<void(std::string)> warn) : warn_(std::move(warn)) {}

  void failed(const std::string& reason, Instant now);
  /// A member that has a leader has responded.
  void recovered(Instant now);
  bool is_failing() const { return failing_since_.has_value(); }
  /// A start has waited for the cluster in vain. has_waited() is true until recovered() is called.
  void waited() { has_waited_ = true; }
  bool has_waited() const { return has_waited_; }

 private:
  const std::function<void(std::string)> warn_;
  std::optional<Instant> failing_since_;
  bool is_logged_ = false;
  bool has_waited_ = false;
};

}  // namespace holdfast::sdk
