#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/changed_rows.h"
#include "base/ids.h"
#include "base/memory_meter.h"
#include "base/result.h"
#include "base/time.h"
#include "lock/change.h"
#include "lock/claim.h"
#include "lock/claim_groups.h"
#include "lock/past_holders.h"
#include "lock/runs.h"
#include "lock/wait_index.h"

/// Named locks, held under leases. The queue of a lock is strictly in commit order. When a claim goes, the
/// same command grants the lock to the first waiters, as far as they fit beside its holders: nobody barges
/// in, and only those are woken. lock/nesting.h has the exception for nested requests.
///
///     (nothing) --acquire: it fits, and nobody waits--> held --release | cancel | lease ends--> (nothing)
///         |                                             ^  |
///         +--acquire, queue--> waiting --first, fits----+  +--with a delay or a minimum hold time--> lost
///                                 +--cancel | wait over | lease ends | its run was made--> (nothing)
///
/// A claim on several locks is in each under one ticket or token, and takes every step in all of them.
namespace holdfast::lock {

class LockTable {
 public:
  using Table = std::map<std::string, Lock, std::less<>>;
  using IsLive = lock::IsLive;
  using Moment = ApplyContext;

  /// Where a lease's claim on one lock is found.
  struct Claim {
    bool holds = false;
    std::uint64_t number = 0;  ///< the token if it holds, else the ticket
    friend auto operator<=>(const Claim&, const Claim&) = default;
  };
  using Claims = std::map<std::string, Claim, std::less<>>;

  /// Asks for a lock. Asking again for the same (lock, lease):
  ///   - the same attempt: the holder's token, or the waiter's position, and nothing changes;
  ///   - a newer attempt: takes the claim over with its place or token. A waiter also takes the new value and
  ///     deadline, and the older attempt gets kCancelled;
  ///   - an older attempt: kCancelled. A try while the lease waits: kLockHeld. Nothing changes.
  /// Requires: the lease is live; `ticket` is new and above all others.
  /// Errors: kLockHeld (a try, or its run was made; says by whom), kCancelled, kInvalidArgument (permits
  /// are mixed with other modes, or the lease has a claim on the lock with other terms or another owner),
  /// kUnavailable (during a pause, the request cannot queue).
  Result<Acquired> acquire(const Acquire& acquire, Ticket ticket, const Moment& moment,
                           std::vector<Change>& changes);
  /// For a request that was applied before. Like acquire(), but never creates a claim.
  /// Errors: as acquire(); if the lease has no claim on the lock, see finished().
  Result<Acquired> repeat(const Acquire& acquire, const Moment& moment, std::vector<Change>& changes);
  /// Cancels every claim of the lease.
  void cancel_all(LeaseId lease, const Moment& moment, std::vector<Change>& changes);
  /// Ends the claim of exactly that attempt, if any: leaves the queue, or releases without a minimum hold
  /// time. It cannot stop an acquire that is committed later: the lease's sequence number does that.
  void cancel(std::string_view lock, LeaseId lease, std::uint64_t attempt, const Moment& moment,
              std::vector<Change>& changes);
  /// A leader's release passes the queue for `successor`, or else for the one that it was asked to resign
  /// for, if that candidate waits.
  /// Errors: kNotHolder if that token does not hold the lock (also when nobody does); then nothing changed.
  Result<void> release(std::string_view lock, Token token, const Moment& moment, std::vector<Change>& changes,
                       std::string_view successor = {});
  /// Removes a waiter whose time is over, ends a delay, or evicts a holder after its maximum hold time. Does
  /// nothing if the claim has moved on, or its deadline is still to come.
  void time_out(const OverdueWaiter& waiter, const Moment& moment, std::vector<Change>& changes);
  /// Ends at most `most` claims of a lease that has ended. Returns: how many. Waiters of other dead
  /// leases that a grant passes over on the way are removed too and not counted: each is passed once.
  std::size_t end_lease(LeaseId lease, std::size_t most, const Moment& moment, std::vector<Change>& changes);

  // The pause after a restore, during which any lock may have a holder that the table does not list.

