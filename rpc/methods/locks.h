#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lock/cycles.h"
#include "lock/lock_table.h"
#include "rpc/method.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

class ParkedCalls;

/// Answered with a node::Grant when the lock is granted. A call that is dropped ends only the waiting: the
/// claim stays, and asking again meets it. Errors: of the lock table and of node::Grants.
struct AcquireLock {
  lock::Acquire acquire;
  /// locks/enqueue: a claim that has to wait is answered immediately, with the token zero.
  bool returns_when_queued = false;

  using Declaration = Declare<"acquire_lock", node::Grant, Limits::kOperation, Filter::kNone, Has::kAudit>;
  Route route() const {
    return Route::write(IfLost::kRepeat,
                        acquire.queue && !returns_when_queued ? Route::kWaitsForLock : Route::kNoFlags);
  }
  void add_uses(Uses& uses) const { state::OperationTraits<lock::Acquire>::add_uses(acquire, uses); }
  void audit(AuditRecord& record) const { record.lease(acquire.lease); }
  Result<void> validate() const { return state::OperationTraits<lock::Acquire>::validate(acquire); }
  void start(node::Node& node, Proposer& proposer, Duration within, Pending pending) const;
};

/// Answered with a node::Grant that has the token of the shared hold.
struct DowngradeLock {
  lock::Downgrade downgrade;

  using Declaration = Declare<"downgrade_lock", node::Grant, Limits::kOperation, Filter::kNone>;
  Route route() const { return Route::write(IfLost::kRepeat); }
  void add_uses(Uses& uses) const { state::OperationTraits<lock::Downgrade>::add_uses(downgrade, uses); }
  Result<void> validate() const { return state::OperationTraits<lock::Downgrade>::validate(downgrade); }
  void start(Proposer& proposer, Duration within, Pending pending) const;
};

template <>
struct Write<state::CancelAcquire>
    : DeclareWrite<"cancel_acquire", state::CancelAcquire, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kRepeat, Route::kRelease); }
  void audit(AuditRecord& record) const { record.lease(request.lease); }
};

template <>
struct Write<state::ReleaseLock>
    : DeclareWrite<"release_lock", state::ReleaseLock, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered | Route::kRelease); }
  void audit(AuditRecord& record) const { record.fencing_token(request.token); }
};

template <>
struct Write<lock::Unlock>
    : DeclareWrite<"unlock", lock::Unlock, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const { record.fencing_token(request.token); }
};

template <>
struct Write<state::Proclaim> : DeclareWrite<"proclaim", state::Proclaim, state::Done, Limits::kOperation> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
};

template <>
struct Write<state::AskToResign>
    : DeclareWrite<"ask_to_resign", state::AskToResign, state::Done, Limits::kOperation> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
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
    Revision value_revision = {};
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

  using Declaration =
      Declare<"show_locks", LockList, Limits::kMessageSize, Filter::kInRead, Has::kWaitsFor, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kLeader); }
  void add_uses(Uses& uses) const {
    lock.empty() ? uses.login() : uses.names(How::kRead, What::kLocks, lock);
  }
  node::Subject waits_for(SubjectStorage&) const { return {node::Subject::Kind::kLocks, nullptr, lock}; }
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

  using Declaration =
      Declare<"inspect_locks", LockReport, Limits::kValidated, Filter::kInRead, Has::kWaitsFor>;
  Route route() const;
  void add_uses(Uses& uses) const {
    lock.empty() ? uses.login() : uses.names(How::kRead, What::kLocks, lock);
  }
  node::Subject waits_for(SubjectStorage& storage) const;
  Result<void> validate() const;
  void start(const node::Node& node, const Gate& gate, ParkedCalls& parked, Pending pending) const;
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

  using Declaration =
      Declare<"list_held_keys", HeldKeyList, Limits::kMessageSize, Filter::kInRead, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.login(); }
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

  using Declaration = Declare<"check_lock", LockChecked, Limits::kValidated, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember); }
  void add_uses(Uses& uses) const { uses.names(How::kRead, What::kLocks, lock); }
  Result<void> validate() const { return state::check_name("the lock's name", lock); }
  Result<LockChecked> read(const node::Node& node) const;
};

}  // namespace holdfast::rpc
