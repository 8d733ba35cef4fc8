#pragma once

#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/letter_case.h"

namespace holdfast {

/// Parses "512MiB", "1.5Gi", "10G" or "4096" into bytes. Returns: nullopt for anything else.
inline std::optional<std::uint64_t> parse_size(std::string_view text) {
  constexpr std::uint64_t kMaxBytes = std::uint64_t{1} << 60;
  constexpr std::pair<std::string_view, std::uint64_t> kUnits[] = {
      {"", 1},         {"k", 1'000},    {"m", 1'000'000}, {"g", 1'000'000'000}, {"t", 1'000'000'000'000},
      {"ki", 1 << 10}, {"mi", 1 << 20}, {"gi", 1 << 30},  {"ti", 1ULL << 40}};
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789."));
  std::string unit = lower_case(std::string(text.substr(digits.size())));
  if (unit.starts_with(' ')) unit.erase(0, 1);
  if (unit.ends_with('b')) unit.pop_back();
  long double number = 0;  // exact up to kMaxBytes
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), number);
  if (error != std::errc() || end != digits.end()) return std::nullopt;
  for (const auto& [name, factor] : kUnits) {
    if (unit != name || (factor == 1 && digits.find('.') != std::string_view::npos)) continue;
    const long double bytes = std::round(number * static_cast<long double>(factor));
    // Zero turns a limit off, so it must not result from rounding.
    if (bytes <= kMaxBytes && (bytes > 0 || number == 0)) return static_cast<std::uint64_t>(bytes);
  }
  return std::nullopt;
}

}  // namespace holdfast
