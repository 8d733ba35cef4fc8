#pragma once

#include "cli/command.h"

/// The commands for keys, each family in a file of its own.
namespace holdfast::cli {

void add_put_command(CLI::App& app, Chosen& chosen);
void add_get_command(CLI::App& app, Chosen& chosen);
void add_ls_command(CLI::App& app, Chosen& chosen);
void add_del_command(CLI::App& app, Chosen& chosen);
void add_txn_command(CLI::App& app, Chosen& chosen);
void add_watch_command(CLI::App& app, Chosen& chosen);
void add_history_command(CLI::App& app, Chosen& chosen);
void add_diff_command(CLI::App& app, Chosen& chosen);
void add_rollback_command(CLI::App& app, Chosen& chosen);
void add_export_command(CLI::App& app, Chosen& chosen);
void add_import_command(CLI::App& app, Chosen& chosen);
void add_compact_command(CLI::App& app, Chosen& chosen);

/// As Client::get(), but the timeout bounds each page of a prefix, not all of them.
client::Result<client::GetResult> get_all(client::Client& client, const std::string& key,
                                          const client::GetOptions& options);

}  // namespace holdfast::cli
