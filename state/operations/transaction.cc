#include "state/operations/transaction.h"

#include <algorithm>
#include <compare>
#include <string_view>

#include "base/check.h"
#include "base/limits.h"
#include "base/seeded_bug.h"
#include "state/operations/transaction_checks.h"
#include "state/removal_room.h"

namespace holdfast::state {

namespace {

bool holds(std::strong_ordering order, Compare::Relation relation) {
  switch (relation) {
    case Compare::Relation::kEqual:
      return order == std::strong_ordering::equal;
    case Compare::Relation::kNotEqual:
      return order != std::strong_ordering::equal;
    case Compare::Relation::kLess:
      return order == std::strong_ordering::less;
    case Compare::Relation::kGreater:
      return order == std::strong_ordering::greater;
  }
  return false;
}

std::uint64_t number_of(const config::KeyValue& key, Compare::Target target) {
  switch (target) {
    case Compare::Target::kVersion:
      return key.version();
    case Compare::Target::kCreateRevision:
      return key.create_revision().value();
    case Compare::Target::kModRevision:
      return key.mod_revision().value();
    case Compare::Target::kLease:
      return key.lease().value();
    case Compare::Target::kValue:
    case Compare::Target::kLockToken:
      break;
  }
  return 0;
}

/// Decides the comparisons of a transaction, and of those that would run in it.
class Decision {
 public:
  Decision(const config::ConfigTable& config, const lock::LockTable& locks)
      : config_(config), locks_(locks) {}

  void decide(const Transaction& transaction) {
    const auto& compares = transaction.compares;
    const bool taken =
        std::all_of(compares.begin(), compares.end(), [this](const Compare& each) { return holds(each); });
    branches_.push_back(taken);
    for (const Step& step : branch(transaction, taken)) {
      if (const auto* const nested = std::get_if<Transaction>(&step)) decide(*nested);
    }
  }
  Result<Branches> result() && {
    if (keys_ <= limits::kMostComparedKeys) return std::move(branches_);
    return fail(Errc::kLimitExceeded, "the comparisons exceed the limit of " +
                                          std::to_string(limits::kMostComparedKeys) +
                                          " keys; compare smaller ranges");
  }

 private:
  /// Of several holders the one that is asked about, or else the newest.
  Token token_for(const Compare& compare) const {
    const lock::Lock* const lock = locks_.find(compare.range.begin);
    if (lock == nullptr || lock->holders.empty()) return {};
    return lock->holders.contains(Token(compare.number)) ? Token(compare.number)
                                                         : lock->holders.rbegin()->first;
  }

  bool holds(const Compare& compare) {
    if (compare.target == Compare::Target::kLockToken) {
      return state::holds(token_for(compare).value() <=> compare.number, compare.relation);
    }
    const auto [first, last] = config_.range(compare.range);
    if (first == last) {
      return compare.target != Compare::Target::kValue &&
             state::holds(std::uint64_t{0} <=> compare.number, compare.relation);
    }
    return std::all_of(first, last, [&](const auto& row) { return holds(row.second.now, compare); });
  }

  bool holds(const config::KeyValue& key, const Compare& compare) {
    if (++keys_ > limits::kMostComparedKeys) return false;  // the transaction will be refused
    if (compare.target == Compare::Target::kValue) {
      return state::holds(key.value() <=> compare.value.view(), compare.relation);
    }
    return state::holds(number_of(key, compare.target) <=> compare.number, compare.relation);
  }

  const config::ConfigTable& config_;
  const lock::LockTable& locks_;
  std::size_t keys_ = 0;  // looked at
  Branches branches_;
};

/// Whether the state allows each step of the branches that are taken. Changes nothing.
class Permission {
 public:
  Permission(const Tables& tables, const Branches& branches) : tables_(tables), next_(branches.begin()) {}

  Result<void> check(const Transaction& transaction) {
    for (const Step& step : branch(transaction, *next_++)) {
      auto allowed = std::visit([this](const auto& each) { return check(each); }, step);
      if (!allowed) return allowed;
    }
    return {};
  }

 private:
  Result<void> check(const PutStep& put) {
    if ((put.keep_value || put.keep_lease) && !tables_.config.find(put.key)) {
      return fail(Errc::kKeyNotFound,
                  "key \"" + put.key + "\" does not exist, so it has no value or lease to keep");
    }
    if (put.lease && !put.keep_lease && !tables_.leases.is_live(put.lease)) return no_lease(put.lease);
    return {};
  }

  Result<void> check(const DeleteStep& remove) {
    const auto [first, last] = tables_.config.range(remove.range);
    const bool fits = std::all_of(first, last, [this](const auto& row) { return room_.take(row.first); });
    if (fits) return {};
    return fail(Errc::kLimitExceeded,
                "the transaction deletes more than " + std::to_string(limits::kRemovedAtOnce) +
                    " keys, or their total size is too large; delete them in several transactions");
  }

