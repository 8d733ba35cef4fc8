#pragma once

#include <vector>

#include "base/logging.h"
#include "base/time.h"
#include "node/condition.h"

namespace holdfast::auth {
struct AccessToken;
}

namespace holdfast::rpc {

struct MemberInfo;
struct TokenRecord;

/// The limits that are close, for the status, the metrics and the log. Any client can read a member's status,
/// so a warning names no user. Only the leader reports the limits on replicated data. Thread: the loop's.
class LimitWarnings {
 public:
  /// Checks all limits, and logs the warnings that have started or ended. This scans the tokens in use.
  void update(const MemberInfo& member, Instant now, LogSink& logging);

  const std::vector<node::Condition>& active() const { return active_; }

 private:
  std::vector<node::Condition> active_;
};

/// Whether an issued token is in use and should be replaced now. A token with a short lifetime is normally
/// rotated late, so the notice is at most a fifth of the time from its first use to its expiry.
bool is_expiring(const auth::AccessToken& token, const TokenRecord& use, Instant now, WallTime wall_time);

}  // namespace holdfast::rpc
