#pragma once

#include <vector>

#include "server/options/option_values.h"

namespace holdfast::server {

/// The options that configure Consul's API and the checks that members run.
std::vector<OptionValue> options_of_consul();

}  // namespace holdfast::server
