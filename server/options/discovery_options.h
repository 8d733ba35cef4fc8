#pragma once

#include <vector>

#include "base/result.h"
#include "server/options/option_values.h"

namespace holdfast::server {

/// The options that find the initial members of a new cluster.
std::vector<OptionValue> options_of_discovery();

/// Errors: kInvalidArgument if a discovery option lacks or contradicts another option.
Result<void> check_discovery(const Options& options);

}  // namespace holdfast::server
