#pragma once

#include <map>
#include <string>

#include "base/result.h"

namespace holdfast::server {

/// Adds the addresses of --dev to `given`, the options of the command line by name.
/// Errors: kInvalidArgument for an option that concerns stored data or other members.
Result<void> prepare_dev_options(std::map<std::string, std::string>& given);

}  // namespace holdfast::server
