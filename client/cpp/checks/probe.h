#pragma once

#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/result.h"
#include "base/time.h"
#include "holdfast/health_check.h"

namespace holdfast::sdk {

using CheckClock = std::chrono::steady_clock;

/// How long one run may wait: until its deadline, or until the checker is closed.
struct RunLimit {
  CheckClock::time_point deadline = {};
  const std::atomic<bool>* is_closed = nullptr;

  /// Returns: how long the next wait may be, short enough to notice a close; zero: the run is over.
  milliseconds slice() const;
};

/// Of a host's addresses, which are numeric, those that are not link-local.
/// Errors: kPermissionDenied if none is left.
Result<std::vector<std::string>> without_link_local(std::vector<std::string> addresses);

/// The check of one instance, a run at a time. What cannot be interrupted, the lookup of a name and the
/// user's function, runs on a thread of its own, and is not started again before it has returned.
/// Thread: one at a time.
class Probe {
 public:
  /// Errors: kInvalidArgument.
  static Result<void> validate(const client::Instance& instance, const client::CheckerOptions& options);

  /// Requires: validate(); `options` outlives it.
  Probe(std::string service, const client::Instance& instance, const client::CheckerOptions& options);

  /// Blocks for at most the check's timeout.
  client::CheckResult run(const std::atomic<bool>& is_closed);

 private:
  Result<client::CheckResult> attempt(const RunLimit& limit);
  Result<std::vector<std::string>> find_addresses(const RunLimit& limit);
  Result<client::CheckResult> call_address(const std::vector<std::string>& addresses,
                                           const RunLimit& limit) const;
  Result<client::CheckResult> run_command(const std::string& address, const RunLimit& limit) const;
  Result<client::CheckResult> call_function(const RunLimit& limit);
  /// "`what` within 2s".
  Error timed_out(const std::string& what) const;

  const std::string service_;
  const std::string id_;
  const client::HealthCheck check_;
  const Endpoint target_;
  const client::CheckerOptions& options_;
  std::future<Result<std::vector<std::string>>> lookup_;
  std::future<client::CheckResult> function_call_;
};

}  // namespace holdfast::sdk
