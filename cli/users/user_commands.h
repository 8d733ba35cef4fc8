#pragma once

#include <string>

#include "holdfast/cluster_types.h"

namespace holdfast::cli {

/// "off", "warn" or "on".
const char* mode_text(client::AuthMode mode);
/// A sentence on the members whose port takes anybody; empty: there is none.
std::string open_ports_warning(const client::ClusterStatus& status);

}  // namespace holdfast::cli
