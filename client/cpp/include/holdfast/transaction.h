#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "holdfast/types.h"

namespace holdfast::client {

/// What must hold for a transaction's first list of steps to run.
struct Compare {
  enum class Of {
    kValue,    ///< of a missing key: does not hold, whatever `is` asks
    kVersion,  ///< this and the next: 0 for a missing key
    kCreateRevision,
    kModRevision,
    kLease,
    kLockToken,  ///< with which the lock `key` is held; 0: it is not held
  };
  enum class Is { kEqual, kNotEqual, kLess, kGreater };

  std::string key;
  bool prefix = false;  ///< every key that begins with `key`; if there is none, as one missing key
  Of of = Of::kModRevision;
  Is is = Is::kEqual;
  std::uint64_t number = 0;
  std::string value = {};  ///< for kValue
};

/// The key has this mod_revision; 0: there is no such key.
inline Compare at_revision(std::string key, std::uint64_t revision) {
  return {std::move(key), false, Compare::Of::kModRevision, Compare::Is::kEqual, revision};
}
inline Compare has_value(std::string key, std::string value) {
  return {std::move(key), false, Compare::Of::kValue, Compare::Is::kEqual, 0, std::move(value)};
}
/// The lock is held with this token: what a lock's holder writes together with this is refused once another
/// one holds it.
inline Compare holds_lock(std::string lock, std::uint64_t token) {
  return {std::move(lock), false, Compare::Of::kLockToken, Compare::Is::kEqual, token};
}

struct PutStep {
  std::string key;
  std::string value;
  LeaseId lease = {};
  bool keep_value = false;  ///< the key keeps its value, or its lease; then it must exist
  bool keep_lease = false;
  bool previous = false;                    ///< answer with what it replaces
  std::optional<std::uint64_t> flags = {};  ///< replaces KeyValue::flags; if not set, the key keeps its flags
};
struct DeleteStep {
  std::string key;
  bool prefix = false;
  bool previous = false;
};
struct GetStep {
  std::string key;
  GetOptions options = {};  ///< as of a revision, limited, sorted; serializable counts for nothing here
};
struct Step;
/// A vector that can be a member of what its elements have, with a default.
struct Steps : std::vector<Step> {
  Steps();
  Steps(std::initializer_list<Step> steps);
  Steps(std::vector<Step> steps);  // NOLINT(google-explicit-constructor)
  Steps(const Steps&);
  Steps(Steps&&) noexcept;
  Steps& operator=(const Steps&);
  Steps& operator=(Steps&&) noexcept;
  ~Steps();
};

/// All changes at one revision, or none. If all comparisons hold, `then` runs, else `otherwise`; each step
/// sees what those before it did. A key is put or deleted once at most.
struct Transaction {
  std::vector<Compare> compares = {};
  Steps then = {};
  Steps otherwise = {};
};

struct Step : std::variant<PutStep, DeleteStep, GetStep, Transaction> {
  using variant::variant;
};
inline Steps::Steps() = default;
inline Steps::Steps(std::initializer_list<Step> steps) : vector(steps) {}
inline Steps::Steps(std::vector<Step> steps) : vector(std::move(steps)) {}
inline Steps::Steps(const Steps&) = default;
inline Steps::Steps(Steps&&) noexcept = default;
inline Steps& Steps::operator=(const Steps&) = default;
inline Steps& Steps::operator=(Steps&&) noexcept = default;
inline Steps::~Steps() = default;

struct TransactionResult;
struct StepResult {
  std::uint64_t deleted = 0;
  /// Of a get, what it found; of a put or a deletion that asked for it, what it replaced. `more`: of a get,
  /// the limit cut it; or there was no room for the rest, which can be read at the result's revision.
  GetResult found = {};
  std::vector<TransactionResult> transaction;  ///< one, if the step was one
};
struct TransactionResult {
  std::uint64_t revision = 0;          ///< of its changes; if it made none, the newest
  bool succeeded = false;              ///< all comparisons held
  std::vector<StepResult> steps = {};  ///< of the list that ran, in order
};

/// The cluster would accept the transaction only if there are no violations.
struct DryRunResult {
  /// The estimated change of each quota's use, in bytes. The empty name stands for the memory quota.
  /// Names that start with a tab are the leader's own totals.
  using Growth = std::map<std::string, std::int64_t>;
  struct Violation {
    std::uint32_t step = 0;  ///< an index into Transaction::then
    std::string message;     ///< empty after the first 20 violations
  };

  std::vector<Violation> violations = {};  ///< the steps that a rule forbids
  Growth growth = {};                      ///< includes the earlier transactions
  std::vector<std::string> warnings = {};  ///< side effects and risks of all these transactions
};

}  // namespace holdfast::client
