#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "state/operations/operation.h"

namespace holdfast::state {

/// What must hold for a transaction's first list of steps to run.
struct Compare {
  /// DO NOT CHANGE OR REUSE THE NUMBERS: they are in the log.
  enum class Target : std::uint8_t {
    kValue = 0,  ///< of a missing key: does not hold, whatever the relation
    kVersion = 1,
    kCreateRevision = 2,
    kModRevision = 3,
    kLease = 4,
    kLockToken = 5,  ///< with which the lock range.begin is held; 0: it is not held
  };
  enum class Relation : std::uint8_t { kEqual = 0, kNotEqual = 1, kLess = 2, kGreater = 3 };

  config::KeyRange range;  ///< every key in it; if there is none, as one missing key, whose numbers are 0
  Target target = Target::kModRevision;
  Relation relation = Relation::kEqual;
  std::uint64_t number = 0;
  Blob value;  ///< for kValue
};

struct PutStep {
  std::string key;
  Blob value;
  LeaseId lease;
  bool keep_value = false;  ///< the key keeps its value, or its lease; then it must exist
  bool keep_lease = false;
  std::optional<std::uint64_t> flags = {};  ///< if not set, the key keeps its flags
};
struct DeleteStep {
  config::KeyRange range;  ///< one that ends before it begins has no keys
};
/// What is read is no matter of the log: the member that answers reads it afterwards, as of the transaction's
/// revision. That it can be read is checked before anything changes.
struct ReadStep {
  Revision at;  ///< zero: as the steps before it leave it
};
struct Step;

/// All changes at one revision, or none. No key is changed twice, whatever branches are taken.
struct Transaction {
  std::vector<Compare> compares;
  std::vector<Step> then;       ///< if all of them hold
  std::vector<Step> otherwise;  ///< if not
};
struct Step : std::variant<PutStep, DeleteStep, ReadStep, Transaction> {
  using variant::variant;
};

/// Which branches a transaction takes: whether its comparisons hold. All of them, of nested ones too, are
/// decided before anything changes. In the order in which the transactions come when each is followed by
/// those in the branch it takes.
using Branches = std::vector<bool>;
/// Errors: kLimitExceeded, if the comparisons look at more than limits::kMostComparedKeys.
Result<Branches> decide(const Transaction& transaction, const config::ConfigTable& config,
                        const lock::LockTable& locks);

/// The steps of the branch that it takes.
inline const std::vector<Step>& branch(const Transaction& transaction, bool holds) {
  return holds ? transaction.then : transaction.otherwise;
}

/// Changes nothing, whatever branches it takes.
bool is_read_only(const Transaction& transaction);
/// Puts a key, should it take that branch.
bool has_puts(const Transaction& transaction);
/// Bytes of the keys and values in it.
std::size_t content_bytes(const Transaction& transaction);
/// `most` comparisons, and steps of a branch; nested transactions share what is left.
/// Errors: kLimitExceeded.
Result<void> check_operations(const Transaction& transaction, std::size_t most);

template <>
struct OperationTraits<Transaction> {
  static std::uint16_t level_of(const Transaction& transaction);
  static Result<void> validate(const Transaction& transaction);
  static void add_uses(const Transaction& transaction, Uses& uses);
  // These two are in transaction_codec.cc, for the one type of message that there is.
  static void encode(const Transaction& transaction, auto to);
  static bool is_in(auto from) { return from.isTransaction(); }
  static Result<Transaction> decode(auto from, const Blob& bytes);
  static Reply apply(const Transaction& transaction, Tables& tables);
};

}  // namespace holdfast::state
