#pragma once

#include <vector>

#include "server/options/option_values.h"

namespace holdfast::server {

/// The options that restore a backup or recover from a lost quorum. Ref: docs/operating/backups.md
std::vector<OptionValue> options_of_recovery();

}  // namespace holdfast::server
