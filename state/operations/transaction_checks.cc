#include "state/operations/transaction_checks.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "base/limits.h"

namespace holdfast::state {

namespace {

struct PutKey {
  std::string_view key;
  std::size_t step = 0;  ///< which of its list
};
struct DeletedKeys {
  std::string_view begin;
  std::string_view end;  ///< exclusive; empty: to the last key
  std::size_t step = 0;
};
/// What steps may change, whatever branches are taken.
struct Changes {
  std::vector<PutKey> puts;
  std::vector<DeletedKeys> deletes;
};

bool ends_later(const DeletedKeys& a, const DeletedKeys& b) {
  return !b.end.empty() && (a.end.empty() || a.end > b.end);
}

/// Goes through deletions in the order in which they begin.
class DeletedSoFar {
 public:
  void add(const DeletedKeys& next) {
    if (!furthest_ || ends_later(next, *furthest_)) {
      if (furthest_ && furthest_->step != next.step) other_ = furthest_;
      furthest_ = next;
    } else if (next.step != furthest_->step && (!other_ || ends_later(next, *other_))) {
      other_ = next;
    }
  }
  /// Whether a step but that of the put deletes the key. Requires: all that begin at or before it were added.
  bool has(const PutKey& put) const {
    const auto& deleted = furthest_ && furthest_->step == put.step ? other_ : furthest_;
    return deleted && (deleted->end.empty() || put.key < deleted->end);
  }

 private:
  std::optional<DeletedKeys> furthest_;  // which ends last
  std::optional<DeletedKeys> other_;     // of those by another step than that, the one that ends last
};

std::unexpected<Error> changed_twice(std::string_view key, const char* how) {
  return fail(Errc::kInvalidArgument, "the transaction " + std::string(how) + " key \"" + std::string(key) +
                                          "\"; it can change a key once");
}

/// Requires: sorted by key.
Result<void> check_once(const Changes& changes) {
  DeletedSoFar deleted;
  auto next = changes.deletes.begin();
  for (std::size_t i = 0; i < changes.puts.size(); ++i) {
    const PutKey& put = changes.puts[i];
    if (i > 0 && changes.puts[i - 1].key == put.key && changes.puts[i - 1].step != put.step) {
      return changed_twice(put.key, "twice puts");
    }
    for (; next != changes.deletes.end() && next->begin <= put.key; ++next) deleted.add(*next);
    if (deleted.has(put)) return changed_twice(put.key, "puts and deletes");
  }
  return {};
}

Result<void> add_changes(const Transaction& transaction, std::size_t step, Changes& changes);

/// All steps of one list may run, so no two of them may change the same key.
Result<void> add_changes(const std::vector<Step>& steps, std::size_t as_step, Changes& changes) {
  Changes own;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (const auto* const put = std::get_if<PutStep>(&steps[i])) {
      own.puts.push_back({put->key, i});
    } else if (const auto* const remove = std::get_if<DeleteStep>(&steps[i])) {
      own.deletes.push_back({remove->range.begin, remove->range.end, i});
    } else if (const auto* const nested = std::get_if<Transaction>(&steps[i])) {
      if (auto once = add_changes(*nested, i, own); !once) return once;
    }
  }
  std::sort(own.puts.begin(), own.puts.end(), [](const PutKey& a, const PutKey& b) { return a.key < b.key; });
  std::sort(own.deletes.begin(), own.deletes.end(),
            [](const DeletedKeys& a, const DeletedKeys& b) { return a.begin < b.begin; });
  if (auto once = check_once(own); !once) return once;
  for (const PutKey& put : own.puts) changes.puts.push_back({put.key, as_step});
  for (const DeletedKeys& each : own.deletes) changes.deletes.push_back({each.begin, each.end, as_step});
  return {};
}

/// One of the branches runs: for what is around the transaction they are one step.
Result<void> add_changes(const Transaction& transaction, std::size_t step, Changes& changes) {
  auto once = add_changes(transaction.then, step, changes);
  return once ? add_changes(transaction.otherwise, step, changes) : once;
}

std::size_t most_in_one(const Transaction& transaction) {
  return std::max({transaction.compares.size(), transaction.then.size(), transaction.otherwise.size()});
}

void for_each_nested(const Transaction& transaction, const auto& visit) {
  for (const std::vector<Step>* const steps : {&transaction.then, &transaction.otherwise}) {
    for (const Step& step : *steps) {
      if (const auto* const nested = std::get_if<Transaction>(&step)) visit(*nested);
    }
  }
}

Result<void> check_operations(const Transaction& transaction, std::size_t left, std::size_t most) {
  const std::size_t used = most_in_one(transaction);
  if (used > left) {
    const bool can_raise = most < limits::kMostTransactionOperations;
    return fail(Errc::kLimitExceeded,
                "the transaction exceeds the limit of " + std::to_string(most) +
                    " comparisons, or operations per branch, including nested transactions; split it" +
                    (can_raise ? ", or raise --max-txn-ops" : ""));
  }
  Result<void> few;
  for_each_nested(transaction, [&](const Transaction& nested) {
    if (few) few = check_operations(nested, left - used, most);
  });
  return few;
}

/// All there is in it, and how deep it goes: that bounds the work and the size of its messages.
Result<void> check_extent(const Transaction& transaction, std::size_t depth, std::size_t& operations) {
  constexpr std::size_t kMost = 3 * limits::kMostTransactionOperations;
  if (depth > limits::kMostTransactionNesting) {
    return fail(Errc::kLimitExceeded, "transactions are nested deeper than the limit of " +
                                          std::to_string(limits::kMostTransactionNesting) + " levels");
  }
  operations += transaction.compares.size() + transaction.then.size() + transaction.otherwise.size();
  if (operations > kMost) {
    return fail(Errc::kLimitExceeded, "the transaction exceeds the limit of " + std::to_string(kMost) +
                                          " comparisons and operations in total; split it");
  }
  Result<void> small;
  for_each_nested(transaction, [&](const Transaction& nested) {
    if (small) small = check_extent(nested, depth + 1, operations);
  });
  return small;
}

Result<void> check_range(const config::KeyRange& range) {
  if (range.is_one_key() && range.begin.empty()) return fail(Errc::kInvalidArgument, "the key is empty");
  return first_error(check_size("the key", range.begin.size(), limits::kMaxKeyBytes),
                     check_size("the end of the range", range.end.size(), limits::kMaxKeyBytes + 1));
}

Result<void> check(const Compare& compare) {
  if (compare.target > Compare::Target::kLockToken || compare.relation > Compare::Relation::kGreater) {
    return fail(Errc::kInvalidArgument, "a comparison is of an unknown kind");
  }
  if (compare.target == Compare::Target::kLockToken)
    return check_name("the lock's name", compare.range.begin);
  return check_range(compare.range);
}

Result<void> check(const PutStep& put) {
  if (put.key.empty()) return fail(Errc::kInvalidArgument, "the key is empty");
  if (put.keep_value && !put.value.empty()) {
    return fail(Errc::kInvalidArgument, "a put cannot both set a value and keep the current value");
  }
  if (put.keep_lease && put.lease) {
    return fail(Errc::kInvalidArgument, "a put cannot both set a lease and keep the current lease");
  }
  return check_size("the key", put.key.size(), limits::kMaxKeyBytes);
}
Result<void> check(const DeleteStep& remove) { return check_range(remove.range); }
Result<void> check(const ReadStep&) { return {}; }

Result<void> check(const Transaction& transaction) {
  for (const Compare& compare : transaction.compares) {
    if (auto valid = check(compare); !valid) return valid;
  }
  for (const std::vector<Step>* const steps : {&transaction.then, &transaction.otherwise}) {
    for (const Step& step : *steps) {
      auto valid = std::visit([](const auto& each) { return check(each); }, step);
      if (!valid) return valid;
    }
  }
  return {};
}

std::size_t content_bytes(const config::KeyRange& range) { return range.begin.size() + range.end.size(); }
std::size_t content_bytes(const Compare& compare) {
  return content_bytes(compare.range) + compare.value.size();
}
std::size_t content_bytes(const PutStep& put) { return put.key.size() + put.value.size(); }
std::size_t content_bytes(const DeleteStep& remove) { return content_bytes(remove.range); }
std::size_t content_bytes(const ReadStep&) { return 0; }

}  // namespace

