#pragma once

#include "cli/command.h"
#include "cli/keys/key_changes.h"
#include "holdfast/client.h"

namespace holdfast::cli {

struct WriteOptions {
  bool dry_run = false;
  bool atomic = false;  ///< a change that needs several transactions is rejected
};

/// --atomic and --dry-run
void add_write_options(CLI::App& command, WriteOptions& target);

/// Writes the changes of a difference and prints them, or only prints them. Returns: the exit status.
///
/// Each key must still have the revision that its change is based on. All changes are validated before any is
/// written. They are written in one transaction, unless the member rejects that transaction as too large.
int write_or_show(Context& context, client::Client& client, const Difference& difference,
                  const WriteOptions& options);

}  // namespace holdfast::cli
