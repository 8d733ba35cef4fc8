#pragma once

#include <string_view>

#include "base/result.h"

namespace holdfast {

/// Checks that the address of a service instance can be followed by ":PORT" in a proxy's configuration.
/// Errors: kInvalidArgument for whitespace, control characters, brackets, a slash, a comma, and a colon
/// outside an IPv6 address.
Result<void> check_instance_address(std::string_view address);

/// Instances that were stored by 0.3.0 or earlier may have an invalid address.
inline bool is_valid_instance_address(std::string_view address) {
  return check_instance_address(address).has_value();
}

}  // namespace holdfast
