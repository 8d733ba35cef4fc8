#include "config/rule.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <nlohmann/json.hpp>

#include "base/setting_value.h"
#include "base/text.h"
#include "base/unicode.h"

namespace holdfast::config {

namespace {

// The SDK with the smallest range sets each limit: TypeScript for integers, and Python for durations.
constexpr std::int64_t kMaxRuleInt = (std::int64_t{1} << 53) - 1;
constexpr milliseconds kMaxRuleDuration = std::chrono::seconds(9'000'000'000);

bool is_ordered(Rule::Type type) {
  return type == Rule::Type::kInt || type == Rule::Type::kNumber || type == Rule::Type::kDuration;
}

/// A double represents every accepted integer and duration exactly. Requires: is_ordered(type).
std::optional<double> parse_ordered(Rule::Type type, std::string_view value) {
  if (value.size() > Rule::kMaxScalarBytes) return std::nullopt;
  const std::string_view text = trimmed_setting(value);
  if (type == Rule::Type::kInt) {
    const auto number = parse_int_setting(text);
    if (!number || *number > kMaxRuleInt || *number < -kMaxRuleInt) return std::nullopt;
    return static_cast<double>(*number);
  }
  if (type == Rule::Type::kNumber) {
    // Standard libraries disagree on whether a subnormal number is in range.
    const auto number = parse_number_setting(text);
    return number && std::fpclassify(*number) != FP_SUBNORMAL ? number : std::nullopt;
  }
  const auto duration = parse_duration_or_seconds(text);
  if (!duration || *duration > kMaxRuleDuration || text.find('-') != std::string_view::npos)
    return std::nullopt;
  return static_cast<double>(duration->count());
}

const char* expected_form(Rule::Type type) {
  if (type == Rule::Type::kInt) return "a decimal integer such as 42, with a magnitude below 2^53";
  if (type == Rule::Type::kNumber) return "a finite number such as 0.25";
  if (type == Rule::Type::kBool) return "true, false, yes, no, on, off, 1 or 0";
  return "a duration in whole milliseconds, such as 500ms, 1.5s or 1m30s";
}

/// Reads a JSON document without storing it. The names of the functions are nlohmann's.
class JsonChecker {
 public:
  bool null() { return true; }
  bool boolean(bool) { return true; }
  bool number_integer(std::int64_t) { return true; }
  bool number_unsigned(std::uint64_t) { return true; }
  bool number_float(double, const std::string&) { return true; }
  bool string(const std::string&) { return true; }
  bool binary(const nlohmann::json::binary_t&) { return true; }
  bool key(const std::string&) { return true; }
  bool start_object(std::size_t) { return ++depth_ <= Rule::kMaxJsonDepth; }
  bool end_object() { return depth_-- > 0; }
  bool start_array(std::size_t size) { return start_object(size); }
  bool end_array() { return end_object(); }
  bool parse_error(std::size_t position, const std::string&, const std::exception&) {
    error_position_ = position;
    return false;
  }

  std::optional<std::string> check(std::string_view value) {
    if (value.size() > Rule::kMaxJsonBytes)
      return "is larger than " + size_text(Rule::kMaxJsonBytes) + ", which is the limit for the type json";
    // The parser skips a byte order mark and stops at a null byte. The parsers of other languages do not.
    if (starts_with_byte_order_mark(value)) return "starts with a byte order mark, which is not valid JSON";
    if (value.find('\0') != std::string_view::npos) return "contains null bytes; save the JSON as UTF-8";
    if (nlohmann::json::sax_parse(value, this)) return std::nullopt;
    if (depth_ > Rule::kMaxJsonDepth)
      return "is nested deeper than " + std::to_string(Rule::kMaxJsonDepth) + " levels";
    if (error_position_ > value.size()) return "is not valid JSON, because it ends too early";
    const auto line = 1 + std::ranges::count(value.substr(0, error_position_ - 1), '\n');
    return "is not valid JSON at line " + std::to_string(line) + ", byte " + std::to_string(error_position_);
  }

 private:
  std::size_t depth_ = 0;
  std::size_t error_position_ = 0;  // starts at 1
};

std::optional<std::string> find_enum_violation(const Rule& rule, std::string_view value) {
  const auto is_allowed = [&rule](std::string_view text) {
    return std::ranges::find(rule.allowed, text) != rule.allowed.end();
  };
  if (is_allowed(value)) return std::nullopt;
  // The SDKs return a string unchanged, so an application would not recognize the padded value.
  if (is_allowed(trimmed_setting(value))) return "has a space, a newline or a byte order mark around it";
  return "is not one of the allowed values";
}

std::unexpected<Error> invalid_rule(std::string problem) {
  return fail(Errc::kInvalidArgument, std::move(problem));
}

Result<void> check_bounds(const Rule& rule) {
  if (rule.min.empty() && rule.max.empty()) return {};
  if (!is_ordered(rule.type))
    return invalid_rule("a minimum and a maximum need the type int, number or duration");
  for (const auto& [name, bound] : {std::pair("minimum", &rule.min), std::pair("maximum", &rule.max)}) {
    if (!bound->empty() && (trimmed_setting(*bound) != *bound || !parse_ordered(rule.type, *bound)))
      return invalid_rule(std::string("the ") + name + " must be " + expected_form(rule.type));
  }
  if (!rule.min.empty() && !rule.max.empty() &&
      parse_ordered(rule.type, rule.min) > parse_ordered(rule.type, rule.max))
    return invalid_rule("the minimum is above the maximum, so no value would be accepted");
  return {};
}

Result<void> check_allowed_values(const Rule& rule) {
  if (rule.allowed.empty() == (rule.type == Rule::Type::kEnum))
    return invalid_rule("the type enum needs allowed values, and the other types must not have any");
  const bool is_long = std::ranges::any_of(
      rule.allowed, [](const std::string& value) { return value.size() > limits::kMaxNameBytes; });
  if (is_long || rule.allowed.size() > Rule::kMaxAllowedValues) {
    return fail(Errc::kLimitExceeded, "a rule can allow at most " + std::to_string(Rule::kMaxAllowedValues) +
                                          " values of " + size_text(limits::kMaxNameBytes) + " each");
  }
  if (!std::ranges::all_of(rule.allowed, is_utf8)) return invalid_rule("an allowed value is not UTF-8 text");
  return {};
}

}  // namespace

std::string_view name_of_type(Rule::Type type) {
  constexpr std::array<std::string_view, 7> kNames = {"any",      "int",  "number", "bool",
                                                      "duration", "enum", "json"};
  const auto number = static_cast<std::size_t>(type);
  return number < kNames.size() ? kNames[number] : "";
}

std::string rule_text(const Rule& rule) {
  std::string text(rule.type == Rule::Type::kAny ? "" : name_of_type(rule.type));
  if (!rule.min.empty()) text += (rule.max.empty() ? " of at least " : " from ") + rule.min;
  if (!rule.max.empty()) text += (rule.min.empty() ? " of at most " : " to ") + rule.max;
  if (!rule.allowed.empty()) text += " " + joined(rule.allowed, "|");
  if (rule.no_delete) text += text.empty() ? "no-delete" : ", no-delete";
  return text;
}

Result<void> check_rule(const Rule& rule) {
  if (name_of_type(rule.type).empty()) return invalid_rule("this version does not know the rule's type");
  if (auto valid = check_bounds(rule); !valid) return valid;
  if (auto valid = check_allowed_values(rule); !valid) return valid;
  if (rule == Rule()) return invalid_rule("the rule restricts nothing; give it a type, or forbid deletes");
  return {};
}

std::optional<std::string> find_violation(const Rule& rule, std::string_view value) {
  if (rule.type == Rule::Type::kAny) return std::nullopt;
  if (rule.type == Rule::Type::kEnum) return find_enum_violation(rule, value);
  if (rule.type == Rule::Type::kJson) return value.empty() ? "is empty" : JsonChecker().check(value);
  if (value.size() > Rule::kMaxScalarBytes)
    return "is longer than " + std::to_string(Rule::kMaxScalarBytes) + " bytes";
  if (trimmed_setting(value).empty()) return "is empty";
  const auto malformed = [&rule] { return std::string("is not ") + expected_form(rule.type); };
  if (rule.type == Rule::Type::kBool)
    return parse_bool_setting(trimmed_setting(value)) ? std::nullopt : std::optional(malformed());
  const std::optional<double> number = parse_ordered(rule.type, value);
  if (!number) return malformed();
  if (!rule.min.empty() && number < parse_ordered(rule.type, rule.min)) return "is below the minimum";
  if (!rule.max.empty() && number > parse_ordered(rule.type, rule.max)) return "is above the maximum";
  return std::nullopt;
}

}  // namespace holdfast::config
