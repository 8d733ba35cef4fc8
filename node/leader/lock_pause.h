#pragma once

#include <optional>

#include "base/logging.h"
#include "base/time.h"
#include "node/options.h"
#include "state/machine.h"

namespace holdfast::node {

/// Decides for how long a restored cluster grants no locks, so that the holders that its backup lacks can
/// stop.
///
/// The pause is replicated state from level::kLockPause on. If a member may not support that level, the
/// leader instead delays the start of its service, because many commands can pass a lock to a waiter. Ref:
/// docs/internals/design.md#the-lock-pause
class LockPause {
 public:
  LockPause(const Options& options, const state::Machine& machine, LogSink& logging)
      : options_(options), machine_(machine), logging_(logging) {}

  /// For a leader that has applied its no-op. `is_supported`: by every member.
  /// Returns: the pause for state::BeginRestored, or nothing if the leader must not serve yet.
  std::optional<milliseconds> decide(Instant now, bool is_supported);
  void stop_leading() { delayed_until_ = kNever; }
  /// When to call decide() again at the latest. kNever unless the service is delayed.
  Instant due() const { return delayed_until_; }
  bool delays_service() const { return delayed_until_ != kNever; }

 private:
  void report(milliseconds pause, milliseconds needed, bool is_replicated);

  const Options& options_;
  const state::Machine& machine_;
  LogSink& logging_;
  Instant delayed_until_ = kNever;
};

}  // namespace holdfast::node