  /// Requests queue, but nothing is granted until resume_if_due() is called at or after `until`.
  void pause(ClusterTime until) { paused_until_ = until; }
  void resume_if_due(const Moment& moment, std::vector<Change>& changes);
  const std::optional<ClusterTime>& paused_until() const { return paused_until_; }
  /// Errors: kUnavailable for a try whose result cannot be known. Requires: grants are paused.
  Result<void> check_during_pause(const Acquire& acquire, ClusterTime now) const;

  // What is done to holders: lock_table_holders.cc.

  /// Changes the value of a leader. Errors: kNotHolder; kInvalidArgument (the holder is no candidate).
  /// With a `revision`, a value of that or a later revision is kept.
  Result<void> proclaim(std::string_view lock, Token token, const std::string& value, const Moment& moment,
                        std::vector<Change>& changes, Revision revision = {});
  /// Notes it for the leader to see; it leads until it releases. `token`: zero: any leader.
  /// Errors: as proclaim(); kInvalidArgument also if `successor` is not empty and no such candidate waits.
  Result<void> ask_to_resign(std::string_view lock, Token token, const std::string& successor,
                             const Moment& moment, std::vector<Change>& changes);
  /// Returns: the token of the shared hold, also for a repeated request.
  /// Errors: kNotHolder; kInvalidArgument (a permit or a candidate).
  Result<Token> downgrade(const Downgrade& downgrade, const Moment& moment, std::vector<Change>& changes);
  /// Succeeds without an effect if the run is already recorded for this holder.
  /// Errors: kNotHolder; kLockHeld (another holder has started the run); kInvalidArgument (no run).
  Result<void> start_run(const StartRun& start, const Moment& moment, std::vector<Change>& changes);
  /// Each holder gets a change kUnlocked: its lease must not be renewed. At once, it also ends delays.
  /// Errors: kNotHolder.
  Result<void> unlock(const Unlock& unlock, const Moment& moment, std::vector<Change>& changes);

  // What is read, and the checkpoint: lock_table_rows.cc.

  /// Returns: null if it has no claim and no delay.
  const Lock* find(std::string_view lock) const;
  /// Returns: null unless that token holds the lock.
  const Holder* find_holder(std::string_view lock, Token token) const;
  const Table& all() const { return locks_; }
  std::size_t held() const { return held_; }        ///< locks that have a holder
  std::size_t waiters() const { return waiters_; }  ///< in all queues
  /// The lease's claims, in order of the locks' names; null if none.
  const Claims* attached_to(LeaseId lease) const;
  const std::map<LeaseId, Claims>& by_lease() const { return by_lease_; }
  /// Returns: null if the lease has no claim on the lock.
  const Claim* claim_of(std::string_view lock, LeaseId lease) const;
  /// All locks of the claim, in order; `lock` is one of them.
  std::vector<std::string> locks_of(std::string_view lock, Claim claim) const;
  const WaitIndex& waits() const { return waits_; }
  const ClaimGroups& groups() const { return groups_; }
  /// The lease holds a lock that an operator has unlocked.
  bool is_evicted(LeaseId lease) const;
  /// The earliest deadline of any waiter, delay, hold time or pause.
  std::optional<ClusterTime> next_deadline() const;
  /// The earliest end of a former holder's minimum hold time by the wall clock.
  std::optional<WallTime> next_wall_deadline() const;
  /// Claims and former holders whose deadline is at or before `now` or `wall`, the earliest first.
  std::vector<OverdueWaiter> overdue(ClusterTime now, std::size_t most, WallTime wall = {}) const;
  Token last_token() const { return last_token_; }  ///< of the last grant; the next one is this plus one
  const Runs& runs() const { return runs_; }
  const PastHolders& past() const { return past_; }
  /// The estimated memory of the locks and their claims, without runs and past holders.
  std::size_t memory_bytes() const;
  const MemoryMeter& meter() const { return meter_; }
  MemoryMeter& meter() { return meter_; }

  // One row for a claim at a lock; see base/changed_rows.h.
  void load_holder(const std::string& lock, Holder holder);
  void load_waiter(const std::string& lock, Waiter waiter);
  void load_last_token(Token token) { last_token_ = token; }
  Runs& runs() { return runs_; }
  PastHolders& past() { return past_; }
  void freeze();
  std::vector<ChangedRows<ClaimKey, Holder>::Taken> take_holders(std::size_t most);
  std::vector<ChangedRows<ClaimKey, Waiter>::Taken> take_waiters(std::size_t most);
  std::size_t pending() const;

