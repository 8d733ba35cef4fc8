#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "client/cpp/calls/call.h"
#include "client/cpp/calls/exchange.h"
#include "client/cpp/calls/requests.h"
#include "client/cpp/held/held_locks.h"
#include "holdfast/lock.h"

namespace holdfast::sdk {

/// A call of lock() or campaign().
struct LockWish {
  std::string name;
  client::LockOptions options;
  std::optional<std::string> value = {};  ///< of a candidate
  std::function<void()> on_asked_to_resign = {};
  std::uint64_t thread = 0;               ///< zero: an asynchronous request
  std::vector<std::uint64_t> outer = {};  ///< the claims that `options.inside` stands for, the innermost last
  std::vector<LeaseId> around = {};  ///< only for deadlock reports, so it may list unrelated threads' leases
  std::vector<LeaseId> inside = {};  ///< the holds that enclose this call, which affect when it is granted
  /// Runs after a loss or a request to resign. It bypasses the executor, which the leader's work may block.
  std::function<void()> interrupt = {};
  std::string enclosing_lock = {};  ///< of the innermost `holdfast lock` that this process runs under
  bool outlasts_close = false;  ///< closing the client leaves the lock to its lease, because its work may run

  HeldLocks::Claim claim() const;
  bool is_exclusive() const { return !value && !options.shared && options.permits == 0; }
};

/// Adds the leases of the client's own locks to `around` and `inside`.
LockWish with_own_leases(LockWish request, const HeldLocks& held);

struct LockGrant {
  Token token;
  LeaseId outer_lease;  ///< not zero: the request was granted as a nested reader of this lease's hold
  bool is_run_started = false;
};

/// One attempt to acquire the lock. `wait` limits the time in the queue.
Exchange<LockGrant> ask_for_lock(const Attempt& attempt, const LockWish& request, const Claim& claim,
                                 std::optional<milliseconds> wait, bool defers_run);

}  // namespace holdfast::sdk
