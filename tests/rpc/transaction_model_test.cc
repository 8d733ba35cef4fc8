#include <algorithm>
#include <map>

#include "base/random.h"
#include "tests/catch.h"
#include "tests/rpc/transactions.h"

/// Any transaction finds and leaves what a map does whose changes are made one after the other.
namespace holdfast::test {

namespace {

using config::KeyRange;
using state::Compare;
using state::Step;
using state::Transaction;

/// Keys with their values, and how often they were put.
struct Model {
  struct Key {
    std::string value;
    std::uint64_t version = 0;
  };
  std::map<std::string, Key> keys;

  std::string text_of(const KeyRange& range) const {
    std::string text;
    for (const auto& [name, key] : keys) {
      if (range.contains(name)) text += (text.empty() ? "" : " ") + name + "=" + key.value;
    }
    return text;
  }
  bool holds(const Compare& compare) const {
    return std::all_of(keys.begin(), keys.end(), [&](const auto& key) {
      return !compare.range.contains(key.first) || key.second.version < compare.number;
    });
  }
};

/// Makes transactions of few keys, most of which are valid.
class Generator {
 public:
  explicit Generator(std::uint64_t seed) : random_(seed) {}

  Transaction transaction(TransactionWriter& writer, int nesting) {
    Transaction made;
    for (std::uint64_t i = random_.below(2); i > 0; --i) {
      made.compares.push_back(
          {any_range(), Compare::Target::kVersion, Compare::Relation::kLess, 1 + random_.below(20), {}});
    }
    made.then = steps(writer, nesting);
    made.otherwise = steps(writer, nesting);
    return made;
  }

 private:
  std::vector<Step> steps(TransactionWriter& writer, int nesting) {
    std::vector<Step> made;
    for (std::uint64_t i = random_.below(6); i > 0; --i) made.push_back(step(writer, nesting));
    return made;
  }
  Step step(TransactionWriter& writer, int nesting) {
    if (nesting > 0 && random_.chance(15)) return transaction(writer, nesting - 1);
    if (random_.chance(60)) return writer.get(any_range());
    if (random_.chance(25)) return writer.remove(any_range(), true);
    return writer.put(any_key(), std::to_string(++last_value_), true);
  }
  std::string any_key() { return std::string(1, static_cast<char>('a' + random_.below(16))); }
  KeyRange any_range() {
    if (random_.chance(40)) return KeyRange::one(any_key());
    return random_.chance(30) ? KeyRange::prefix("") : KeyRange{any_key(), any_key()};
  }

  Random random_;
  int last_value_ = 0;
};

/// Runs a transaction on the model, and compares each step's answer.
class Comparison {
 public:
  Comparison(Model& model, const std::vector<rpc::Transact::Read>& reads)
      : model_(model), present_(model), next_(reads.begin()) {}

  void check(const Transaction& transaction, const rpc::TransactionAnswer& answer) {
    const bool holds = std::all_of(transaction.compares.begin(), transaction.compares.end(),
                                   [this](const Compare& compare) { return present_.holds(compare); });
    REQUIRE(answer.succeeded == holds);
    if (!holds) skip(transaction.then);
    const std::vector<Step>& steps = state::branch(transaction, holds);
    REQUIRE(answer.steps.size() == steps.size());
    for (std::size_t i = 0; i < steps.size(); ++i) {
      std::visit([&](const auto& step) { check(step, answer.steps[i]); }, steps[i]);
    }
    if (holds) skip(transaction.otherwise);
  }

 private:
  void check(const state::PutStep& put, const rpc::StepAnswer& answer) {
    ++next_;
    CHECK(text_of(answer.found) == model_.text_of(KeyRange::one(put.key)));
    Model::Key& key = model_.keys[put.key];
    key = {std::string(put.value.view()), key.version + 1};
  }
  void check(const state::DeleteStep& remove, const rpc::StepAnswer& answer) {
    ++next_;
    CHECK(text_of(answer.found) == model_.text_of(remove.range));
    const auto count =
        std::erase_if(model_.keys, [&](const auto& key) { return remove.range.contains(key.first); });
    CHECK(answer.deleted == count);
  }
  void check(const state::ReadStep&, const rpc::StepAnswer& answer) {
    const KeyRange& range = (next_++)->get.range;
    CHECK(text_of(answer.found) == model_.text_of(range));
    CHECK(answer.found.count == answer.found.entries.size());
  }
  void check(const Transaction& nested, const rpc::StepAnswer& answer) {
    REQUIRE(answer.transaction.size() == 1);
    check(nested, answer.transaction[0]);
  }
  void skip(const std::vector<Step>& steps) {
    for (const Step& step : steps) {
      const auto* const nested = std::get_if<Transaction>(&step);
      if (!nested) {
        ++next_;
        continue;
      }
      skip(nested->then);
      skip(nested->otherwise);
    }
  }

  Model& model_;
  const Model present_;  // before anything changes
  std::vector<rpc::Transact::Read>::const_iterator next_;
};

}  // namespace

TEST_CASE("transactions find and leave what a map does that is changed step by step") {
  Cluster cluster;
  enable_transactions(cluster);
  auto config = cluster.connect(cluster.leader()).configRequest().send().getConfig();
  Generator generator(1);
  Model model;
  int made = 0;
  for (int i = 0; i < 2000; ++i) {
    INFO("transaction " << i);
    TransactionWriter writer;
    Transaction transaction = generator.transaction(writer, 2);
    const rpc::Transact asked = std::move(writer).done(std::move(transaction));
    const auto answer = try_transact(cluster, transact_request(config, asked));
    if (!answer) {
      REQUIRE(answer.error().code == Errc::kInvalidArgument);  // it would change a key twice
      continue;
    }
    ++made;
    Comparison(model, asked.reads).check(asked.transaction, *answer);
  }
  CHECK(made > 500);
  CHECK_FALSE(model.keys.empty());
}

}  // namespace holdfast::test