std::size_t content_bytes(const Transaction& transaction) {
  std::size_t bytes = 0;
  for (const Compare& compare : transaction.compares) bytes += content_bytes(compare);
  for (const std::vector<Step>* const steps : {&transaction.then, &transaction.otherwise}) {
    for (const Step& step : *steps) {
      bytes += std::visit([](const auto& each) { return content_bytes(each); }, step);
    }
  }
  return bytes;
}

Result<void> check_operations(const Transaction& transaction, std::size_t most) {
  return check_operations(transaction, most, most);
}

Result<void> check_changes_once(const Transaction& transaction) {
  Changes all;
  return add_changes(transaction, 0, all);
}

/// Covers both branches, because the branch that runs is not known yet. Excludes what the response shows.
void OperationTraits<Transaction>::add_uses(const Transaction& transaction, Uses& uses) {
  for (const Compare& compare : transaction.compares) {
    if (compare.target == Compare::Target::kLockToken) {
      uses.names(How::kRead, What::kLocks, compare.range.begin);
    } else {
      uses.keys(How::kRead, compare.range);
    }
  }
  for (const auto* const steps : {&transaction.then, &transaction.otherwise}) {
    for (const Step& step : *steps) {
      if (const auto* const nested = std::get_if<Transaction>(&step)) add_uses(*nested, uses);
      if (const auto* const remove = std::get_if<DeleteStep>(&step)) uses.keys(How::kWrite, remove->range);
      if (const auto* const put = std::get_if<PutStep>(&step)) {
        uses.keys(How::kWrite, config::KeyRange::one(put->key));
        uses.attach(put->lease);
      }
    }
  }
}

Result<void> OperationTraits<Transaction>::validate(const Transaction& transaction) {
  // In this order: each relies on what those before it bound.
  std::size_t operations = 0;
  if (auto small = check_extent(transaction, 1, operations); !small) return small;
  if (auto few = check_operations(transaction, limits::kMostTransactionOperations); !few) return few;
  if (auto valid = check(transaction); !valid) return valid;
  auto fits = check_size("the transaction, with its keys and values,", content_bytes(transaction),
                         limits::kMostRequestBytes);
  return fits ? check_changes_once(transaction) : fits;
}

}  // namespace holdfast::state
