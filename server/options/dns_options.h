#pragma once

#include <vector>

#include "server/options/option_values.h"

namespace holdfast::server {

/// The options that configure the DNS server.
std::vector<OptionValue> options_of_dns();

}  // namespace holdfast::server
