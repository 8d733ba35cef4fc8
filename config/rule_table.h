#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/tracked_table.h"
#include "config/config_table.h"
#include "config/rule.h"

namespace holdfast::config {

/// The keys to which a rule applies. A scope sorts before the scopes that it contains.
struct RuleScope : KeyRange {
  friend bool operator<(const RuleScope& a, const RuleScope& b);
};

bool overlap(const KeyRange& a, const KeyRange& b);
/// As the command line writes the scope, such as "keys:shop/".
std::string text_of_keys(const KeyRange& scope);
/// Errors: kInvalidArgument, kLimitExceeded.
Result<void> check_rule_scope(const KeyRange& scope);

/// The rules of a cluster. Scopes are nested or separate, and a write must satisfy every rule whose scope
/// contains its key. The table only stores and evaluates rules. node/leader/rule_guard.h enforces them.
class RuleTable {
 public:
  using Rows = TrackedTable<RuleScope, Rule>;

  static constexpr std::size_t kMaxRules = 10'000;
  static constexpr std::size_t kMaxBytes = 4 * limits::kMiB;  ///< of all scopes and allowed values
  static constexpr std::size_t kMaxNesting = 8;

  RuleTable() = default;
  RuleTable(const RuleTable&) = delete;
  RuleTable& operator=(const RuleTable&) = delete;

  bool empty() const { return index_.empty(); }
  const Rows::Rows& all() const { return rows_.all(); }

  /// Creates or replaces a rule. Requires: check_rule_scope() and check_rule() succeed.
  /// Errors: kInvalidArgument if the scope partly overlaps another scope; kLimitExceeded.
  Result<void> set(const KeyRange& scope, const Rule& rule);
  /// Errors: kKeyNotFound.
  Result<void> remove(const KeyRange& scope);

  // These checks fail with kInvalidArgument and Reason::kRuleViolated. They do not depend on the stored keys.
  Result<void> check_value(std::string_view key, std::string_view value) const;
  Result<void> check_delete(const KeyRange& range) const;
  /// For attaching a lease or a session, whose end could delete the key.
  Result<void> check_lease(std::string_view key) const;
  /// True if a rule forbids deleting the key.
  bool protects(std::string_view key) const { return find_protection(key) != nullptr; }

  // The checkpoint.
  Rows& rows() { return rows_; }
  const Rows& rows() const { return rows_; }
  /// Call this after loading the rows. Errors: kCorrupt, and then no rule applies.
  Result<void> rebuild();

 private:
  static constexpr std::size_t kNone = SIZE_MAX;

  struct Entry {
    const RuleScope* scope;
    const Rule* rule;
    std::size_t parent = kNone;           ///< the narrowest scope around this scope
    std::size_t next_protection = kNone;  ///< the first entry with no_delete, starting at this entry
  };

  std::vector<Entry> entries() const;
  /// Links entries that are in order of scope, and checks the limits.
  static Result<void> link(std::vector<Entry>& entries);
  static std::unexpected<Error> violation(const std::string& action, const Entry& entry);

  /// The number of entries whose scopes start at or before the key.
  std::size_t count_through(std::string_view key) const;
  /// The entry with the narrowest scope that contains the key, or kNone.
  std::size_t find_narrowest(std::string_view key) const;
  const Entry* find_protection(std::string_view key) const;

  Rows rows_;
  std::vector<Entry> index_;  // points into rows_, in the same order
};

}  // namespace holdfast::config
