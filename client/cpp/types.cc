#include "holdfast/types.h"

#include <charconv>

#include "base/text.h"

namespace holdfast::client {

std::string to_string(LeaseId lease) { return hex(lease.value, 16); }

std::optional<LeaseId> parse_lease(const std::string& text) {
  LeaseId lease;
  const char* end = text.data() + text.size();
  if (text.empty() || text.size() > 16) {
    return std::nullopt;
  }
  auto [stop, error] = std::from_chars(text.data(), end, lease.value, 16);
  if (error != std::errc() || stop != end) {
    return std::nullopt;
  }
  return lease;
}

}  // namespace holdfast::client
