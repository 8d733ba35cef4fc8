#include "tests/sim/oracle.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "raft/quorum.h"
#include "tests/sim/auth/rights_checker.h"
#include "tests/sim/backup.h"
#include "tests/sim/catalog/names.h"
#include "tests/sim/transaction_model.h"

namespace holdfast::sim {

namespace {

// Numbers that a cluster may have handed out behind its last backup.
constexpr std::uint64_t kUnknown = 100'000;

/// Restores the backup on the side, with this Unix time on the leader's clock.
auto restored_at(const Backup& backup, std::uint64_t seconds, milliseconds lock_pause = {}) {
  auto machine = load(backup.checkpoint).value();
  const state::Command command{{}, machine->time(), state::BeginRestored{seconds << 20, lock_pause}};
  machine->apply(machine->applied().next(), state::encode(command).value());
  return machine;
}

/// The tokens of a recently restored cluster's backup are ahead of the clock.
bool has_rising_tokens(const Backup& backup) {
  const auto token_at = [&backup](std::uint64_t seconds) {
    return restored_at(backup, seconds, milliseconds(1))->locks().last_token().value();
  };
  return token_at(kBackupMade + 1001) >= token_at(kBackupMade + 1000) + kUnknown;
}

/// A backup can be restored again a second later. Lua clients need revisions with at most 14 digits.
bool has_usable_revisions(const Backup& backup, const state::Machine& machine) {
  constexpr std::uint64_t kMaxForLua = 100'000'000'000'000;
  if (machine.feature_level() < 12 || machine.revision().value() > kMaxForLua) return true;
  const std::uint64_t first = restored_at(backup, kBackupMade + 1000)->revision().value();
  const std::uint64_t second = restored_at(backup, kBackupMade + 1001)->revision().value();
  return second >= first + 65'536 && second < kMaxForLua;
}

}  // namespace

Oracle::Oracle(const Schedule& schedule, Verdict& verdict)
    : schedule_(schedule),
      verdict_(verdict),
      order_(verdict),
      operators_word_(verdict),
      health_(schedule, verdict),
      locks_(verdict),
      revocations_(verdict),
      catalog_(verdict),
      sessions_(verdict, catalog_),
      rules_(verdict),
      rights_(std::make_unique<RightsChecker>(verdict)) {}

Oracle::~Oracle() = default;

void Oracle::found(raft::Membership founders, const Backup* backup) {
  if (backup) begin_with(*backup);
  settled_ = founders;
  memberships_[founded_at_] = std::make_shared<const raft::Membership>(std::move(founders));
  states_.push_back(state_of(machine_));
}

void Oracle::begin_with(const Backup& backup) {
  auto machine = load(backup.checkpoint);
  if (!machine) {
    return verdict_.fail(Invariant::kRestored, "a backup cannot be read: " + machine.error().message);
  }
  machine_.swap(**machine);
  if (!has_usable_revisions(backup, machine_))
    verdict_.fail(Invariant::kRestored, "two restores repeat a revision, or a revision has 15 digits");
  if (!has_rising_tokens(backup)) verdict_.fail(Invariant::kRestored, "two restores repeat a token");
  founded_at_ = machine_.applied();
  rights_->begin_with(machine_);
  order_.begin_with(machine_);
  health_.begin_with(machine_);
  catalog_.begin_with(machine_);
  sessions_.begin_with(machine_);
  rules_.begin_with(machine_);
  changes_ = backup.changes;
  for (const config::Change& change : changes_) versions_.changed(change);
  for (const auto& [key, row] : machine_.config().all()) keys_[key] = row.now.revision();
  // What it had handed out after the backup was made is known to nobody any more.
  locks_.begin_with(machine_, backup.token + kUnknown);
  old_revision_ = backup.revision + kUnknown;
  old_leases_ = machine_.epochs().lease_granted_at(Index()).value();
}

/// The migration is complete, and each lease has its whole TTL from here on.
void Oracle::begin_leases() {
  for (const auto& [id, lease] : machine_.leases().all()) {
    if (machine_.leases().is_live(id)) leases_[id].safe_until = schedule_.now() + at_least(lease.ttl);
  }
}

void Oracle::commit(const raft::Entry& entry) {
  entries_.push_back(entry);
  if (entry.membership) change(entry);
  if (entry.kind == raft::EntryKind::kCommand) {
    apply(entry);
  } else {
    if (entry.membership) {
      machine_.apply_membership(entry.index, raft::all_members(*entry.membership));
    } else {
      machine_.skip(entry.index);
    }
  }
  states_.push_back(state_of(machine_));
}

void Oracle::change(const raft::Entry& entry) {
  memberships_[entry.index] = entry.membership;
  const raft::Membership& now = *entry.membership;
  if (now.is_joint()) return;
  auto among = [](const std::vector<raft::Member>& members, const raft::Member& one) {
    return std::any_of(members.begin(), members.end(),
                       [&](const raft::Member& member) { return member.id == one.id; });
  };
  auto in = [&](const raft::Membership& membership, const raft::Member& one) {
    return among(membership.voters, one) || among(membership.learners, one);
  };
  bool voters_came = false;
  bool voters_went = false;
  for (const raft::Member& voter : now.voters) {
    if (among(settled_.voters, voter)) continue;
    verdict_.count(Figure::kPromoted);
    voters_came = true;
  }
  for (const raft::Member& learner : now.learners) {
    if (!in(settled_, learner)) verdict_.count(Figure::kAdded);
  }
  for (const auto* side : {&settled_.voters, &settled_.learners}) {
    for (const raft::Member& member : *side) {
      voters_went |= side == &settled_.voters && !among(now.voters, member);
      if (!in(now, member)) verdict_.count(Figure::kRemoved);
    }
  }
  if (voters_came && voters_went) verdict_.count(Figure::kReplaced);
  settled_ = now;
}

void Oracle::apply(const raft::Entry& entry) {
  Result<state::Command> command = state::decode(entry.payload);
  if (!command) {
    verdict_.fail(Invariant::kStateMachineSafety,
                  "a committed command cannot be read: " + command.error().message);
    return;
  }
  if (const auto* end = std::get_if<state::EndLeases>(&command->operation)) check_expiry(end->leases);
  const bool was_migrating = is_migrating();
  if (was_migrating && entry.term != old_term_) check_migration(*command);
  const Revision history_began = machine_.first_watchable();
  RanTransaction ran{machine_.revision(), {}, {}, {}};
  if (const auto* transaction = std::get_if<state::Transaction>(&command->operation))
    ran.branches = branches_of(*transaction, versions_.at(ran.before), machine_.locks());
  rights_->before(*command, machine_);
  revocations_.before(*command, machine_);
  state::Applied applied = machine_.apply(entry.index, entry.payload);
  rights_->after(*command, applied, machine_);
  if (was_migrating && !is_migrating()) begin_leases();
  check_numbers(*command, applied);
  check_compaction(*command, history_began);
  if (const auto* revoke = std::get_if<state::RevokeLease>(&command->operation)) {
    Lease& lease = leases_[revoke->lease];
    if (!machine_.leases().is_live(revoke->lease)) lease.over = std::min(lease.over, schedule_.now());
  }
  for (const LeaseId id : revocations_.after(*command, applied, machine_))
    leases_[id].over = std::min(leases_[id].over, schedule_.now());
  check_once(*command, applied);
  check_condition(*command, applied);
  const OrderChecker::Order order = order_.check(*command, applied, machine_);
  if (order == OrderChecker::Order::kStale) return;
  locks_.check(*command, applied, machine_, order == OrderChecker::Order::kNew);
  check_beliefs();
  for (const config::Change& change : applied.events.keys) {
    check_change(change);
    kept_history_.changed(change, machine_.time());
  }
  operators_word_.check(*command, applied, machine_.feature_level());
  if (checks_health_) health_.check(*command, applied, machine_);
  catalog_.check(*command, applied, machine_);
  for (const LeaseId invalid : sessions_.check(*command, applied, machine_))
    leases_[invalid].over = schedule_.now();
  rules_.check(*command, applied);
  check_effect(*command, applied);
  check_transaction(*command, applied, std::move(ran));
}

bool Oracle::is_migrating() const {
  return machine_.backup_made() != 0 || machine_.feature_level() < kOldestServedLevel;
}

void Oracle::check_migration(const state::Command& command) {
  const bool begins = std::holds_alternative<state::BeginRestored>(command.operation);
  if (machine_.backup_made() != 0 && !begins)
    verdict_.fail(Invariant::kRestored, "a restored cluster does something before it begins anew");
  if (!begins && !std::holds_alternative<state::RaiseFeatureLevel>(command.operation))
    verdict_.fail(Invariant::kVersions, "a command is committed before the migration is complete");
}

void Oracle::check_numbers(const state::Command& command, const state::Applied& applied) {
  if (!old_revision_ || !applied.fresh || !applied.reply) return;
  if (!applied.events.empty() && machine_.revision() <= old_revision_)
    verdict_.fail(Invariant::kRestored, "a revision of the old cluster is made again");
  const auto* granted = std::get_if<state::LeaseGranted>(&*applied.reply);
  const auto* grant = std::get_if<state::GrantLease>(&command.operation);
  const bool is_chosen = grant && grant->id;
  if (granted && !is_chosen && granted->lease.value() - old_leases_ <= founded_at_.value() + kUnknown)
    verdict_.fail(Invariant::kRestored, "a lease of the old cluster is granted again");
}

/// Clients' commands are stamped.
void Oracle::check_compaction(const state::Command& command, Revision before) {
  const Revision first = machine_.first_watchable();
  if (first < before || first > machine_.revision().next())
    verdict_.fail(Invariant::kWatch, "the history begins where there is none");
  if (first <= before) return;
  verdict_.count(Figure::kHistoryEnded);
  const bool is_leaders =
      std::holds_alternative<state::CompactHistory>(command.operation) && !command.stamp.session;
  if (!is_leaders) return;
  verdict_.count(Figure::kLimited);
  if (!kept_history_.may_begin(first, command.time))
    verdict_.fail(Invariant::kKeptHistory, "a leader compacts what is within the limits");
}

void Oracle::check_once(const state::Command& command, const state::Applied& applied) {
  if (!command.stamp.session || !applied.fresh || !applied.reply) return;
  if (!ran_.insert({command.stamp.session, command.stamp.sequence}).second) {
    verdict_.fail(Invariant::kExactlyOnce, "command " + std::to_string(command.stamp.sequence) +
                                               " of session " +
                                               std::to_string(command.stamp.session.value()) + " ran twice");
  }
}

void Oracle::check_condition(const state::Command& command, const state::Applied& applied) {
  const auto* put = std::get_if<config::Put>(&command.operation);
  if (!put || !put->expected || !applied.fresh || !applied.reply) return;
  auto latest = keys_.find(put->key);
  Revision present = latest == keys_.end() ? Revision() : latest->second;
  if (present != *put->expected) {
    verdict_.fail(Invariant::kConditionalWrite, "a write took effect against its condition: " + put->key);
  }
}

void Oracle::check_expiry(const std::vector<LeaseId>& leases) {
  for (LeaseId id : leases) {
    if (!machine_.leases().is_live(id)) continue;
    Lease& lease = leases_[id];
    lease.expired = schedule_.now();
    lease.over = std::min(lease.over, lease.expired);
    if (lease.safe_until > lease.expired) {
      verdict_.fail(Invariant::kLeaseLowerBound,
                    "lease " + std::to_string(id.value()) + " expired before its time");
    }
  }
}

void Oracle::lease_acknowledged(LeaseId id, Instant arrived, milliseconds ttl) {
  Lease& lease = leases_[id];
  if (arrived > lease.over) {
    verdict_.fail(Invariant::kDeadLease,
                  "lease " + std::to_string(id.value()) + " was kept alive after its end");
  }
  lease.safe_until = std::max(lease.safe_until, arrived + at_least(ttl));
  if (lease.safe_until > lease.expired) {
    verdict_.fail(Invariant::kLeaseLowerBound,
                  "lease " + std::to_string(id.value()) + " was prolonged over its own end");
  }
}

void Oracle::holder_believes(const std::string& lock, Token token, std::function<bool()> safe) {
  beliefs_[token] = {lock, std::move(safe)};
  check_beliefs();
}

void Oracle::check_beliefs() {
  for (const auto& [token, belief] : beliefs_) {
    if (!machine_.locks().find_holder(belief.lock, token) && !locks_.was_freed(token) && belief.safe())
      verdict_.fail(Invariant::kMutualExclusion,
                    "a holder of " + belief.lock + " is sure of it after its end");
  }
}

void Oracle::check_change(const config::Change& change) {
  if (!changes_.empty() && change.revision() < changes_.back().revision()) {
    verdict_.fail(Invariant::kMonotone, "a revision went back");
  }
  if (const std::string error = versions_.error_in(change); !error.empty())
    verdict_.fail(Invariant::kVersions, "the change of " + std::string(change.key()) + " at " +
                                            std::to_string(change.revision().value()) + " " + error);
  versions_.changed(change);
  changes_.push_back(change);
  Revision& latest = keys_[std::string(change.key())];
  latest = change.is_put() ? change.revision() : Revision();
  if (!change.is_put()) return;
  if (change.lease() && !machine_.leases().is_live(change.lease())) {
    verdict_.fail(Invariant::kDeadLease, "a key was attached to a dead lease: " + std::string(change.key()));
  }
  // A release repeats the value. The SessionChecker checks every write of these keys.
  if (is_session_key(change.key())) return;
  std::string value(change.value());
  if (refused_.count(value))
    verdict_.fail(Invariant::kHonestOutcome, "a write took effect although it was refused: " + value);
  // The writers of keys with rules also send puts and releases that keep the value.
  if (!written_.emplace(value, change.revision()).second && !is_rule_key(change.key()))
    verdict_.fail(Invariant::kExactlyOnce, "written twice: " + value);
}

void Oracle::revision_seen(Revision revision) {
  if (old_revision_ && revision <= old_revision_)
    verdict_.fail(Invariant::kRestored, "a client is told a revision that the old cluster may have made");
  newest_seen_ = std::max(newest_seen_, revision);
}

void Oracle::write_acknowledged(const std::string& value, Revision revision) {
  auto found = written_.find(value);
  if (found == written_.end() || found->second != revision) {
    verdict_.fail(Invariant::kHonestOutcome, "an acknowledged write is not in the log: " + value);
  }
  revision_seen(revision);
}

void Oracle::write_refused(const std::string& value) {
  refused_.insert(value);
  if (written_.count(value))
    verdict_.fail(Invariant::kHonestOutcome, "a write took effect although it was refused: " + value);
}

}  // namespace holdfast::sim
