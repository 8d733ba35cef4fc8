#pragma once

#include <vector>

#include "holdfast/cluster_types.h"

namespace holdfast::cli {

/// The best survivor for --force-new-cluster. Null if any member that responded has a leader, or omits
/// the position of an existing log, as a member of 0.1.0 does.
const client::EndpointHealth* newest_log(const std::vector<client::EndpointHealth>& endpoints);

}  // namespace holdfast::cli
