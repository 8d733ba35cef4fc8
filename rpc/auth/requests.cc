#include "rpc/auth/requests.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "base/text.h"
#include "rpc/wire_size.h"
#include "state/access.h"

namespace holdfast::rpc {

namespace {

// In the order of auth::Change::Action. DO NOT CHANGE: programs read the audit log.
constexpr auto kActionNames = std::to_array<std::string_view>(
    {"add_user", "remove_user", "set_password", "revoke_tokens", "grant_roles", "revoke_roles", "add_names",
     "remove_names", "add_role", "remove_role", "grant_permissions", "set_permissions", "revoke_permissions",
     "enable", "warn", "disable"});
static_assert(kActionNames.size() == static_cast<std::size_t>(auth::Change::Action::kDisable) + 1);

/// The role root has every right, whatever it was granted.
AuthView::Role view_of_role(const auth::AuthTable& table, const std::string& name) {
  using enum Right::Kind;
  if (name == auth::kRoot)
    return {name,
            {{kKeys, Right::kAll}, {kServices, Right::kAll}, {kLocks, Right::kAll}, {kCluster, Right::kAll}}};
  return {name, table.roles().at(name)};
}

constexpr std::size_t kAuthItemBytes = 32;  // of a user, role or permission, without its texts

AuthView::User view_of_user(const auth::User& user) {
  return {user.name, user.roles, user.names, !user.password_hash.empty()};
}

/// Both return false if the page is full.
bool add_to_view(const auth::User& user, Pager& pager, AuthView& view) {
  std::size_t bytes = kAuthItemBytes + wire_bytes(user.name);
  for (const auto* const texts : {&user.roles, &user.names}) {
    for (const std::string& text : *texts) bytes += wire_bytes(text);
  }
  if (!pager.take(bytes)) {
    pager.stop_at({.name = user.name});
    return false;
  }
  view.users.push_back(view_of_user(user));
  return true;
}

bool add_to_view(AuthView::Role role, Pager& pager, AuthView& view) {
  std::size_t bytes = kAuthItemBytes + wire_bytes(role.name);
  for (const Right& right : role.rights) bytes += kAuthItemBytes + right.begin.size() + right.end.size();
  if (!pager.take(bytes)) {
    pager.stop_at({.name = role.name});
    return false;
  }
  view.roles.push_back(std::move(role));
  return true;
}

}  // namespace

void ChangeAuth::audit(AuditRecord& record) const {
  using enum auth::Change::Action;
  if (!change.is_of_mode()) record.resource((change.is_of_user() ? "user:" : "role:") + change.name);
  AuditLine& line = record.details();
  const auto action = static_cast<std::size_t>(change.action);
  line.text("action", action < kActionNames.size() ? kActionNames[action] : "invalid");
  const bool has_roles = change.action == kGrantRoles || change.action == kRevokeRoles;
  line.list(has_roles ? "roles" : "names", change.items, std::identity());
  line.list("permissions", change.rights, right_text);
}

void ShowAuth::add_uses(Uses& uses) const {
  if (subject == Subject::kCaller) return uses.login();
  if (subject > Subject::kRole) return uses.cluster(How::kAdminister);
  uses.names(How::kRead, subject == Subject::kUser ? What::kUser : What::kRole, name);
}

Result<AuthView> ShowAuth::read(const node::Node& node, UserId caller) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const std::string& start = pager->start().name;
  const auth::AuthTable& table = node.machine().auth();
  AuthView view{table.mode(), table.revision(), {}, {}};
  if (subject == Subject::kUsers) {
    auto next = table.users_by_name().lower_bound(start);
    while (next != table.users_by_name().end() && add_to_view(table.users().at(next->second), *pager, view))
      ++next;
  } else if (subject == Subject::kRoles) {
    auto next = table.roles().lower_bound(start);
    while (next != table.roles().end() && add_to_view(view_of_role(table, next->first), *pager, view)) ++next;
  } else if (subject == Subject::kRole) {
    if (name != auth::kRoot && !table.roles().contains(name)) return auth::no_role(name);
    view.roles.push_back(view_of_role(table, name));
  } else if (const auth::User* const user =
                 table.find(subject == Subject::kUser ? table.id_of(name) : caller)) {
    if (start.empty()) view.users.push_back(view_of_user(*user));
    auto next = std::lower_bound(user->roles.begin(), user->roles.end(), start);
    while (next != user->roles.end() && add_to_view(view_of_role(table, *next), *pager, view)) ++next;
  } else if (subject == Subject::kUser) {
    return auth::no_user(name);
  }
  return pager->finish(std::move(view), "the users and roles");
}

Result<RightVerdict> CheckRight::read(const node::Node& node) const {
  const state::Tables& tables = node.machine().tables();
  const UserId id = tables.auth.id_of(user);
  if (!id) return auth::no_user(user);
  std::vector<Use> uses;
  for (const Use::How how : {Use::How::kRead, Use::How::kWrite, Use::How::kAdminister}) {
    if ((right.access & static_cast<unsigned>(how)) != 0)
      uses.push_back({how, static_cast<Use::What>(right.kind), {right.begin, right.end}});
  }
  if (auto allowed = state::check_access(tables, id, uses); !allowed)
    return RightVerdict{false, allowed.error().message};
  const std::vector<std::string>& roles = tables.auth.find(id)->roles;
  const auto alone = std::find_if(roles.begin(), roles.end(), [&](const std::string& role) {
    return tables.auth.allows({role}, right.kind, right.access, right.begin, right.end);
  });
  return RightVerdict{true,
                      "user " + user + " has " + right_text(right) +
                          (alone != roles.end() ? " through the role " + *alone
                                                : " through the roles " + joined(roles, ", ") + " together")};
}

}  // namespace holdfast::rpc
