#include "state/operations/checks.h"

#include <string>

#include "base/unicode.h"

namespace holdfast::state {

Result<void> check_size(std::string_view what, std::size_t bytes, std::size_t most) {
  return check_count(what, bytes, "bytes", most);
}

Result<void> check_count(std::string_view what, std::size_t count, std::string_view things,
                         std::size_t most) {
  if (count <= most) return {};
  return fail(Errc::kLimitExceeded, std::string(what) + " has " + std::to_string(count) + " " +
                                        std::string(things) + ", but the limit is " + std::to_string(most));
}

Result<void> check_text(std::string_view what, std::string_view text, std::size_t most) {
  if (auto size = check_size(what, text.size(), most); !size) return size;
  if (!is_utf8(text)) return fail(Errc::kInvalidArgument, std::string(what) + " is not UTF-8");
  return {};
}

Result<void> check_name(std::string_view what, std::string_view name) {
  if (name.empty()) return fail(Errc::kInvalidArgument, std::string(what) + " is empty");
  return check_text(what, name, limits::kMaxNameBytes);
}

Result<void> check_address(std::string_view address) {
  if (address.empty()) return fail(Errc::kInvalidArgument, "the address is empty");
  return check_text("the address", address, limits::kMaxAddressBytes);
}

Result<void> check_lease(std::string_view what, LeaseId lease) {
  if (lease) return {};
  return fail(Errc::kInvalidArgument, std::string(what) + " needs a lease; grant one first");
}

}  // namespace holdfast::state