  Result<void> check(const ReadStep& read) const {
    if (!read.at) return {};
    if (read.at > tables_.revision) {
      return fail(Errc::kFutureRevision,
                  "the transaction reads at revision " + std::to_string(read.at.value()) +
                      ", but the latest revision is " + std::to_string(tables_.revision.value()),
                  tables_.revision);
    }
    const Revision first = tables_.first_readable();
    if (read.at >= first) return {};
    return fail(Errc::kCompacted,
                "the transaction reads at revision " + std::to_string(read.at.value()) +
                    ", which has been compacted; the oldest available revision is " +
                    std::to_string(first.value()),
                first);
  }

  const Tables& tables_;
  Branches::const_iterator next_;
  RemovalRoom room_;
};

/// Carries out the branches that are taken. Nothing can fail any more.
class Execution {
 public:
  Execution(Tables& tables, const Branches& branches) : tables_(tables), next_(branches.begin()) {}

  Transacted run(const Transaction& transaction) {
    const std::size_t changes_before = tables_.config_changes.size();
    const bool taken = *next_++;
    const std::vector<Step>& steps = branch(transaction, taken);
    Transacted done{{}, taken, false, {}};
    done.steps.reserve(steps.size());
    for (const Step& step : steps) {
      done.steps.push_back(std::visit([this](const auto& each) { return make(each); }, step));
    }
    done.revision = tables_.left_at();
    done.changed = tables_.config_changes.size() > changes_before;
    return done;
  }

 private:
  StepDone make(const PutStep& step) {
    config::Put put{step.key, step.value, step.lease, {}};
    if (step.keep_value || step.keep_lease) {
      const config::KeyValue* const before = tables_.config.find(step.key);
      INVARIANT(before, "a transaction keeps what a key has that does not exist");
      if (step.keep_value) put.value = before->shared_value();
      if (step.keep_lease) put.lease = before->lease();
    }
    if (step.flags) {
      const config::KeyValue* const before = tables_.config.find(step.key);
      config::KeyValue::Extras extras = before != nullptr ? before->extras() : config::KeyValue::Extras{};
      extras.flags = *step.flags;
      tables_.config.put(put, extras, tables_.config_moment(), tables_.config_changes);
      return {};
    }
    const auto done = tables_.config.put(put, tables_.config_moment(), tables_.config_changes);
    INVARIANT(done, "a put without a condition was refused");
    return {};
  }
  StepDone make(const DeleteStep& step) {
    const auto count =
        tables_.config.remove({step.range, {}}, tables_.config_moment(), tables_.config_changes);
    INVARIANT(count, "a deletion without a condition was refused");
    return {*count, {}};
  }
  StepDone make(const ReadStep&) { return {}; }
  StepDone make(const Transaction& nested) {
    StepDone done;
    if (HOLDFAST_SEEDED_BUG(nested_comparison_sees_the_steps_before_it)) {
      const auto late = decide(nested, tables_.config, tables_.locks);
      done.transaction.push_back(Execution(tables_, *late).run(nested));
      return done;
    }
    done.transaction.push_back(run(nested));
    return done;
  }

  Tables& tables_;
  Branches::const_iterator next_;
};

bool has_step(const Transaction& transaction, const auto& is_wanted) {
  const auto fits = [&](const Step& step) {
    const auto* const nested = std::get_if<Transaction>(&step);
    return nested ? has_step(*nested, is_wanted) : is_wanted(step);
  };
  return std::any_of(transaction.then.begin(), transaction.then.end(), fits) ||
         std::any_of(transaction.otherwise.begin(), transaction.otherwise.end(), fits);
}

}  // namespace

Result<Branches> decide(const Transaction& transaction, const config::ConfigTable& config,
                        const lock::LockTable& locks) {
  Decision decision(config, locks);
  decision.decide(transaction);
  return std::move(decision).result();
}

bool is_read_only(const Transaction& transaction) {
  return !has_step(transaction, [](const Step& step) { return !std::holds_alternative<ReadStep>(step); });
}

bool has_puts(const Transaction& transaction) {
  return has_step(transaction, [](const Step& step) { return std::holds_alternative<PutStep>(step); });
}

std::uint16_t OperationTraits<Transaction>::level_of(const Transaction& transaction) {
  const bool sets_flags = has_step(transaction, [](const Step& step) {
    const auto* const put = std::get_if<PutStep>(&step);
    return put != nullptr && put->flags;
  });
  return sets_flags ? level::kCatalog : level::kSecondRelease;
}

/// What validate() refuses can be in a log all the same; the table takes one change of a key at a revision.
Reply OperationTraits<Transaction>::apply(const Transaction& transaction, Tables& tables) {
  if (auto once = check_changes_once(transaction); !once) return fail(std::move(once.error()));
  const auto branches = decide(transaction, tables.config, tables.locks);
  if (!branches) return fail(branches.error());
  if (auto allowed = Permission(tables, *branches).check(transaction); !allowed) {
    const bool is_late = allowed.error().code == Errc::kFutureRevision;
    if (is_late && HOLDFAST_SEEDED_BUG(refused_transaction_has_run)) {
      Execution(tables, *branches).run(transaction);
    }
    return fail(std::move(allowed.error()));
  }
  return Execution(tables, *branches).run(transaction);
}

}  // namespace holdfast::state
