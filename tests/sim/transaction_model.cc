#include "tests/sim/transaction_model.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "base/limits.h"

namespace holdfast::sim {

namespace {

using config::KeyValue;
using state::Compare;
using state::DeleteStep;
using state::PutStep;
using state::ReadStep;
using state::Step;
using state::Transaction;

template <typename Value>
bool holds(const Value& found, Compare::Relation relation, const Value& wanted) {
  switch (relation) {
    case Compare::Relation::kEqual:
      return found == wanted;
    case Compare::Relation::kNotEqual:
      return found != wanted;
    case Compare::Relation::kLess:
      return found < wanted;
    case Compare::Relation::kGreater:
      return found > wanted;
  }
  return false;
}

/// `key`: none if it is missing.
bool holds(const Compare& compare, const KeyValue& key) {
  if (compare.target == Compare::Target::kValue)
    return key && holds(key.value(), compare.relation, compare.value.view());
  std::uint64_t number = 0;
  if (key && compare.target == Compare::Target::kVersion) number = key.version();
  if (key && compare.target == Compare::Target::kCreateRevision) number = key.create_revision().value();
  if (key && compare.target == Compare::Target::kModRevision) number = key.mod_revision().value();
  if (key && compare.target == Compare::Target::kLease) number = key.lease().value();
  return holds(number, compare.relation, compare.number);
}

bool holds(const Compare& compare, const Keys& keys, const lock::LockTable& locks) {
  if (compare.target == Compare::Target::kLockToken) {
    const lock::Lock* const lock = locks.find(compare.range.begin);
    std::uint64_t token = lock && !lock->holders.empty() ? lock->holders.rbegin()->first.value() : 0;
    if (locks.find_holder(compare.range.begin, Token(compare.number))) token = compare.number;
    return holds(token, compare.relation, compare.number);
  }
  const std::vector<KeyValue> found = keys_in(compare.range, keys);
  if (found.empty()) return holds(compare, KeyValue());
  return std::all_of(found.begin(), found.end(), [&](const KeyValue& key) { return holds(compare, key); });
}

/// Makes the steps of the branches that are taken, and looks at what they answered.
class Run {
 public:
  Run(const RanTransaction& ran, const Versions& versions)
      : ran_(ran), versions_(versions), keys_(versions.at(ran.before)), next_branch_(ran.branches.begin()) {}

  void make(const Transaction& transaction) {
    const bool holds = *next_branch_++;
    for (const Step& step : holds ? transaction.then : transaction.otherwise) {
      if (const auto* const put = std::get_if<PutStep>(&step)) make(*put);
      if (const auto* const remove = std::get_if<DeleteStep>(&step)) make(*remove);
      if (const auto* const nested = std::get_if<Transaction>(&step)) make(*nested);
    }
  }
  Keys keys() && { return std::move(keys_); }

  void check(const rpc::TransactionAnswer& answer, const rpc::Transact& asked, Revision first_readable) {
    next_read_ = asked.reads.begin();
    first_readable_ = first_readable;
    if (answer.revision != ran_.after) error_ = "has another revision than its changes";
    check(asked.transaction, answer);
  }
  std::string error() && { return std::move(error_); }

 private:
  void make(const PutStep& put) {
    KeyValue& key = keys_[put.key];
    KeyValue::Numbers numbers{ran_.after, ran_.after, 1, put.lease, ran_.time};
    if (key) numbers.create_revision = key.create_revision();
    if (key) numbers.version = key.version() + 1;
    if (put.keep_lease) numbers.lease = key.lease();
    const std::string_view value = put.keep_value ? key.value() : put.value.view();
    key = KeyValue::put(put.key, value, numbers, ran_.user, key ? key.extras() : KeyValue::Extras());
  }
  std::size_t make(const DeleteStep& remove) {
    return std::erase_if(keys_, [&](const auto& key) { return remove.range.contains(key.first); });
  }

