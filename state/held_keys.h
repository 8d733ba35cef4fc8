#pragma once

#include <vector>

#include "base/ids.h"

namespace holdfast::state {

struct Tables;

/// For each lease that is a session of the catalog: releases or deletes the keys that the session holds, and
/// starts their lock delay. Then removes the session. One command handles a bounded amount of data, so a very
/// large session can remain for a later command. Requires: the leases are ending.
void end_catalog_sessions(Tables& tables, const std::vector<LeaseId>& leases);

}  // namespace holdfast::state
