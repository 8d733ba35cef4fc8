#pragma once

#include <vector>

#include "base/rows.h"

namespace holdfast::state {

/// Every table of the checkpoint, described: docs/internals/formats/image.md. The position in the list is
/// RowChange::table.
const std::vector<TableDescription>& table_descriptions();

}  // namespace holdfast::state
