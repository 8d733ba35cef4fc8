#include "server/start/user_options.h"

#include "node/migration/user_setup.h"
#include "server/secrets.h"

namespace holdfast::server {

Result<std::optional<node::InitialUsers>> initial_users(const Options& options, const Disk& disk,
                                                        const state::Machine& machine) {
  const UserOptions& users = options.users;
  // A start without the option can complete an interrupted --force-new-cluster.
  const bool is_forced = options.force_new_cluster || (disk.backup && disk.backup->file != options.restore);
  if (users.root_password.empty() || !node::precedes_user_setup(machine) ||
      (is_forced && machine.backup_made() != 0))
    return std::nullopt;
  const auto root = hash_password_now(users.root_password);
  if (!root) return fail(root.error());
  const auto other = users.operator_name.empty() ? std::string() : hash_password_now(users.operator_password);
  if (!other) return fail(other.error());
  return node::InitialUsers{*root, users.operator_name, *other, users.restores_passwords};
}

bool warn_if_not_serving(const node::Node& node, LogSink& logging) {
  for (const node::Condition& condition : node.conditions()) {
    const bool awaits_users = condition.name == node::kAwaitsUsers;
    if (!awaits_users && condition.name != node::kMigrating) continue;
    logging.write(LogLevel::kWarn, awaits_users ? "awaits_users" : "migrating",
                  {{"reason", "this member " + condition.reason}});
    return true;
  }
  return false;
}

void warn_of_disabled_authentication(const Options& options, const state::Machine& machine,
                                     LogSink& logging) {
  if (options.users.root_password.empty() || machine.auth().mode() != auth::Mode::kOff) return;
  logging.write(LogLevel::kWarn, "authentication_disabled",
                {{"explanation",
                  "every client has full access, because --root-password-file does not change an "
                  "existing cluster; add the users, and run holdfast auth enable"}});
}

}  // namespace holdfast::server
