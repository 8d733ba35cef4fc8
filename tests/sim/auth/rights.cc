#include "tests/sim/auth/rights.h"

#include <algorithm>
#include <variant>

namespace holdfast::sim {

namespace {

using Action = auth::Change::Action;
using Kind = Right::Kind;

Need to_write(Kind kind, const std::string& name) {
  return {Need::Of::kRight, {kind, Right::kWrite, name, name + '\0'}};
}

Needs to_attach(Kind kind, const std::string& name, LeaseId lease) {
  Needs needs{to_write(kind, name)};
  if (lease) needs.push_back({Need::Of::kLease, {}, lease});
  return needs;
}

struct NeedsOf {
  Needs operator()(const config::Put& put) const { return to_attach(Kind::kKeys, put.key, put.lease); }
  Needs operator()(const lock::Acquire& wish) const { return to_attach(Kind::kLocks, wish.lock, wish.lease); }
  Needs operator()(const state::ReleaseLock& wish) const { return {to_write(Kind::kLocks, wish.lock)}; }
  Needs operator()(const state::RegisterInstance& wish) const {
    return to_attach(Kind::kServices, wish.service, wish.instance.lease);
  }
  Needs operator()(const state::GrantLease&) const { return {Need()}; }
  Needs operator()(const state::RevokeLease& wish) const { return {{Need::Of::kLease, {}, wish.lease}}; }
  Needs operator()(const state::EndToken&) const { return {Need()}; }
  Needs operator()(const state::AddToken& add) const {
    return add.password_hash.empty() ? to_administer() : Needs();
  }
  Needs operator()(const state::Transaction& transaction) const {
    Needs needs;
    for (const state::Compare& compare : transaction.compares)
      needs.push_back(to_read(Kind::kKeys, compare.range));
    for (const auto* const steps : {&transaction.then, &transaction.otherwise}) {
      for (const state::Step& step : *steps) {
        if (const auto* const put = std::get_if<state::PutStep>(&step))
          needs.push_back(to_write(Kind::kKeys, put->key));
      }
    }
    return needs;
  }
  Needs operator()(const auth::Change& change) const {
    Needs needs;
    for (const Right& right : change.rights)
      needs.push_back({Need::Of::kRight, {right.kind, Right::kAdminister, right.begin, right.end}});
    return needs.empty() ? to_administer() : needs;
  }
  Needs operator()(const auto&) const { return to_administer(); }

