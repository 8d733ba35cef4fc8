#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "holdfast/registration.h"
#include "holdfast/result.h"
#include "holdfast/types.h"

namespace holdfast::client {

struct CheckerOptions {
  /// What a HealthCheck::Kind::kExec runs, as in RegisterOptions. The command has the instance in
  /// HOLDFAST_SERVICE, _INSTANCE, _HOST, _ADDRESS and _PORT.
  std::string command = {};
  std::function<CheckResult()> function = {};
  std::size_t at_once = 64;  ///< so many checks may run at a time, each on a thread
  /// Off: a check of a link-local address fails without a call. Clouds serve a machine's credentials there.
  bool calls_link_local = false;
  /// Runs on a thread of the checker when a result() has changed. It must not block or call the checker.
  std::function<void()> on_change = {};
};

/// Runs the tcp, http and exec checks of one service's instances again and again: docs/guides/services.md. It
/// knows no cluster. A Registration has its own; this is for checking the instances of others. Thread: any.
class Checker {
 public:
  explicit Checker(std::string service, CheckerOptions options = {});
  /// As close(), unless that was called.
  ~Checker();
  Checker(const Checker&) = delete;
  Checker& operator=(const Checker&) = delete;

  /// Goes on undisturbed if it checks that id already, with the same address, ports and check.
  /// Errors: kInvalidArgument: the check cannot be run; kUnavailable: no thread could be started.
  Result<void> start(const Instance& instance);
  void stop(const std::string& id);
  /// Returns: its health, with the note of the run that changed it; nullopt until enough runs agree.
  std::optional<CheckResult> result(const std::string& id) const;
  /// Ends all checks; on_change does not run after it. Waits for at most `limit` until commands are killed
  /// and the function has returned.
  void close(milliseconds limit = std::chrono::seconds(1));

 private:
  class State;
  const std::shared_ptr<State> state_;  // owners: this and its threads
};

}  // namespace holdfast::client
