#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/cluster_types.h"
#include "holdfast/result.h"

/// Users, roles and rights. Included by holdfast/client.h.
namespace holdfast::client {

/// Who the client is. With none of these, its certificate says so.
struct Credentials {
  /// The client logs in before its first call, and again whenever that is needed.
  std::string user = {};
  std::string password = {};  ///< or a JWT for one of the user's subjects
  std::string token = {};     ///< of log_in() or issue_token(), in their place
  /// Files whose first line is the secret. A file is read before the first call unless the secret is set, and
  /// again whenever the cluster rejects the secret or a JWT is about to expire. A pipe is read only once.
  std::string password_file = {};
  std::string token_file = {};
  /// Replaces the repeated reads of `token_file`, for a token that is stored elsewhere. Returns: the current
  /// token; an empty string to continue without a token; nullopt if the token is unavailable.
  /// Thread: the client's I/O thread, which the function must not block.
  std::function<std::optional<std::string>(const std::string& rejected)> reload_token = {};
  /// Runs on the client's executor, once per rejected secret, when a watch, a lock, a lease or a registration
  /// starts to wait for the secret to be replaced. If it is not set, the client logs a warning.
  std::function<void(const Error&)> on_rejected = {};
  /// The member checks the password against its own state, so logging in needs no quorum. Such a login
  /// permits only status() and a serializable backup().
  bool serializable_login = false;
};

struct IssuedToken {
  std::string token;
  std::string id;  ///< not secret
};
struct TokenInfo {
  std::string id;
  bool is_login = false;                                          ///< false: an issued token
  std::chrono::sys_time<std::chrono::milliseconds> expires = {};  ///< each use extends a login
  bool is_current = false;                                        ///< the token that this client uses
};

/// What may be done to a range of names.
struct Right {
  enum class Kind : std::uint8_t { kKeys, kServices, kLocks, kCluster };
  static constexpr unsigned kRead = 1;
  static constexpr unsigned kWrite = 2;
  static constexpr unsigned kAdminister = 4;

  Kind kind = Kind::kKeys;
  unsigned access = 0;  ///< any of the three; none implies another
  std::string begin = {};
  std::string end = {};  ///< exclusive; empty: to the last name
};
/// As the command line has it: parse_right("read,write", "keys:shop/"). Errors: kInvalidArgument.
Result<Right> parse_right(std::string_view access, std::string_view scope);
std::string to_string(const Right& right);

struct AuthChange {
  enum class Action : std::uint8_t {
    kAddUser,  ///< with `password`
    kRemoveUser,
    kSetPassword,  ///< `password`; ends the user's tokens
    kEndTokens,
    kGrantRoles,  ///< `items`
    kRevokeRoles,
    kAddNames,  ///< `items`: such as "uri:spiffe://shop/web" for a certificate, or "jwt:ISSUER:SUBJECT"
    kRemoveNames,
    kAddRole,
    kRemoveRole,
    kGrantRights,  ///< `rights`, added to what the role has on the same ranges
    kSetRights,    ///< in its place
    kRevokeRights,
    kEnable,
    kWarn,  ///< enables it, but lets everybody pass
    kDisable,
  };
  Action action = Action::kAddUser;
  std::string name = {};  ///< of the user, or of the role
  std::vector<std::string> items = {};
  std::vector<Right> rights = {};
  std::string password = {};  ///< empty: none
};

struct UserInfo {
  std::string name;
  std::vector<std::string> roles;
  std::vector<std::string> names;  ///< of certificates and subjects
  bool has_password = false;
};
struct RoleInfo {
  std::string name;
  std::vector<Right> rights;
};
/// The caller, or one user, comes with its roles.
enum class AuthSubject : std::uint8_t { kCaller, kUser, kRole, kUsers, kRoles };
struct AuthInfo {
  AuthMode mode = AuthMode::kOff;
  std::uint64_t revision = 0;  ///< grows with every change
  std::vector<UserInfo> users;
  std::vector<RoleInfo> roles;
};
struct IssuerSettings {
  std::string name;
  std::string url;       ///< the claim "iss" of the issuer's JWTs
  std::string audience;  ///< the value that the claim "aud" must contain
  std::string keys;      ///< the public keys, as the JSON text of a JWK Set
  /// How long the earlier keys that `keys` lacks remain valid.
  std::chrono::milliseconds overlap = std::chrono::hours(1);
};
struct IssuerInfo {
  struct Key {
    std::string id;
    std::chrono::sys_time<std::chrono::milliseconds> expires =
        {};  ///< zero while the issuer publishes the key
  };
  std::string name;
  std::string url;
  std::string audience;
  std::vector<Key> keys = {};
};
struct RightCheck {
  bool allowed = false;
  std::string reason;
};

}  // namespace holdfast::client
