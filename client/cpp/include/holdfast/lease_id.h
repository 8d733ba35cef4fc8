#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

namespace holdfast::client {

/// A lease's number; 16 hexadecimal digits where people see it. Zero: none.
struct LeaseId {
  std::uint64_t value = 0;
  explicit operator bool() const { return value != 0; }
  friend auto operator<=>(const LeaseId&, const LeaseId&) = default;
};
std::string to_string(LeaseId lease);
/// Returns: nullopt if the text is not 1 to 16 hexadecimal digits.
std::optional<LeaseId> parse_lease(const std::string& text);

}  // namespace holdfast::client
