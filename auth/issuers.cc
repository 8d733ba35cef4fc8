// The part of AuthTable that manages the issuers of JWTs, and ends the logins that depend on an issuer.

#include <algorithm>
#include <utility>

#include "auth/auth_table.h"
#include "base/limits.h"

namespace holdfast::auth {

namespace {

/// The keys of `before` that `published` lacks, with the latest expiry first.
std::vector<IssuerKey> retired_keys(const Issuer& before, const std::vector<IssuerKey>& published,
                                    WallTime now, WallTime overlap_end) {
  std::vector<IssuerKey> retired;
  for (IssuerKey key : before.keys) {
    if (!key.is_valid_at(now) || std::ranges::count(published, key.jwk, &IssuerKey::jwk) > 0) continue;
    if (key.is_valid_at(overlap_end)) key.expires = overlap_end;
    retired.push_back(std::move(key));
  }
  std::ranges::stable_sort(retired, std::greater(), &IssuerKey::expires);
  return retired;
}

}  // namespace

std::unexpected<Error> no_issuer(std::string_view name) {
  return fail(Errc::kNotGranted,
              "issuer " + std::string(name) + " does not exist; create it with holdfast issuer add");
}

Result<bool> AuthTable::set_issuer(const std::string& name, Issuer issuer, WallTime now,
                                   WallTime overlap_end) {
  const Issuer* const before = issuers_.find(name);
  if (before == nullptr && issuers_.all().size() >= limits::kMaxIssuers) {
    return fail(Errc::kLimitExceeded, "there can be at most " + std::to_string(limits::kMaxIssuers) +
                                          " issuers; remove some first");
  }
  if (before != nullptr) {
    const bool has_same_url = before->url == issuer.url;
    WallTime logins_end = has_same_url && before->audience == issuer.audience ? WallTime::max() : now;
    for (IssuerKey& key : retired_keys(*before, issuer.keys, now, overlap_end)) {
      const bool is_kept = has_same_url && key.expires > now && issuer.keys.size() < limits::kMaxIssuerKeys;
      logins_end = std::min(logins_end, is_kept ? key.expires : now);
      if (is_kept) issuer.keys.push_back(std::move(key));
    }
    issuer.revision = before->revision;
    if (issuer == *before) return false;
    if (logins_end <= now) {
      revoke_jwt_logins(users_of_issuer(name));
    } else if (logins_end != WallTime::max()) {
      shorten_jwt_logins(users_of_issuer(name), logins_end);
    }
  }
  issuer.revision = ++revision_;
  issuers_.put(name, std::move(issuer));
  return true;
}

Result<void> AuthTable::remove_issuer_key(const std::string& name, const std::string& id) {
  const Issuer* const before = issuers_.find(name);
  if (before == nullptr) return no_issuer(name);
  Issuer issuer = *before;
  if (std::erase_if(issuer.keys, [&id](const IssuerKey& key) { return key.id == id; }) == 0) {
    return fail(Errc::kNotGranted,
                "issuer " + name + " has no key with that ID; holdfast issuer list shows the IDs");
  }
  revoke_jwt_logins(users_of_issuer(name));
  issuer.revision = ++revision_;
  issuers_.put(name, std::move(issuer));
  return {};
}

Result<void> AuthTable::remove_issuer(const std::string& name) {
  if (issuers_.find(name) == nullptr) return no_issuer(name);
  const std::set<UserId> users = users_of_issuer(name);
  const std::string prefix = subject_name(name, "");
  for (const UserId id : users) {
    User user = users_.at(id);
    std::erase_if(user.names, [&prefix](const std::string& one) { return one.starts_with(prefix); });
    set_user(id, std::move(user));
  }
  revoke_jwt_logins(users);
  issuers_.erase(name);
  ++revision_;
  return {};
}

bool AuthTable::accepts(UserId user, const VerifiedJwt& jwt) const {
  if (!user || !is_subject_name(jwt.subject_name) || holder_of({}, {jwt.subject_name}) != user) return false;
  const Issuer* const issuer = issuers_.find(issuer_in(jwt.subject_name));
  return issuer != nullptr && issuer->revision == jwt.issuer_revision;
}

std::set<UserId> AuthTable::users_of_issuer(const std::string& name) const {
  const std::string prefix = subject_name(name, "");
  std::set<UserId> users;
  for (auto next = by_certificate_.lower_bound(prefix);
       next != by_certificate_.end() && next->first.starts_with(prefix); ++next)
    users.insert(next->second);
  return users;
}

// A login does not record its key or subject, so the next two functions affect all JWT logins of the users.
// A client whose JWT is still valid logs in again.

void AuthTable::revoke_jwt_logins(const std::set<UserId>& users) {
  for (auto next = tokens_.begin(); next != tokens_.end();) {
    const auto& [hash, token] = *next++;
    if (token.is_jwt_login() && users.contains(token.user)) end_token(hash);
  }
  for (const UserId user : users) record_revocation(user, "");
}

void AuthTable::shorten_jwt_logins(const std::set<UserId>& users, WallTime end) {
  for (auto& [hash, token] : tokens_) {
    if (!token.is_jwt_login() || token.ends <= end || !users.contains(token.user)) continue;
    changes_.tokens.touch(hash, &token);
    token.ends = end;
  }
}

}  // namespace holdfast::auth
