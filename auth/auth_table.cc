#include "auth/auth_table.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "auth/auth_memory.h"
#include "auth/token_id.h"
#include "base/limits.h"
#include "base/seeded_bug.h"

namespace holdfast::auth {

namespace {

using Action = Change::Action;

std::unexpected<Error> too_many(const std::string& things, std::size_t most) {
  return fail(Errc::kLimitExceeded,
              "there can be at most " + std::to_string(most) + " " + things + "; remove some first");
}

std::unexpected<Error> root_stays() {
  return fail(Errc::kWouldLockOut,
              "cannot remove the root user or its root role while authentication is enabled");
}

void insert_sorted(std::vector<std::string>& items, const std::string& item) {
  const auto place = std::lower_bound(items.begin(), items.end(), item);
  if (place == items.end() || *place != item) items.insert(place, item);
}

Result<void> edit_rights(Rights& rights, const Change& change) {
  const auto by_range = [](const Right& a, const Right& b) {
    return std::tie(a.kind, a.begin, a.end) < std::tie(b.kind, b.begin, b.end);
  };
  for (const Right& right : change.rights) {
    auto place = std::lower_bound(rights.begin(), rights.end(), right, by_range);
    if (place == rights.end() || by_range(right, *place))
      place = rights.insert(place, {right.kind, 0, right.begin, right.end});
    if (change.action != Action::kRevokeRights) {
      place->access = right.access | (change.action == Action::kGrantRights ? place->access : 0);
    } else if ((place->access & right.access) != 0) {
      place->access &= ~right.access;
    } else {
      return fail(Errc::kNotGranted, "role " + change.name + " was not granted " + right_text(right) +
                                         "; run holdfast role list to see its permissions");
    }
    if (place->access == 0) rights.erase(place);
  }
  if (rights.size() > limits::kMaxGrants) return too_many("permissions per role", limits::kMaxGrants);
  return {};
}

}  // namespace

bool has_role(const User& user, std::string_view role) {
  return std::binary_search(user.roles.begin(), user.roles.end(), role);
}

std::unexpected<Error> no_user(const std::string& name) {
  return fail(Errc::kUserNotFound, "user " + name + " does not exist; create it with holdfast user add");
}

std::unexpected<Error> no_role(const std::string& name) {
  return fail(Errc::kRoleNotFound, "role " + name + " does not exist; create it with holdfast role add");
}

std::size_t AuthTable::memory_bytes() const {
  return user_and_role_bytes_ + tokens_.size() * kTokenMemoryBytes;
}

const User* AuthTable::find(UserId id) const {
  const auto found = users_.find(id);
  return found == users_.end() ? nullptr : &found->second;
}

UserId AuthTable::id_of(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? UserId() : found->second;
}

UserId AuthTable::holder_of(std::string_view common_name, const std::vector<std::string>& names) const {
  if (const UserId id = id_of(common_name)) return id;
  for (const std::string& name : names) {
    if (const auto found = by_certificate_.find(name); found != by_certificate_.end()) return found->second;
  }
  return {};
}

template <typename Condition>
void AuthTable::end_tokens_if(const Condition& ends) {
  for (auto next = tokens_.begin(); next != tokens_.end();) {
    const auto& [hash, token] = *next++;
    if (ends(token)) end_token(hash);
  }
}

Result<void> AuthTable::apply(const Change& change, UserId by) {
  auto done = change.is_of_user()   ? change_user(change, by)
              : change.is_of_mode() ? change_mode(change, by)
                                    : change_role(change, by);
  if (done) ++revision_;
  return done;
}

Result<void> AuthTable::add_user(const Change& change) {
  if (id_of(change.name)) return fail(Errc::kUserExists, "user " + change.name + " already exists");
  if (users_.size() >= limits::kMaxUsers) return too_many("users", limits::kMaxUsers);
  set_user(UserId(revision_ + 1), User{change.name, change.password_hash});
  return {};
}

Result<void> AuthTable::change_user(const Change& change, UserId by) {
  if (change.action == Action::kAddUser) return add_user(change);
  const UserId id = id_of(change.name);
  if (!id) return no_user(change.name);
  const User before = users_.at(id);
  std::optional<User> after;
  if (change.action != Action::kRemoveUser) {
    if (auto edited = edit(after.emplace(before), change); !edited) return edited;
  }
  const bool is_enabled = mode_ != Mode::kOff;
  if (is_enabled && before.name == kRoot && has_role(before, kRoot) && !(after && has_role(*after, kRoot)))
    return root_stays();
  if (!after && before.name != kRoot && HOLDFAST_SEEDED_BUG(token_outlives_its_user)) {
    by_name_.erase(before.name);
    return {};
  }
  set_user(id, std::move(after));
  const bool ends_tokens = change.action <= Action::kEndTokens;
  if (is_enabled && administers_cluster(before) && change.action != Action::kGrantRoles &&
      change.action != Action::kAddNames) {
    // An administrator who has come by a token, and ends it, needs another way in.
    if (auto safe = check_administered(ends_tokens && by == id ? UserId() : by); !safe) {
      set_user(id, before);
      return safe;
    }
  }
  if (ends_tokens) end_tokens_if([id](const AccessToken& token) { return token.user == id; });
  if (change.action == Action::kRemoveUser) revocations_.erase(id);
  if (change.action == Action::kRemoveNames && std::ranges::any_of(change.items, is_subject_name))
    revoke_jwt_logins({id});
  return {};
}

Result<void> AuthTable::edit(User& user, const Change& change) const {
  if (change.action == Action::kSetPassword) user.password_hash = change.password_hash;
  for (const std::string& item : change.items) {
    if (change.action == Action::kGrantRoles) {
      if (item != kRoot && !roles_.contains(item)) return no_role(item);
      insert_sorted(user.roles, item);
    } else if (change.action == Action::kAddNames) {
      if (is_subject_name(item) && issuers_.find(issuer_in(item)) == nullptr)
        return no_issuer(issuer_in(item));
      const User* const other = find(holder_of({}, {item}));
      if (other != nullptr && other->name != user.name)
        return fail(Errc::kUserExists, item + " is already mapped to user " + other->name);
      insert_sorted(user.names, item);
    } else if (std::erase(change.action == Action::kRevokeRoles ? user.roles : user.names, item) == 0) {
      return fail(Errc::kNotGranted, "user " + user.name + " does not have " + item);
    }
  }
  if (std::max(user.roles.size(), user.names.size()) > limits::kMaxGrants)
    return too_many("roles, or certificate names and subjects, per user", limits::kMaxGrants);
  return {};
}

Result<void> AuthTable::change_role(const Change& change, UserId by) {
  const auto found = roles_.find(change.name);
  if (change.action == Action::kAddRole) {
    if (found != roles_.end()) return fail(Errc::kRoleExists, "role " + change.name + " already exists");
    if (roles_.size() >= limits::kMaxRoles) return too_many("roles", limits::kMaxRoles);
    set_role(change.name, Rights());
    return {};
  }
  const bool removes = change.action == Action::kRemoveRole;
  if (removes && change.name == kRoot && mode_ != Mode::kOff) return root_stays();
  if (found == roles_.end()) return no_role(change.name);
  const Rights before = found->second;
  std::optional<Rights> after;
  if (!removes) {
    if (auto edited = edit_rights(after.emplace(before), change); !edited) return edited;
  }
  const bool administered =
      mode_ != Mode::kOff && allows({change.name}, Right::Kind::kCluster, Right::kAdminister);
  set_role(change.name, std::move(after));
  if (auto safe = administered ? check_administered(by) : Result<void>(); !safe) {
    set_role(change.name, before);
    return safe;
  }
  if (!removes) return {};
  const auto members = permissions_.users_with(change.name);
  for (const UserId id : std::vector(members.rbegin(), members.rend())) {
    User& user = users_.at(id);
    changes_.users.touch(id, &user);
    user_and_role_bytes_ -= auth::memory_bytes(user);
    std::erase(user.roles, change.name);
    user_and_role_bytes_ += auth::memory_bytes(user);
    permissions_.remove_user(id, {&change.name, 1});
  }
  return {};
}

Result<void> AuthTable::change_mode(const Change& change, UserId by) {
  if (change.action == Action::kDisable) {
    mode_ = Mode::kOff;
    end_tokens_if([](const AccessToken& token) { return bool(token.lease); });
    return {};
  }
  if (!change.name.empty()) {
    by = id_of(change.name);
    if (!by) return no_user(change.name);
    if (!has_role(users_.at(by), kRoot))
      return fail(Errc::kNotGranted, "user " + change.name + " does not have the role root");
  }
  if (auto safe = check_administered(by); !safe) return safe;
  mode_ = change.action == Action::kEnable ? Mode::kOn : Mode::kWarn;
  return {};
}

Result<void> AuthTable::check_administered(UserId by) const {
  for (const auto& [id, user] : users_) {
    // A JWT is no reliable way in, because its issuer and keys can be removed.
    const bool has_only_subjects = !user.names.empty() && std::ranges::all_of(user.names, is_subject_name);
    if (((id == by && !has_only_subjects) || !user.password_hash.empty()) && administers_cluster(user))
      return {};
  }
  return fail(Errc::kWouldLockOut,
              "this would leave the cluster without an administrator; first grant the role root to a user "
              "who has a password, or whose certificate you are using: holdfast user grant USER root");
}

void AuthTable::set_user(UserId id, std::optional<User> user) {
  const User* const before = find(id);
  user ? changes_.users.touch(id, before) : changes_.users.touch_erased(id, users_.at(id));
  if (before != nullptr) {
    by_name_.erase(before->name);
    for (const std::string& name : before->names) by_certificate_.erase(name);
    permissions_.remove_user(id, before->roles);
    user_and_role_bytes_ -= auth::memory_bytes(*before);
    users_.erase(id);
  }
  if (user) load(id, *std::move(user));
}

void AuthTable::set_role(const std::string& name, std::optional<Rights> rights) {
  const auto found = roles_.find(name);
  if (found != roles_.end()) user_and_role_bytes_ -= auth::memory_bytes(name, found->second);
  if (rights) {
    changes_.roles.touch(name, found == roles_.end() ? nullptr : &found->second);
    load(name, *std::move(rights));
  } else {
    changes_.roles.touch_erased(name, found->second);
    permissions_.remove_role(name);
    roles_.erase(found);
  }
}

void AuthTable::add_token(const std::string& hash, const AccessToken& token) {
  end_token(hash);
  changes_.tokens.touch(hash, nullptr);
  load(hash, token);
}

void AuthTable::end_token(const std::string& hash) {
  const auto found = tokens_.find(hash);
  if (found == tokens_.end()) return;
  changes_.tokens.touch_erased(found->first, found->second);
  by_lease_.erase(found->second.lease);
  by_expiry_.erase({found->second.ends, found->first});
  tokens_.erase(found);
}

Result<void> AuthTable::revoke_token(const std::string& user, std::string_view id) {
  const UserId owner = id_of(user);
  if (!owner) return no_user(user);
  if (const std::optional<std::string> prefix = hash_prefix_of(id)) {
    for (auto next = tokens_.lower_bound(*prefix); next != tokens_.end() && next->first.starts_with(*prefix);
         ++next) {
      if (next->second.user != owner) continue;
      end_token(next->first);
      return {};
    }
  }
  return fail(Errc::kNotGranted,
              "user " + user + " has no token with that ID; \"holdfast user tokens USER\" lists the IDs");
}

void AuthTable::record_revocation(UserId user, const std::string& id) {
  ++revision_;
  if (id.empty()) return revocations_.put(user, {revision_});
  const Revocations* const earlier = revocations_.find(user);
  Revocations next = earlier != nullptr ? *earlier : Revocations();
  next.add({id, revision_});
  revocations_.put(user, std::move(next));
}

std::size_t AuthTable::logins_of(UserId user) const {
  const auto found = logins_.find(user);
  return found == logins_.end() ? 0 : found->second;
}

void AuthTable::end_lease(LeaseId lease) {
  const auto login = login_users_.extract(lease);
  if (!login.empty() && --logins_.at(login.mapped()) == 0) logins_.erase(login.mapped());
  if (const auto found = by_lease_.find(lease); found != by_lease_.end()) end_token(found->second);
}

void AuthTable::forget_ended_tokens(WallTime now) {
  while (!by_expiry_.empty() && by_expiry_.begin()->first <= now) {
    const auto expired = by_expiry_.extract(by_expiry_.begin());
    end_token(expired.value().second);
  }
}

void AuthTable::correct_time(WallTime wrong, WallTime right, ClusterTime now) {
  const milliseconds error = wrong - right;
  const std::vector tokens(by_expiry_.begin(), by_expiry_.end());
  for (const auto& [ends, hash] : tokens) {
    AccessToken token = tokens_.at(hash);
    if (token.ends_cluster == ClusterTime(0)) {
      // Without a record of its TTL, a token is attributed to the time that its expiry is closer to.
      if (ends < right + error / 2) continue;
      token.ends -= error;
    } else {
      token.ends = right + (token.ends_cluster - now);
      if (ends <= token.ends + kMaxClockSkew) continue;
    }
    ends <= wrong ? end_token(hash) : add_token(hash, token);
  }
}

void AuthTable::load(Mode mode, std::uint64_t revision) {
  mode_ = mode;
  revision_ = revision;
}

void AuthTable::load(UserId id, User user) {
  by_name_[user.name] = id;
  for (const std::string& name : user.names) by_certificate_[name] = id;
  if (const User* const duplicate = find(id)) permissions_.remove_user(id, duplicate->roles);
  permissions_.add_user(id, user.roles);
  user_and_role_bytes_ += auth::memory_bytes(user);
  users_[id] = std::move(user);
}

void AuthTable::load(std::string role, Rights rights) {
  const auto& [name, stored] = *roles_.insert_or_assign(std::move(role), std::move(rights)).first;
  user_and_role_bytes_ += auth::memory_bytes(name, stored);
  permissions_.set_role(name, stored);
}

void AuthTable::load(const std::string& hash, const AccessToken& token) {
  tokens_[hash] = token;
  if (token.lease) {
    by_lease_[token.lease] = hash;
    if (login_users_.emplace(token.lease, token.user).second) ++logins_[token.user];
  } else {
    by_expiry_.emplace(token.ends, hash);
  }
}

}  // namespace holdfast::auth
