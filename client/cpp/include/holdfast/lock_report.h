#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/end_reason.h"
#include "holdfast/result.h"
#include "holdfast/types.h"

/// Locks as they are seen, and handled, from outside.
namespace holdfast::client {

struct InspectOptions {
  bool holders_only = false;  ///< without the queues
  bool past = false;          ///< with its last 20 holders; needs the lock's name
  bool cycles = false;        ///< with the programs that wait for each other
  bool serializable = false;  ///< reads the member's own state, which needs no quorum and may be stale
};

struct PastHolder {
  enum class Ending {
    kReleased,
    kLost,   ///< with its lease, or because the holder lost contact
    kFreed,  ///< by an operator, at once
  };
  std::uint64_t token = 0;
  std::string mode;
  std::string owner;
  milliseconds waited{0};
  milliseconds held{0};
  std::chrono::sys_time<milliseconds> ended = {};  ///< by the cluster's clock
  Ending ending = Ending::kReleased;
  std::string unlocked_by = {};  ///< empty: it was not
  std::string unlocked_why = {};
  std::string once = {};  ///< the name of its run, if it had one
  EndReason reason = {};
};

/// One waiter of a cycle.
struct Blocked {
  std::string lock;
  LeaseId lease;
  std::string owner;
  std::string blocker;  ///< the owner of the claim that it waits for: a holder, or a waiter ahead
};

struct LockReport {
  std::vector<LockInfo> locks;
  std::vector<PastHolder> past = {};  ///< the newest first
  /// In each, every waiter waits for the program of the next, and the last for that of the first.
  std::vector<std::vector<Blocked>> cycles = {};
  std::uint64_t digest = 0;  ///< of all above but durations
};

/// A report whenever it differs from the last. Several changes may come as one. It goes on through outages,
/// and says nothing meanwhile. Thread: one at a time.
class [[nodiscard]] LockWatch {
 public:
  LockWatch(LockWatch&&) noexcept;
  LockWatch& operator=(LockWatch&&) noexcept;
  ~LockWatch();

  /// The first call returns the locks as they are.
  /// Errors: kCancelled (the client was closed), or a missing permission.
  Result<LockReport> next();
  /// Returns: nullopt if nothing has changed within `limit`.
  Result<std::optional<LockReport>> next(milliseconds limit);

 private:
  friend class CallbackClient;
  friend class Client;
  friend class LeaderWatch;
  class Impl;
  explicit LockWatch(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;  // owners: this, and briefly an asynchronous read
};

/// A lock of Consul's API, which is a key that a session holds.
struct HeldKey {
  std::string key;
  LeaseId session;  ///< the session's lease
  std::string session_name;
  std::string node;
  std::uint64_t lock_index = 0;                      ///< how often the key has been acquired
  std::chrono::sys_time<milliseconds> changed = {};  ///< the key's last change, normally its acquisition
};

struct HeldKeyOptions {
  std::string prefix = {};
  bool serializable = false;  ///< reads the member's own state, which needs no quorum and may be stale
};

struct UnlockOptions {
  std::uint64_t token = 0;  ///< of one holder; zero: all
  /// Frees the lock, and ends a delay, although the holder may still be at work. Otherwise the lock is free
  /// when the holder's lease has run out.
  bool now = false;
  std::string by = {};  ///< a label for people; the name of a user who is logged in is recorded too
  std::string why = {};
};

}  // namespace holdfast::client
