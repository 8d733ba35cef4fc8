#include "state/access.h"

#include <algorithm>
#include <variant>

#include "base/text.h"

namespace holdfast::state {

namespace {

constexpr std::size_t kMostNamed = 3;
constexpr std::size_t kCheckedSeparately = 500;  // for more names, merging the user's roles first is faster
constexpr std::size_t kShownOfRight = 300;

/// `names`: a sorted container, or null.
template <typename Names, typename NameOf>
bool allows_all(const auth::AuthTable& auth, const auth::User& user, Right::Kind kind, How how,
                const Names* names, const NameOf& name_of) {
  if (names == nullptr || names->empty()) return true;
  const auto allows = [&](const auto& first, const auto& last) {
    return auth.allows(user.roles, kind, static_cast<unsigned>(how), name_of(first),
                       std::string(name_of(last)) + '\0');
  };
  // As a rule one right has them all.
  if (allows(*names->begin(), *names->rbegin())) return true;
  if (names->size() <= kCheckedSeparately)
    return std::all_of(names->begin(), names->end(), [&](const auto& one) { return allows(one, one); });
  const auth::NameRanges allowed = auth.permissions().merged(user.roles, kind, static_cast<unsigned>(how));
  return std::all_of(names->begin(), names->end(), [&](const auto& one) {
    // Like allows(), which reads an empty name as a zero byte.
    return allowed.contains(std::max(name_of(one), std::string_view("\0", 1)));
  });
}

/// Permissions on what is attached cannot protect a lease that has nothing attached.
bool is_reserved_for_owner(const Tables& tables, const lease::Lease& lease) {
  const auto is_empty = [](const auto* attached) { return attached == nullptr || attached->empty(); };
  return lease.owner && tables.feature_level >= level::kTokenRotation &&
         is_empty(tables.config.attached_to(lease.id)) && is_empty(tables.registry.attached_to(lease.id)) &&
         is_empty(tables.locks.attached_to(lease.id)) && is_empty(tables.config.held_by(lease.id));
}

bool may_use_lease(const Tables& tables, UserId id, const auth::User& user, const Use& use) {
  const lease::Lease* const lease = tables.leases.find(use.lease);
  if (lease == nullptr || lease->owner == id) return true;
  if (lease->owner == lease::kOfLogin || (lease->owner && use.what == What::kSession)) return false;
  if (!lease->owner && use.what == What::kRenewal) return true;
  if (is_reserved_for_owner(tables, *lease)) return tables.auth.administers_cluster(user);
  const auto itself = [](const auto& key) { return std::string_view(key); };
  const auto first = [](const auto& pair) { return std::string_view(pair.first); };
  return allows_all(tables.auth, user, Right::Kind::kKeys, use.how, tables.config.attached_to(use.lease),
                    itself) &&
         allows_all(tables.auth, user, Right::Kind::kKeys, use.how, tables.config.held_by(use.lease),
                    itself) &&
         allows_all(tables.auth, user, Right::Kind::kServices, use.how,
                    tables.registry.attached_to(use.lease), first) &&
         allows_all(tables.auth, user, Right::Kind::kLocks, use.how, tables.locks.attached_to(use.lease),
                    first);
}

/// A lock that was taken before authentication was enabled stays held, also by a client that cannot log in.
bool renews_ownerless_leases(const Tables& tables, std::span<const Use> uses) {
  bool has_any = false;
  for (const Use& use : uses) {
    const lease::Lease* const lease = tables.leases.find(use.lease);
    if (use.what != What::kRenewal || (lease != nullptr && lease->owner)) return false;
    has_any = has_any || lease != nullptr;
  }
  return has_any;
}

bool may_use(const Tables& tables, UserId id, const auth::User& user, const Use& use) {
  if (use.is_partial) {
    if (use.how == How::kWrite && tables.feature_level < level::kSharedCatalog) return true;
    return tables.auth.permissions().allows_any(user.roles, static_cast<Right::Kind>(use.what),
                                                static_cast<unsigned>(use.how), use.range.begin,
                                                use.range.end);
  }
  switch (use.what) {
    case What::kLeases:
    case What::kRenewal:
    case What::kSession:
      return may_use_lease(tables, id, user, use);
    case What::kUser:
      return use.range.begin == user.name || tables.auth.administers_cluster(user);
    case What::kRole:
      return auth::has_role(user, use.range.begin) || tables.auth.administers_cluster(user);
    case What::kLogin:
      return true;
    default:
      return tables.auth.allows(user.roles, static_cast<Right::Kind>(use.what),
                                static_cast<unsigned>(use.how), use.range.begin, use.range.end) ||
             (use.how == How::kAdminister && tables.auth.administers_cluster(user));
  }
}

std::string why_denied(const Tables& tables, const auth::User& user, Use use) {
  const std::string lease = "lease " + hex(use.lease.value(), 16);
  if (use.what == What::kSession)
    return "user " + user.name + " may not write with " + lease +
           ", which is another user's session; grant a new lease as this user";
  if (use.what == What::kLeases || use.what == What::kRenewal) {
    if (is_reserved_for_owner(tables, *tables.leases.find(use.lease))) {
      return "user " + user.name + " did not grant " + lease +
             "; only the owner and cluster administrators may use an empty lease";
    }
    return "user " + user.name + " did not grant " + lease + " and lacks the permission to " +
           (use.how == How::kRead ? "read" : "write") + " everything that is attached to it";
  }
  if (use.is_partial && use.how == How::kWrite) {
    return "user " + user.name + " may not write any " + (use.what == What::kKeys ? "key" : "service") +
           ", so the user may not change a node";
  }
  if (use.what > What::kCluster) use = {How::kAdminister, What::kCluster};
  const Right missing{static_cast<Right::Kind>(use.what), static_cast<unsigned>(use.how), use.range.begin,
                      use.range.end};
  std::vector<std::string> granters;
  for (const UserId id :
       tables.auth.permissions().administrators(missing.kind, missing.begin, missing.end, kMostNamed)) {
    granters.push_back(tables.auth.users().at(id).name);
  }
  return "user " + user.name + " lacks the permission " + right_text(missing).substr(0, kShownOfRight) +
         (granters.empty() ? "" : "; " + joined(granters, " or ") + " can grant it");
}

}  // namespace

bool has_access(const Tables& tables, UserId user, const Use& use) {
  const auth::User* const found = tables.auth.find(user);
  return found != nullptr && may_use(tables, user, *found, use);
}

bool may_see_scope(const Tables& tables, UserId user, What what, const config::KeyRange& scope) {
  if (tables.auth.mode() != auth::Mode::kOn) return true;
  const auto may = [&](How how) {
    return has_access(tables, user, {how, What::kCluster}) ||
           has_access(tables, user, {how, what, scope, {}, true});
  };
  return may(How::kRead) || may(How::kAdminister) ||
         has_access(tables, user, {How::kWrite, what, scope, {}, true});
}

bool allows_plain_put(const Tables& tables, UserId id, const config::Put& put) {
  const auth::User* const user = put.lease ? nullptr : tables.auth.find(id);
  const std::string_view next_key(put.key.c_str(), put.key.size() + 1);  // the key and a zero byte
  return user != nullptr &&
         tables.auth.allows(user->roles, Right::Kind::kKeys, Right::kWrite, put.key, next_key);
}

Result<void> check_access(const Tables& tables, UserId user, std::span<const Use> uses) {
  const auth::User* const found = tables.auth.find(user);
  if (found == nullptr) {
    if (uses.empty() || renews_ownerless_leases(tables, uses)) return {};
    if (user) return fail(Errc::kPermissionDenied, "the user was removed");
    return fail(Errc::kNotLoggedIn,
                "authentication required: run \"holdfast login USER\" or use a client certificate");
  }
  for (const Use& use : uses) {
    if (!may_use(tables, user, *found, use))
      return fail(Errc::kPermissionDenied, why_denied(tables, *found, use));
  }
  return {};
}

Result<void> check_access(const Tables& tables, const Command& command) {
  if (!command.author || tables.auth.mode() != auth::Mode::kOn) return {};
  const UserId user = command.author->user;
  const Use session{How::kWrite, What::kSession, {}, command.stamp.session};
  const auto* const put = std::get_if<config::Put>(&command.operation);
  if (put != nullptr && command.author->reads.empty() && allows_plain_put(tables, user, *put) &&
      (!session.lease || has_access(tables, user, session)))
    return {};
  Uses uses;
  uses.found.reserve(2);  // most commands use one name and their session
  std::visit(
      [&uses]<typename T>(const T& operation) {
        if constexpr (requires { &OperationTraits<T>::add_uses; }) {
          OperationTraits<T>::add_uses(operation, uses);
        } else {
          uses.cluster(How::kAdminister);
        }
      },
      command.operation);
  for (const Right& read : command.author->reads) uses.keys(How::kRead, {read.begin, read.end});
  if (session.lease) uses.found.push_back(session);
  return check_access(tables, user, uses.found);
}

}  // namespace holdfast::state
