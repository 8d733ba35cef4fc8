#include "cli/keys/commands.h"

namespace holdfast::cli {

void add_config_commands(CLI::App& app, Chosen& chosen) {
  add_put_command(app, chosen);
  add_get_command(app, chosen);
  add_ls_command(app, chosen);
  add_del_command(app, chosen);
  add_txn_command(app, chosen);
  add_watch_command(app, chosen);
  add_history_command(app, chosen);
  add_diff_command(app, chosen);
  add_rollback_command(app, chosen);
  add_export_command(app, chosen);
  add_import_command(app, chosen);
  add_compact_command(app, chosen);
}

}  // namespace holdfast::cli
