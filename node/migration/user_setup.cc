#include "node/migration/user_setup.h"

#include <string>
#include <utility>

namespace holdfast::node {

namespace {

using AuthAction = auth::Change::Action;

/// The changes that create the initial users, without those that a table already reflects.
struct UserPlan {
  std::vector<auth::Change> missing;
  std::uint64_t present = 0;

  void add(bool is_present, auth::Change change) {
    if (is_present) {
      ++present;
    } else {
      missing.push_back(std::move(change));
    }
  }

  /// The user gets the role of the same name.
  void add_user(const auth::AuthTable& table, const std::string& name, const std::string& hash) {
    const auth::User* const user = table.find(table.id_of(name));
    add(user != nullptr, {.action = AuthAction::kAddUser, .name = name, .password_hash = hash});
    add(user != nullptr && auth::has_role(*user, name), {AuthAction::kGrantRoles, name, {name}});
  }
};

UserPlan plan_users(const InitialUsers& users, const auth::AuthTable& table) {
  UserPlan plan;
  plan.add_user(table, std::string(auth::kRoot), users.root_hash);
  const std::string& name = users.operator_name;
  if (name.empty()) return plan;
  plan.add(table.roles().contains(name), {AuthAction::kAddRole, name});
  plan.add(table.allows({name}, Right::Kind::kCluster, Right::kAdminister),
           {AuthAction::kGrantRights, name, {}, {Right{Right::Kind::kCluster, Right::kAdminister, {}, {}}}});
  plan.add_user(table, name, users.operator_hash);
  return plan;
}

/// Whether the plan accounts for every change that was ever made to the table. This is true for a table
/// without users and after an interrupted setup, but not once authentication has been enabled or disabled.
bool has_only_planned_changes(const auth::AuthTable& table, const UserPlan& plan) {
  const auth::User* const root = table.find(table.id_of(auth::kRoot));
  return table.revision() == plan.present && (root == nullptr || !root->password_hash.empty());
}

}  // namespace

/// No release has kUsers as its highest level, so a cluster has that level only during the setup.
bool is_new_cluster(const state::Machine& machine) {
  if (machine.feature_level() == state::level::kFirst) return !machine.revision();
  return machine.feature_level() == state::level::kUsers && machine.backup_made() == 0;
}

std::optional<state::Operation> next_setup_command(const InitialUsers& users, const state::Machine& machine) {
  if (machine.feature_level() < state::level::kUsers) return state::RaiseFeatureLevel{state::level::kUsers};
  if (machine.auth().mode() != auth::Mode::kOff) return std::nullopt;
  const UserPlan plan = plan_users(users, machine.auth());
  return plan.missing.empty() ? auth::Change{AuthAction::kEnable} : plan.missing.front();
}

std::vector<auth::Change> changes_before_restore(const InitialUsers& users, const state::Machine& machine) {
  const auth::AuthTable& table = machine.auth();
  const UserPlan plan = plan_users(users, table);
  const bool enables = has_only_planned_changes(table, plan);
  if (!enables && !users.restores_passwords) return {};
  std::vector<auth::Change> changes = plan.missing;
  if (enables) changes.push_back({AuthAction::kEnable});
  // These come last, because has_only_planned_changes() does not account for them.
  const auto set_password = [&](const std::string& name, const std::string& hash) {
    if (users.restores_passwords && table.id_of(name))
      changes.push_back({.action = AuthAction::kSetPassword, .name = name, .password_hash = hash});
  };
  set_password(std::string(auth::kRoot), users.root_hash);
  set_password(users.operator_name, users.operator_hash);
  return changes;
}

}  // namespace holdfast::node
