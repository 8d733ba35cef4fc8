#pragma once

#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "raft/types.h"
#include "state/machine.h"
#include "tests/sim/catalog/catalog_checker.h"
#include "tests/sim/catalog/catalog_digest.h"
#include "tests/sim/catalog/session_checker.h"
#include "tests/sim/health_checker.h"
#include "tests/sim/kept_history.h"
#include "tests/sim/lock_checker.h"
#include "tests/sim/operators_word.h"
#include "tests/sim/order_checker.h"
#include "tests/sim/revocation_checker.h"
#include "tests/sim/rules/rule_checker.h"
#include "tests/sim/schedule.h"
#include "tests/sim/verdict.h"
#include "tests/sim/versions.h"

namespace holdfast::rpc {
struct Transact;
struct TransactionAnswer;
}  // namespace holdfast::rpc

namespace holdfast::sim {

struct Backup;
class RightsChecker;

/// How far a clock may be from another's, in thousandths: what the service and the SDK are made for.
constexpr int kMostDriftPermille = 50;

/// How long a TTL lasts for all others by a clock that is fast; a millisecond is for rounding.
inline Duration at_least(milliseconds ttl) {
  return Duration(ttl) * 1000 / (1000 + kMostDriftPermille) - milliseconds(1);
}

/// The world's own replica: applies every entry when the first member knows it committed, remembers what came
/// of it, and holds it against what clients were told.
class Oracle {
 public:
  Oracle(const Schedule& schedule, Verdict& verdict);
  ~Oracle();

  /// The cluster begins with these members, and with the state of a backup if there is one.
  void found(raft::Membership founders, const Backup* backup);
  const raft::Membership& founders() const { return *memberships_.begin()->second; }
  /// The first entry comes after this one: that with which the backup ends.
  Index founded_at() const { return founded_at_; }
  bool has_begun() const { return !entries_.empty(); }
  /// Of the newest committed entry that has one.
  const raft::Membership& membership() const { return *memberships_.rbegin()->second; }
  /// In force at an index. Requires: index <= committed().
  const raft::Membership& membership_at(Index index) const {
    return *std::prev(memberships_.upper_bound(index))->second;
  }

  /// As the options of all members have them.
  void limit_history(const node::HistoryLimits& limits) { kept_history_.set_limits(limits); }

  /// The entries of this term are from an older release, which served clients at a lower level.
  void expect_old_entries(Term term) { old_term_ = term; }

  /// The HealthChecker has no model of shared instances.
  void skip_health_model() { checks_health_ = false; }

  /// Requires: the entry follows the last one.
  void commit(const raft::Entry& entry);
  Index committed() const { return founded_at_ + entries_.size(); }
  /// How many entries of this cluster there are up to an index. Requires: founded_at() <= index.
  std::size_t place_of(Index index) const { return index.value() - founded_at_.value(); }
  /// Requires: founded_at() < index <= committed().
  const raft::Entry& entry(Index index) const { return entries_[place_of(index) - 1]; }
  /// What a machine says of itself at an index. Requires: founded_at() <= index <= committed().
  struct State {
    std::uint64_t digest = 0;
    Revision first_watchable;
    std::uint64_t catalog = 0;  ///< see catalog_digest()
    friend bool operator==(const State&, const State&) = default;
  };
  static State state_of(const state::Machine& machine) {
    return {machine.digest(), machine.first_watchable(), catalog_digest(machine)};
  }
  const State& state_at(Index index) const { return states_[place_of(index)]; }
  const state::Machine& machine() const { return machine_; }
  /// A command with that stamp was committed and ran.
  bool ran(const state::Stamp& stamp) const { return ran_.contains({stamp.session, stamp.sequence}); }
  /// Every change of the configuration, in order.
  const std::vector<config::Change>& changes() const { return changes_; }
  const Versions& versions() const { return versions_; }
  const RightsChecker& rights() const { return *rights_; }
  HealthChecker& health() { return health_; }
  RuleChecker& rules() { return rules_; }
  const CatalogChecker& catalog_checker() const { return catalog_; }

  // What clients were told. Values are unique in a world: each names its write.
  void write_acknowledged(const std::string& value, Revision revision);
  void write_refused(const std::string& value);
  /// A member said of a request that came at `arrived`: the lease has its TTL.
  void lease_acknowledged(LeaseId lease, Instant arrived, milliseconds ttl);
  /// A client holds a lock by all that it knows, whenever `safe` says so.
  void holder_believes(const std::string& lock, Token token, std::function<bool()> safe);
  void holder_lets_go(Token token) { beliefs_.erase(token); }
  /// Nobody who is sure of a lock may be wrong.
  void check_beliefs();
  /// A member answered a transaction, maybe not for the first time.
  void transaction_answered(const state::Stamp& stamp, const rpc::Transact& asked,
                            const rpc::TransactionAnswer& answer);
  /// A client was told the revision: nobody may read an older state from now on.
  void revision_seen(Revision revision);
  Revision newest_seen() const { return newest_seen_; }

 private:
  struct Lease {
    Instant safe_until;
    Instant expired = kNever;
    Instant over = kNever;  ///< expired, revoked, stopped by force, or invalidated as a catalog session
  };
  struct Belief {
    std::string lock;
    std::function<bool()> safe;
  };
  void begin_with(const Backup& backup);
  void begin_leases();
  void apply(const raft::Entry& entry);
  void check_migration(const state::Command& command);
  void check_numbers(const state::Command& command, const state::Applied& applied);
  void check_compaction(const state::Command& command, Revision before);
  void change(const raft::Entry& entry);
  void check_once(const state::Command& command, const state::Applied& applied);
  void check_condition(const state::Command& command, const state::Applied& applied);
  void check_expiry(const std::vector<LeaseId>& leases);
  void check_change(const config::Change& change);
  // What is about versions: oracle_versions.cc.
  bool is_migrating() const;
  void check_effect(const state::Command& command, const state::Applied& applied);
  void check_ended(LeaseId lease);
  void check_transaction(const state::Command& command, const state::Applied& applied, RanTransaction ran);

  const Schedule& schedule_;
  Verdict& verdict_;
  state::Machine machine_;
  Index founded_at_;
  std::vector<raft::Entry> entries_;
  std::map<Index, std::shared_ptr<const raft::Membership>> memberships_;
  raft::Membership settled_;   // the newest that was not joint
  std::vector<State> states_;  // at founded_at_, and after each entry
  std::vector<config::Change> changes_;
  KeptHistory kept_history_;
  OrderChecker order_;
  OperatorsWord operators_word_;
  HealthChecker health_;
  bool checks_health_ = true;
  LockChecker locks_;
  RevocationChecker revocations_;
  CatalogChecker catalog_;
  SessionChecker sessions_;
  RuleChecker rules_;
  std::unique_ptr<RightsChecker> rights_;
  Versions versions_;
  std::map<std::pair<LeaseId, std::uint64_t>, RanTransaction> transactions_;  // by their stamps
  std::map<std::string, Revision> written_;                                   // by value
  std::set<std::string> refused_;
  std::set<std::pair<LeaseId, std::uint64_t>> ran_;  // (session, sequence)
  std::map<std::string, Revision> keys_;             // those that are there
  std::map<LeaseId, Lease> leases_;
  std::map<Token, Belief> beliefs_;
  // Of the cluster that a backup is of: nothing up to these is handed out again.
  Revision old_revision_;
  std::uint64_t old_leases_ = 0;
  Revision newest_seen_;
  Term old_term_;
};

}  // namespace holdfast::sim
