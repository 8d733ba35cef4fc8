#include "auth/token_id.h"

#include <charconv>
#include <cstdint>

namespace holdfast::auth {

namespace {

constexpr std::size_t kIdBytes = 8;

}  // namespace

std::string token_id(std::string_view hash) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const std::string_view start = hash.substr(0, kIdBytes);
  std::string id(2 * start.size(), '0');
  for (std::size_t i = 0; i < start.size(); ++i) {
    id[2 * i] = kDigits[static_cast<std::uint8_t>(start[i]) / 16];
    id[2 * i + 1] = kDigits[static_cast<std::uint8_t>(start[i]) % 16];
  }
  return id;
}

std::optional<std::string> hash_prefix_of(std::string_view id) {
  if (id.size() != 2 * kIdBytes) return std::nullopt;
  std::string prefix;
  for (const char* digits = id.data(); digits != id.data() + id.size(); digits += 2) {
    std::uint8_t byte = 0;
    if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return std::nullopt;
    prefix += static_cast<char>(byte);
  }
  return prefix;
}

}  // namespace holdfast::auth