  static Needs to_administer() { return {{Need::Of::kRight, {Kind::kCluster, Right::kAdminister}}}; }
};

/// A gap in what is granted begins where the wanted range does, or where a grant ends.
bool has_right(const Rights& rights, const Rights::User& user, const Right& wanted) {
  if (user.roles.contains("root")) return true;
  std::vector<config::KeyRange> granted;
  std::vector<std::string> probes{wanted.begin};
  for (const std::string& role : user.roles) {
    for (const auto& [kind, bit, begin, end] : rights.roles.at(role)) {
      if (kind == Kind::kCluster && bit == Right::kAdminister && wanted.access == bit) return true;
      if (kind != wanted.kind || bit != wanted.access) continue;
      granted.push_back({begin, end});
      if (end > wanted.begin && (wanted.end.empty() || end < wanted.end)) probes.push_back(end);
    }
  }
  return std::all_of(probes.begin(), probes.end(), [&granted](const std::string& name) {
    return std::any_of(granted.begin(), granted.end(), [&name](const config::KeyRange& range) {
      return range.begin <= name && (range.end.empty() || name < range.end);
    });
  });
}

bool meets(const Rights& rights, UserId id, const Need& need) {
  const auto user = rights.users.find(id);
  const auto lease = rights.leases.find(need.lease);
  const bool has_lease = lease != rights.leases.end();
  if (need.of == Need::Of::kRenewal && has_lease && !lease->second.owner) return true;
  if (user == rights.users.end()) return false;
  if (need.of == Need::Of::kRight) return has_right(rights, user->second, need.right);
  if (!has_lease || lease->second.owner == id) return true;
  if (need.of == Need::Of::kSession && lease->second.owner) return false;
  const auto& attached = lease->second.attached;
  if (attached.empty() && lease->second.owner && rights.reserves_empty_leases)
    return has_right(rights, user->second, {Kind::kCluster, Right::kAdminister});
  return std::all_of(attached.begin(), attached.end(), [&](const auto& one) {
    return has_right(rights, user->second, to_write(one.first, one.second).right);
  });
}

void change_grants(std::set<Rights::Grant>& grants, const auth::Change& change) {
  for (const Right& right : change.rights) {
    for (const unsigned bit : {Right::kRead, Right::kWrite, Right::kAdminister}) {
      const Rights::Grant grant{right.kind, bit, right.begin, right.end};
      const bool is_named = (right.access & bit) != 0;
      if (is_named && change.action != Action::kRevokeRights) {
        grants.insert(grant);
      } else if (is_named || change.action == Action::kSetRights) {
        grants.erase(grant);
      }
    }
  }
}

}  // namespace

Need to_read(Right::Kind kind, const config::KeyRange& range) {
  return {Need::Of::kRight, {kind, Right::kRead, range.begin, range.end}};
}

Needs needs_of(const state::Operation& operation) { return std::visit(NeedsOf(), operation); }

void Rights::change(const auth::Change& change) {
  const UserId id = id_of(change.name);
  const auto end_tokens = [&] {
    std::erase_if(tokens, [id](const auto& token) { return token.second.first == id; });
  };
  ++changes;
  switch (change.action) {
    case Action::kAddUser:
      users[UserId(changes)] = {change.name, change.password_hash};
      return;
    case Action::kRemoveUser:
      users.erase(id);
      return end_tokens();
    case Action::kSetPassword:
      users[id].password_hash = change.password_hash;
      return end_tokens();
    case Action::kEndTokens:
      return end_tokens();
    case Action::kGrantRoles:
      return users[id].roles.insert(change.items.begin(), change.items.end());
    case Action::kAddNames:
      return users[id].names.insert(change.items.begin(), change.items.end());
    case Action::kRevokeRoles:
      for (const std::string& role : change.items) users[id].roles.erase(role);
      return;
    case Action::kRemoveNames:
      for (const std::string& name : change.items) users[id].names.erase(name);
      return;
    case Action::kRemoveRole:
      roles.erase(change.name);
      for (auto& user : users) user.second.roles.erase(change.name);
      return;
    case Action::kAddRole:
    case Action::kGrantRights:
    case Action::kSetRights:
    case Action::kRevokeRights:
      return change_grants(roles[change.name], change);
    case Action::kEnable:
      mode = auth::Mode::kOn;
      return;
    case Action::kWarn:
      mode = auth::Mode::kWarn;
      return;
    case Action::kDisable:
      mode = auth::Mode::kOff;
      std::erase_if(tokens, [](const auto& token) { return bool(token.second.second); });
      return;
  }
}

UserId Rights::id_of(const std::string& name) const {
  const auto found = std::find_if(users.begin(), users.end(),
                                  [&name](const auto& user) { return user.second.name == name; });
  return found == users.end() ? UserId() : found->first;
}

UserId Rights::identify(const Credentials& shown) const {
  if (!shown.token_hash.empty()) {
    const auto token = tokens.find(shown.token_hash);
    return token == tokens.end() ? UserId() : token->second.first;
  }
  if (const UserId id = id_of(shown.common_name)) return id;
  for (const std::string& name : shown.names) {
    for (const auto& [id, user] : users) {
      if (user.names.contains(name)) return id;
    }
  }
  return {};
}

bool Rights::allows(UserId user, const Needs& needs) const {
  return std::all_of(needs.begin(), needs.end(), [&](const Need& need) { return meets(*this, user, need); });
}

}  // namespace holdfast::sim
