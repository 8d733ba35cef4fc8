#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "rpc/protocols/consul/filter/selectors.h"

namespace re2 {
class RE2;
}

namespace holdfast::rpc::consul::filtering {

enum class Operator : std::uint8_t { kEquals, kContains, kMatches, kIsEmpty };

struct Comparison {
  Selector selector = {};
  Operator op = Operator::kEquals;
  /// As in `!=` and `not in`. This differs from `not` around the comparison if the selector has several
  /// values: `Checks.Status != passing` is true if any check is not passing.
  bool is_negated = false;
  std::string text = {};
  std::int64_t number = 0;  ///< `text` as a number or a boolean, if the selector has such a type
  std::shared_ptr<const re2::RE2> pattern = {};  ///< For kMatches. Owners: the copies of this comparison.
};

struct Expression {
  enum class Kind : std::uint8_t { kComparison, kNot, kAnd, kOr };

  Kind kind = Kind::kComparison;
  std::vector<Expression> operands = {};
  Comparison comparison = {};
};

/// Checks the syntax, the selectors, the types and the limits, so evaluating the result cannot fail.
Result<Expression> parse_expression(std::string_view text, FilterShape shape);

}  // namespace holdfast::rpc::consul::filtering
