#pragma once

#include <cstdint>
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
  std::string password = {};
  std::string token = {};  ///< of log_in() or issue_token(), in their place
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
    kAddNames,  ///< `items`: of certificates that stand for the user, such as "uri:spiffe://shop/web"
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
  std::vector<std::string> names;  ///< of certificates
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
struct RightCheck {
  bool allowed = false;
  std::string reason;
};

}  // namespace holdfast::client
