#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>

#include <atomic>
#include <memory>
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "client/cpp/owner_process.h"

namespace holdfast::sdk {

/// What a guard's owner may know of its lease, told by the I/O thread. In a forked child it is lost: whether
/// the parent still has it, nobody says there. Thread: any.
class LeaseState {
 public:
  LeaseState(LeaseId lease, Instant safe_until) : lease_(lease), safe_until_(safe_until) { owner_.claim(); }

  bool is_forked() const { return owner_.is_forked(); }

  LeaseId lease() const;
  /// Reads the clock itself: it is right also while the I/O thread has not yet woken from a stop.
  bool is_safe() const { return safe_for() > Duration(0); }
  /// Returns: zero if it is not safe.
  Duration safe_for() const;
  /// Waits until it is lost, at most `limit`. Returns: true if it is lost.
  bool wait_lost(Duration limit) const;
  std::optional<Error> loss() const;

  /// Prevents the reuse of the lease, because other code knows its ID and may attach something to it.
  void expose() const { *is_exposed_ = true; }
  bool is_exposed() const { return *is_exposed_; }

  // For the I/O thread.
  /// A separate state of the same lease, which is not safe until it is extended.
  std::shared_ptr<LeaseState> for_next_holder() const;
  /// Makes a lapse final, because the application may have seen it.
  void guard();
  /// Returns: false if a guarded lease has lapsed.
  bool extend(Instant safe_until);
  /// Another lease takes the place of one that ended.
  void renew(LeaseId lease, Instant safe_until);
  /// Nothing is safe until renew(): the lease ended, or was given up.
  void suspend();
  /// As suspend(), for good. Only the first reason counts.
  void lose(Error why);

 private:
  OwnerProcess owner_;
  // Owners: the states of all holders of the lease.
  std::shared_ptr<std::atomic<bool>> is_exposed_ = std::make_shared<std::atomic<bool>>(false);
  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;
  // Guarded by mutex_.
  LeaseId lease_;
  Instant safe_until_;
  bool is_guarding_ = false;
  std::optional<Error> lost_;
};

}  // namespace holdfast::sdk
