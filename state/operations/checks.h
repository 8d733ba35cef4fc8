#pragma once

#include <cstddef>
#include <string_view>
#include <utility>

#include "base/ids.h"
#include "base/limits.h"
#include "base/result.h"

/// What validate() of the operations is made of. `what` names the thing in the message.
/// Errors: kLimitExceeded, kInvalidArgument.
namespace holdfast::state {

Result<void> check_size(std::string_view what, std::size_t bytes, std::size_t most);
/// `things`: what is counted, in the plural.
Result<void> check_count(std::string_view what, std::size_t count, std::string_view things, std::size_t most);
/// UTF-8 of bounded size; may be empty.
Result<void> check_text(std::string_view what, std::string_view text, std::size_t most);
/// Text of 1 to kMaxNameBytes bytes.
Result<void> check_name(std::string_view what, std::string_view name);
Result<void> check_address(std::string_view address);
/// There is one; whether it is live is seen when the command is applied.
Result<void> check_lease(std::string_view what, LeaseId lease);

/// Returns: the first result that is an error, or success.
template <typename... Rest>
Result<void> first_error(Result<void> first, Rest... rest) {
  if constexpr (sizeof...(rest) > 0) {
    if (first) return first_error(std::move(rest)...);
  }
  return first;
}

}  // namespace holdfast::state