  void check(const Transaction& transaction, const rpc::TransactionAnswer& answer) {
    const bool holds = *next_branch_++;
    const std::vector<Step>& steps = holds ? transaction.then : transaction.otherwise;
    if (answer.succeeded != holds || answer.steps.size() != steps.size()) {
      error_ = "took another branch than its comparisons say";
      return;
    }
    if (!holds) skip(transaction.then);
    for (std::size_t i = 0; i < steps.size() && error_.empty(); ++i) {
      std::visit([&](const auto& step) { check(step, answer.steps[i]); }, steps[i]);
    }
    if (holds) skip(transaction.otherwise);
  }
  void check(const Transaction& nested, const rpc::StepAnswer& answer) {
    check(nested, answer.transaction.at(0));
  }
  void check(const PutStep& put, const rpc::StepAnswer& answer) {
    check_replaced(config::KeyRange::one(put.key), answer.found);
    make(put);
  }
  void check(const DeleteStep& remove, const rpc::StepAnswer& answer) {
    check_replaced(remove.range, answer.found);
    if (make(remove) != answer.deleted) error_ = "has a wrong number of deleted keys";
  }
  void check(const ReadStep& read, const rpc::StepAnswer& answer) {
    const rpc::GetRange& asked = (next_read_++)->get;
    if (!read.at) return look_at(answer.found, asked, ran_.before, keys_);
    look_at(answer.found, asked, read.at, versions_.at(read.at));
  }
  void check_replaced(const config::KeyRange& range, const rpc::RangePage& found) {
    if (!(next_read_++)->wants_replaced) return;
    rpc::GetRange replaced;
    replaced.range = range;
    replaced.uncounted = true;
    look_at(found, replaced, ran_.before, keys_);
  }
  void look_at(const rpc::RangePage& page, const rpc::GetRange& asked, Revision at, const Keys& keys) {
    // All of them share the room of one page.
    for (KeyValue& key : keys_in(asked.range, keys)) read_.push_back(std::move(key));
    const bool may_lack = at < first_readable_ || is_large(read_);
    if (error_.empty()) error_ = error_in(page, asked, keys, may_lack);
  }
  void skip(const std::vector<Step>& steps) {
    for (const Step& step : steps) {
      const auto* const nested = std::get_if<Transaction>(&step);
      if (!nested) ++next_read_;
      if (nested) skip(nested->then);
      if (nested) skip(nested->otherwise);
    }
  }

  const RanTransaction& ran_;
  const Versions& versions_;
  Keys keys_;
  std::vector<bool>::const_iterator next_branch_;
  std::vector<rpc::Transact::Read>::const_iterator next_read_;
  Revision first_readable_;
  std::vector<KeyValue> read_;  // by all steps
  std::string error_;
};

void add_branches(const Transaction& transaction, const Keys& keys, const lock::LockTable& locks,
                  std::vector<bool>& branches) {
  const bool taken = std::all_of(transaction.compares.begin(), transaction.compares.end(),
                                 [&](const Compare& compare) { return holds(compare, keys, locks); });
  branches.push_back(taken);
  for (const Step& step : taken ? transaction.then : transaction.otherwise) {
    if (const auto* const nested = std::get_if<Transaction>(&step))
      add_branches(*nested, keys, locks, branches);
  }
}

}  // namespace

std::vector<bool> branches_of(const Transaction& transaction, const Keys& keys,
                              const lock::LockTable& locks) {
  std::vector<bool> branches;
  add_branches(transaction, keys, locks, branches);
  return branches;
}

Keys run(const Transaction& transaction, const RanTransaction& ran, const Versions& versions) {
  Run steps(ran, versions);
  steps.make(transaction);
  return std::move(steps).keys();
}

std::string error_in(const rpc::TransactionAnswer& answer, const rpc::Transact& asked,
                     const RanTransaction& ran, const Versions& versions, Revision first_readable) {
  Run steps(ran, versions);
  steps.check(answer, asked, first_readable);
  return std::move(steps).error();
}

bool is_large(const std::vector<KeyValue>& keys) {
  std::size_t bytes = 0;
  for (const KeyValue& key : keys) bytes += key.key().size() + key.value().size();
  return bytes > limits::kMaxReadPageBytes / 2;  // with what surrounds them in a message
}

std::string error_in(const rpc::RangePage& page, const rpc::GetRange& asked, const Keys& keys,
                     bool may_lack) {
  const std::vector<KeyValue> all = keys_in(asked.range, keys);
  const std::size_t wanted = asked.limit == 0 ? all.size() : std::min<std::size_t>(asked.limit, all.size());
  const bool is_cut = may_lack && page.more && page.entries.size() <= wanted;
  if (page.entries.size() != wanted && !is_cut) {
    return "has " + std::to_string(page.entries.size()) + " keys instead of " + std::to_string(wanted);
  }
  const auto [found, expected] = std::mismatch(page.entries.begin(), page.entries.end(), all.begin());
  if (found != page.entries.end()) {
    return "has " + std::string(found->key()) + " of revision " + std::to_string(found->revision().value()) +
           " where " + std::string(expected->key()) + " of revision " +
           std::to_string(expected->revision().value()) + " was";
  }
  if (page.more != (page.entries.size() < all.size()) && !is_cut) {
    return "has " + std::to_string(page.entries.size()) + " keys of " + std::to_string(all.size()) +
           (page.more ? " and says that there are more" : " and does not say that there are more");
  }
  if (page.count != all.size() && !asked.uncounted && !is_cut) return "counts wrongly";
  return "";
}

}  // namespace holdfast::sim
