#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "auth/issuer.h"
#include "auth/permission_index.h"
#include "auth/revocations.h"
#include "base/changed_rows.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/right.h"
#include "base/time.h"
#include "base/tracked_table.h"

/// Users, their roles, the rights of these, and the tokens that stand for users.
namespace holdfast::auth {

/// The numbers of both enums are stored: DO NOT CHANGE THEM.
enum class Mode : std::uint8_t { kOff = 0, kWarn = 1, kOn = 2 };

struct Change {
  enum class Action : std::uint8_t {
    kAddUser = 0,  ///< with `password_hash`
    kRemoveUser,
    kSetPassword,  ///< `password_hash`; ends the user's tokens
    kEndTokens,
    kGrantRoles,  ///< `items`
    kRevokeRoles,
    kAddNames,  ///< `items`: of certificates or subjects, each with its kind
    kRemoveNames,
    kAddRole,
    kRemoveRole,   ///< from all users, too
    kGrantRights,  ///< `rights`, added to what the role has on the same ranges
    kSetRights,    ///< in its place
    kRevokeRights,
    kEnable,  ///< `name`, if there is one, must be a user with the role root
    kWarn,
    kDisable,
  };
  Action action = Action::kAddUser;
  std::string name = {};  ///< of the user, or of the role
  std::vector<std::string> items = {};
  std::vector<Right> rights = {};
  std::string password_hash = {};  ///< salted; empty: the user has no password

  bool is_of_user() const { return action <= Action::kRemoveNames; }
  bool is_of_rights() const { return action >= Action::kGrantRights && action <= Action::kRevokeRights; }
  bool is_of_mode() const { return action >= Action::kEnable; }
};

struct User {
  std::string name;
  std::string password_hash = {};
  std::vector<std::string> roles = {};  ///< sorted, as the next
  std::vector<std::string> names = {};
};

using Rights = std::vector<Right>;  ///< of a role: sorted, one for each range

/// Wall clocks that differ by no more than this agree.
constexpr milliseconds kMaxClockSkew{2000};

/// What stands for a user in calls. It is kept by its hash.
struct AccessToken {
  UserId user;
  LeaseId lease = {};  ///< of a login, which ends with it
  WallTime ends{0};    ///< zero for a login with a password
  /// The same in cluster time, which never runs fast and so limits the remaining time. Zero: not known.
  ClusterTime ends_cluster{0};

  bool is_jwt_login() const { return lease && ends != WallTime(0); }
};

class AuthTable {
 public:
  using Users = std::map<UserId, User, std::less<>>;
  using Roles = std::map<std::string, Rights, std::less<>>;
  using Tokens = std::map<std::string, AccessToken, std::less<>>;
  using UsersByName = std::map<std::string, UserId, std::less<>>;

  AuthTable() = default;
  AuthTable(const AuthTable&) = delete;  // permissions_ points into roles_
  AuthTable& operator=(const AuthTable&) = delete;

  /// `by`: who asks, and so has a way to log in. A refusal changes nothing.
  /// Errors: kUserNotFound, kUserExists, kRoleNotFound, kRoleExists, kNotGranted, kWouldLockOut,
  /// kLimitExceeded.
  Result<void> apply(const Change& change, UserId by);
  /// Requires: the user exists.
  void add_token(const std::string& hash, const AccessToken& token);
  void end_token(const std::string& hash);
  /// `id`: token_id(). Errors: kUserNotFound; kNotGranted, if the user has no such token.
  Result<void> revoke_token(const std::string& user, std::string_view id);
  /// Records an explicit revocation of the token `id`, or of all tokens if `id` is empty. Raises revision(),
  /// so that open watches are checked again. Requires: the user exists.
  void record_revocation(UserId user, const std::string& id);
  void end_lease(LeaseId lease);
  void forget_ended_tokens(WallTime now);
  /// The wall time goes back from `wrong` to `right`. Shortens the tokens that were issued at a wrong time,
  /// and removes those among them that had expired.
  void correct_time(WallTime wrong, WallTime right, ClusterTime now);

  /// The keys that `issuer` lacks remain valid until `overlap_end` at the latest. Returns: false if nothing
  /// changed. Errors: kLimitExceeded.
  Result<bool> set_issuer(const std::string& name, Issuer issuer, WallTime now, WallTime overlap_end);
  /// Also removes the issuer's subjects from the users. Errors: kNotGranted, as in the next function.
  Result<void> remove_issuer(const std::string& name);
  Result<void> remove_issuer_key(const std::string& name, const std::string& id);
  /// Whether the user has the JWT's subject, and the issuer has not changed since the verification.
  bool accepts(UserId user, const VerifiedJwt& jwt) const;

