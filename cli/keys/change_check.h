#pragma once

#include <string>
#include <vector>

#include "cli/keys/change_parts.h"
#include "holdfast/client.h"

/// Gets the cluster's verdict on an import or a rollback before anything is written.
namespace holdfast::cli {

struct WritePlan {
  ChangeOrder order;  ///< refers to the checked changes
  bool is_split = false;
};

/// Finds an order in which the cluster accepts all changes, and prints the violations of rules.
/// Requires: the changes are in order of key. Errors: the error at which the write would stop.
client::Result<WritePlan> plan_write(client::Client& client, const std::vector<KeyChange>& changes,
                                     bool atomic);

/// Moves the deletions that a rule forbids to `skipped`.
client::Result<void> skip_protected_keys(client::Client& client, Difference& difference);

/// "one transaction cannot hold N keys"
std::string does_not_fit(Changes changes);

}  // namespace holdfast::cli
