#include "base/setting_value.h"

#include <charconv>
#include <cmath>

#include "base/text.h"
#include "base/unicode.h"

namespace holdfast {

namespace {

template <typename Number>
std::optional<Number> parse_signed_number(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || !std::isfinite(number)) return std::nullopt;
  return number;
}

}  // namespace

std::string_view trimmed_setting(std::string_view value) { return trimmed(without_byte_order_mark(value)); }

std::optional<std::int64_t> parse_int_setting(std::string_view text) {
  return parse_signed_number<std::int64_t>(text);
}

std::optional<double> parse_number_setting(std::string_view text) {
  return parse_signed_number<double>(text);
}

std::optional<bool> parse_bool_setting(std::string_view text) {
  for (const std::string_view word : {"true", "yes", "on", "1"}) {
    if (equals_ignoring_case(text, word)) return true;
  }
  for (const std::string_view word : {"false", "no", "off", "0"}) {
    if (equals_ignoring_case(text, word)) return false;
  }
  return std::nullopt;
}

}  // namespace holdfast
