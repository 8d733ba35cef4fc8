#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "lock/cycles.h"
#include "lock/lock_table.h"
#include "node/node.h"
#include "rpc/call_options.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

struct ServiceContext;
class Gate;
class Pending;

/// Answered with a node::Grant when the lock is granted. A call that is dropped ends only the waiting: the
/// claim stays, and asking again meets it. Errors: of the lock table and of node::Grants.
struct AcquireLock {
  lock::Acquire acquire;
  /// locks/enqueue: a claim that has to wait is answered immediately, with the token zero.
  bool returns_when_queued = false;

  Result<void> validate() const;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

/// Answered with a node::Grant that has the token of the shared hold.
struct DowngradeLock {
  lock::Downgrade downgrade;

  Result<void> validate() const;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

struct LockDetails {
  struct Claim {
    Token token;  ///< of a holder
    LeaseId lease;
    lock::Mode mode = lock::Mode::kExclusive;
    std::string owner;
    milliseconds since{0};  ///< how long it has held, or waited
    std::string value = {};
    // Of a holder.
    bool is_asked_to_resign = false;
    std::string successor = {};
    lock::Eviction eviction = {};
    milliseconds at_least{0};  ///< what is left of its minimum hold time
  };

  std::string lock;
  std::vector<Claim> holders;
  std::vector<Claim> waiters;  ///< the next one first
  std::uint32_t permits = 0;
  milliseconds delay{0};             ///< what is left of it, after a holder was lost
  std::uint64_t first_position = 1;  ///< of `waiters`, which may continue an earlier page
  milliseconds at_least{0};          ///< what is left of a former holder's minimum hold time
  std::string at_least_owner = {};
};
struct LockList {
  std::vector<LockDetails> locks;
  Revision revision;
  PageEnd page = {};
  Revision changed = {};  ///< see rpc/stages/blocking.h
};
/// An empty name: all locks that are held or waited for.
struct ShowLocks {
  std::string lock;
  std::optional<Page> page = {};

  std::size_t cost() const { return kCostOfPage; }
  Result<LockList> read(const node::Node& node, const Gate& gate, UserId user) const;
};

struct LockReport {
  std::vector<LockDetails> locks;
  std::vector<lock::PastHolder> past;  ///< the newest first, without the lock's name
  std::vector<lock::Cycle> cycles;
  std::uint64_t digest = 0;  ///< of all above but durations
  Revision revision;
  PageEnd page = {};
  Revision changed = {};  ///< see rpc/stages/blocking.h
};
/// As ShowLocks, with more; and it can wait for a change. Its answer may be the same as before.
struct InspectLocks {
  std::string lock;
  bool holders_only = false;
  bool past = false;
  bool cycles = false;     ///< those that the lock is part of
  std::uint64_t seen = 0;  ///< it waits while the report has this digest
  milliseconds wait{0};    ///< at most, and half of the call's timeout at most
  std::optional<Page> page = {};
  bool serializable = false;

  Result<void> validate() const;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

struct HeldKeyList {
  struct Held {
    std::string key;
    LeaseId session;
    std::string session_name = {};
    std::string node = {};
    std::uint64_t lock_index = 0;
    WallTime changed{0};
  };
  std::vector<Held> keys;
  Revision revision;
  PageEnd page = {};
};
/// The locks of Consul's API.
struct ListHeldKeys {
  std::string prefix = {};
  bool serializable = false;
  std::optional<Page> page = {};

  std::size_t cost() const { return kCostOfPage; }
  Result<HeldKeyList> read(const node::Node& node, const Gate& gate, UserId user) const;
};

struct LockChecked {
  bool holds = false;
  Revision revision;
};
struct CheckLock {
  std::string lock;
  Token token;

  Result<LockChecked> read(const node::Node& node) const;
};

}  // namespace holdfast::rpc
