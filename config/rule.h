#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "base/result.h"

namespace holdfast::config {

/// A restriction on the writes of keys. Ref: docs/guides/keys.md#validation-rules
struct Rule {
  /// The numbers are stored: DO NOT CHANGE THEM.
  enum class Type : std::uint8_t {
    kAny = 0,
    kInt = 1,
    kNumber = 2,
    kBool = 3,
    kDuration = 4,
    kEnum = 5,
    kJson = 6,
  };

  static constexpr std::size_t kMaxAllowedValues = 64;
  // The leader parses values on its event loop.
  static constexpr std::size_t kMaxScalarBytes = 64;
  static constexpr std::size_t kMaxJsonBytes = 256 * limits::kKiB;
  static constexpr std::size_t kMaxJsonDepth = 64;

  Type type = Type::kAny;
  std::string min = {};  ///< written like a value; empty: no bound
  std::string max = {};
  std::vector<std::string> allowed = {};  ///< for kEnum
  bool no_delete = false;

  friend bool operator==(const Rule&, const Rule&) = default;
};

/// As in the option --type. Empty for a type of a later version.
std::string_view name_of_type(Rule::Type type);
/// For example "int from 1 to 64, no-delete".
std::string rule_text(const Rule& rule);

/// Errors: kInvalidArgument, kLimitExceeded.
Result<void> check_rule(const Rule& rule);

/// Returns: how the value violates the rule, such as "is above the maximum". The text never contains the
/// value, which may be a secret. Requires: check_rule() succeeds.
std::optional<std::string> find_violation(const Rule& rule, std::string_view value);

}  // namespace holdfast::config
