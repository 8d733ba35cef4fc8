#pragma once

#include "auth/name_ranges.h"
#include "node/node.h"
#include "rpc/catalog/query.h"

namespace holdfast::rpc {

/// Builds the result of a query. Lists omit the services that are not in `readable`.
/// Errors: as QueryCatalog.
Result<CatalogView> build_view(const QueryCatalog& query, const node::Node& node,
                               const auth::NameRanges& readable);

}  // namespace holdfast::rpc