 private:
  using Names = std::vector<std::string>;  // of locks

  Result<Acquired> acquire_again(const Acquire& acquire, const Names& names, const Moment& moment,
                                 std::vector<Change>& changes);
  void take_over(const Acquire& acquire, const std::string& lock, Ticket ticket, const Moment& moment,
                 std::vector<Change>& changes);
  void cancel_claim(std::string_view lock, Claim claim, const Moment& moment, std::vector<Change>& changes);
  /// Grants what can be granted after a claim has left these locks, and removes those that nobody uses.
  void advance(Names locks, const Moment& moment, std::vector<Change>& changes);
  /// Returns: the locks of the waiter if it was granted or had to leave; none: it waits on.
  Names serve(const std::string& name, const Lock& lock, Ticket ticket, const Moment& moment,
              std::vector<Change>& changes);
  Names serve_overtakers(const std::string& name, const Lock& lock, const Moment& moment,
                         std::vector<Change>& changes);
  void break_deadlock(const Acquire& acquire, Ticket ticket, const Moment& moment,
                      std::vector<Change>& changes);
  Token next_token(const std::vector<Change>& changes);
  void grant(const std::string& lock, Waiter waiter, Token token, const Moment& moment,
             std::vector<Change>& changes);
  // These two end a claim in all its locks. Returns: those, for advance().
  Names end_hold(std::string_view lock, Token token, Ending ending, const Moment& moment,
                 std::vector<Change>& changes);
  Names end_wait(std::string_view lock, Ticket ticket, ChangeType why, const Moment& moment,
                 std::vector<Change>& changes);
  void record_end(const std::string& lock, const Holder& holder, Ending ending, const Moment& moment,
                  std::vector<Change>& changes);
  void record_run(const std::string& lock, const std::string& owner, Terms& terms, const Moment& moment);
  void evict(const std::string& lock, Token token, const Eviction& eviction, const Moment& moment,
             std::vector<Change>& changes);
  void time_out_holder(const std::string& lock, Token token, const Moment& moment,
                       std::vector<Change>& changes);
  void time_out_former_holder(const std::string& lock, Token token, const Moment& moment,
                              std::vector<Change>& changes);
  void end_delay(const std::string& lock, Token token, const Moment& moment, std::vector<Change>& changes);
  /// Returns: the waiter as it was.
  Waiter take_from_queue(const std::string& lock, Ticket ticket);
  /// Returns: the holder after `change` has modified it. Requires: the holder exists.
  const Holder& update_holder(const std::string& lock, Token token,
                              const std::function<void(Holder&)>& change);
  Result<void> check_leader(std::string_view lock, Token token) const;
  std::unexpected<Error> not_holder(std::string_view lock, Token token) const;
  static Change change_of(ChangeType type, const std::string& lock, const Holder& holder,
                          const Moment& moment);

  /// The inverse of load_holder(), also for a former holder. The caller records the change of the row.
  Holder unload_holder(const std::string& lock, Token token);
  void note_claim(const std::string& lock, LeaseId lease, Claim claim, bool is_joint);
  void index_waiter(const std::string& lock, const Waiter& waiter);
  void unindex_waiter(const std::string& lock, const Waiter& waiter);
  void forget_claim(const std::string& lock, LeaseId lease);

  Table locks_;
  Token last_token_;
  std::optional<ClusterTime> paused_until_;
  Runs runs_;
  PastHolders past_;
  ChangedRows<std::pair<Token, std::string>, Holder> holder_changes_;  // numbers compare faster than names
  ChangedRows<ClaimKey, Waiter> waiter_changes_;
  // What follows from locks_.
  std::map<LeaseId, Claims> by_lease_;
  std::map<Claim, std::set<std::string>> joint_;  // the locks of claims that have several
  std::set<std::tuple<ClusterTime, std::string, Claim>> deadlines_;
  std::set<std::tuple<WallTime, std::string, Token>> wall_deadlines_;
  WaitIndex waits_;
  ClaimGroups groups_;
  std::size_t held_ = 0;
  std::size_t waiters_ = 0;
  MemoryMeter meter_;  // of the claims
};

}  // namespace holdfast::lock
