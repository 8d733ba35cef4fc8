#pragma once

#include <optional>

#include "server/start/boot.h"

namespace holdfast::server {

/// Prepares a new cluster of one from all of the member's log, including entries that may be uncommitted.
///
///     old member --backup of its state--> new-cluster.db --forced--> old databases set aside
///         --first start, restores new-cluster.db--> new member
///
/// A crash leaves the old member until its databases start to move. From then on, every start continues with
/// the new member. Closes the log. Errors: kInvalidArgument without data; kStorage, kCorrupt, kNotEnabled.
Result<void> force_new_cluster(Disk& disk, ForcedRecord record);

/// Errors: kStorage.
Result<std::optional<ForcedRecord>> read_forced_record(storage::DataDirectory& directory);
Result<void> write_forced_record(storage::DataDirectory& directory, const ForcedRecord& record);

}  // namespace holdfast::server