  Mode mode() const { return mode_; }
  /// Grows with every Change, every recorded revocation and every change of an issuer.
  std::uint64_t revision() const { return revision_; }
  const Users& users() const { return users_; }
  const UsersByName& users_by_name() const { return by_name_; }
  const PermissionIndex& permissions() const { return permissions_; }
  const Roles& roles() const { return roles_; }
  const Tokens& tokens() const { return tokens_; }
  const TrackedTable<UserId, Revocations>& revocations() const { return revocations_; }
  TrackedTable<UserId, Revocations>& revocations() { return revocations_; }
  const TrackedTable<std::string, Issuer>& issuers() const { return issuers_; }
  TrackedTable<std::string, Issuer>& issuers() { return issuers_; }
  /// The number of logins of each user. A login that was revoked counts until its lease ends, but not after a
  /// restart, so the numbers must not influence the replicated state.
  const std::map<UserId, std::size_t>& logins() const { return logins_; }
  std::size_t logins_of(UserId user) const;
  /// The estimated memory of the users, roles and tokens.
  std::size_t memory_bytes() const;
  /// Null: there is none.
  const User* find(UserId id) const;
  /// Zero: there is none.
  UserId id_of(std::string_view name) const;
  /// The user for whom a certificate stands: by its common name, else by the first other name that is listed.
  UserId holder_of(std::string_view common_name, const std::vector<std::string>& names) const;
  /// Whether the rights of these roles, taken together, cover [begin, end) for each bit of `access`.
  bool allows(const std::vector<std::string>& roles, Right::Kind kind, unsigned access,
              std::string_view begin = {}, std::string_view end = {}) const {
    return permissions_.allows(roles, kind, access, begin, end);
  }
  bool administers_cluster(const User& user) const {
    return allows(user.roles, Right::Kind::kCluster, Right::kAdminister);
  }

  // The checkpoint: see base/changed_rows.h.
  void load(Mode mode, std::uint64_t revision);
  void load(UserId id, User user);
  void load(std::string role, Rights rights);
  void load(const std::string& hash, const AccessToken& token);
  struct Changes {
    ChangedRows<UserId, User> users;
    ChangedRows<std::string, Rights> roles;
    ChangedRows<std::string, AccessToken> tokens;
  };
  Changes& changes() { return changes_; }
  std::size_t pending() const {
    return changes_.users.pending() + changes_.roles.pending() + changes_.tokens.pending() +
           revocations_.pending() + issuers_.pending();
  }

 private:
  Result<void> add_user(const Change& change);
  Result<void> change_user(const Change& change, UserId by);
  Result<void> edit(User& user, const Change& change) const;
  Result<void> change_role(const Change& change, UserId by);
  Result<void> change_mode(const Change& change, UserId by);
  /// Errors: kWouldLockOut, unless an administrator has a password or is `by`.
  Result<void> check_administered(UserId by) const;
  /// None: it is removed.
  void set_user(UserId id, std::optional<User> user);
  void set_role(const std::string& name, std::optional<Rights> rights);
  template <typename Condition>
  void end_tokens_if(const Condition& ends);
  /// The users who have a subject of the issuer.
  std::set<UserId> users_of_issuer(const std::string& name) const;
  void revoke_jwt_logins(const std::set<UserId>& users);
  void shorten_jwt_logins(const std::set<UserId>& users, WallTime end);

  Mode mode_ = Mode::kOff;
  std::uint64_t revision_ = 0;
  Users users_;
  Roles roles_;
  Tokens tokens_;
  UsersByName by_name_;
  std::map<std::string, UserId, std::less<>> by_certificate_;
  std::map<LeaseId, std::string> by_lease_;
  std::set<std::pair<WallTime, std::string>> by_expiry_;  // tokens without a lease
  std::map<LeaseId, UserId> login_users_;
  std::map<UserId, std::size_t> logins_;
  TrackedTable<UserId, Revocations> revocations_;
  TrackedTable<std::string, Issuer> issuers_;
  PermissionIndex permissions_;
  Changes changes_;
  std::size_t user_and_role_bytes_ = 0;
};

bool has_role(const User& user, std::string_view role);
std::unexpected<Error> no_user(const std::string& name);
std::unexpected<Error> no_role(const std::string& name);
std::unexpected<Error> no_issuer(std::string_view name);

}  // namespace holdfast::auth
