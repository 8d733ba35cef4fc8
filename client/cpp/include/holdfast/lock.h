#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/end_reason.h"
#include "holdfast/result.h"
#include "holdfast/transaction.h"
#include "holdfast/types.h"

namespace holdfast::client {

class Lock;
namespace detail {
struct LockAccess;
}

struct LockOptions {
  bool queue = true;                      ///< false: try, and be told at once (kLockHeld)
  std::optional<milliseconds> wait = {};  ///< in the queue; none: as long as it takes
  milliseconds ttl =
      std::chrono::seconds(10);  ///< of the lease the lock is held under, kept alive by the client
  std::string owner = {};        ///< a label for people; empty: "HOST:PID"
  /// Asked on the calling thread at least five times a second while lock() blocks; false gives up waiting, as
  /// Client::cancel_waiting_locks() does (kCancelled). For programs of one thread that heed signals.
  std::function<bool()> keep_waiting = {};
  /// Runs once, on the client's executor, if the lock is lost or can no longer be trusted.
  std::function<void(const Error&)> on_lost = {};
  /// A wait in the queue goes on however long no member serves, for as long as `wait` says; otherwise the
  /// client's call timeout bounds that, too. What no waiting mends, such as a refused certificate, ends it.
  bool outlast_outages = false;
  /// Runs on the client's executor when such an outage has lasted for the call timeout, with the reason, and
  /// without one when it is over.
  std::function<void(const std::optional<Error>&)> on_outage = {};

  bool shared = false;        ///< beside others who share it, in the queue's order
  std::uint32_t permits = 0;  ///< a semaphore: at most this many holders. The smallest number applies
  /// Further locks, in the same mode: all of them under one token, and none before.
  std::vector<std::string> also = {};
  /// If this thread holds the lock already, through this client, it gets another guard with the same token.
  /// The lock is released with the last one. If only `shared` guards of an exclusive lock remain, the lock is
  /// downgraded to a shared lock with a new token. A coroutine re-enters a lock by passing it as `inside`.
  bool reentrant = false;
  /// If this holder is lost, nobody gets its place for so long. Never after a release.
  milliseconds lock_delay{0};
  /// Names a run, such as a day's: one claim in 30 days is granted under that name, the others get kLockHeld.
  std::string once = {};
  /// The minimum hold time: the lock stays taken for this long after the grant, even if it is released or its
  /// lease expires earlier. Zero: none. Not for campaign().
  milliseconds at_least{0};
  /// How long the cluster remembers the run `once`, from 1 s to 30 days. Zero: 30 days.
  milliseconds keep{0};
  /// The maximum hold time: the lock is lost this long after the grant, and is free when it is released or
  /// its lease has expired. Zero: none. Not for campaign().
  milliseconds at_most{0};
  /// Nests the request in this lock of the same client, and in the locks that were its `inside`. A blocking
  /// request is also nested in its thread's locks. The guard must exist until the request has started.
  const Lock* inside = nullptr;
  /// For run_once(): fail with kNotHolder instead of returning kRan if the lock was lost during the job.
  bool fail_if_lost = false;
};

/// The leases of the `holdfast lock` commands that this process runs under, the innermost first:
/// HOLDFAST_LEASE and HOLDFAST_OUTER_LEASES. Every lock request carries them, for nested locks and deadlock
/// reports.
std::vector<LeaseId> outer_leases();

/// A held lock. Releasing is the destructor's work too; a process that dies releases by its lease's end.
///
/// Nothing can stop a paused process from believing that it still holds a lock: pass token() to whatever the
/// lock protects, and let it refuse tokens smaller than the largest it has seen.
class [[nodiscard]] Lock {
 public:
  Lock(Lock&&) noexcept;
  Lock& operator=(Lock&&) noexcept;
  ~Lock();

  const std::string& name() const;
  /// The fencing token. A downgrade gives the remaining read guards a new, higher token.
  std::uint64_t token() const;
  LeaseId lease() const;
  /// True for a shared lock that uses the hold of an enclosing `holdfast lock`. lease() and token() are those
  /// of the outer hold. This guard never renews or releases that hold, and is lost when the hold ends.
  bool is_nested() const;
  /// True while no other can hold the lock: now is before (send time of the last acknowledged keepalive) +
  /// TTL, less a margin for clocks that run apart.
  bool is_safe() const;
  /// How long is_safe() stays true without a further keepalive; zero if it is not.
  milliseconds safe_for() const;
  /// Waits until the lock is lost, or for at most `limit`. Returns: true if it is lost.
  bool wait_lost(milliseconds limit) const;
  /// The cause of the loss, once wait_lost() is true. The code is kLimitExceeded for the maximum hold time.
  std::optional<Error> loss() const;

  /// As Client::transact(), with the fencing check: the cluster runs the transaction only if this guard's
  /// token still holds the lock. Errors: kNotHolder if the lock is lost or released; then neither branch ran.
  Result<TransactionResult> transact(const Transaction& transaction) const;

  /// Sets the reason for the release, and sends nothing. A guard of the blocking API that an exception
  /// destroys reports a failure without this call.
  void set_end_reason(EndReason reason);
  void mark_failed(std::string text) { set_end_reason({EndReason::Kind::kFailed, std::move(text)}); }
  bool has_end_reason() const;

  /// Releases the lock. If lease() was called, also revokes the lease. Errors: kNotHolder if it was lost
  /// before; kUnknown.
  Result<void> release();
  /// Like release(), but also clears the minimum hold time. Use it if the work never started. A `once` run
  /// stays used. Of a reentrant lock's guards, only the last one can clear the minimum hold time.
  Result<void> cancel();

 private:
  friend class CallbackClient;
  friend class Client;
  friend class Leadership;
  friend struct detail::LockAccess;
  class Impl;
  explicit Lock(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::client
