#pragma once

#include <optional>
#include <string>
#include <vector>

#include "auth/auth_table.h"
#include "node/node.h"
#include "rpc/call_options.h"
#include "rpc/methods/page.h"

/// Logging in, and looking after users and roles.
namespace holdfast::rpc {

struct ServiceContext;
class Gate;
class Pending;

/// Letters, a dot, and the index of the entry that made it.
struct IssuedToken {
  std::string text;
  std::string id = {};  ///< auth::token_id(); empty if an older leader issued the token
};

/// Errors: kWrongPassword, kAuthOff, kOverloaded.
struct LogIn {
  std::string user;
  std::string password;
  bool reuse = false;         ///< a login that this host got for the same password will do
  bool serializable = false;  ///< needs no quorum; see Gate::add_local_login()

  Result<void> validate() const;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

/// Ends the caller's token.
struct LogOut {
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

struct IssueToken {
  std::string user;
  milliseconds ttl{0};

  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

struct ChangeAuth {
  auth::Change change;
  std::string password = {};  ///< becomes the change's hash; empty: none

  Result<void> validate() const;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

/// A user's change of their own password. Errors: kWrongPassword, kNotEnabled, kOverloaded.
struct ChangePassword {
  std::string user;
  std::string current_password;
  std::string new_password;

  Result<void> validate() const;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

struct AuthView {
  struct User {
    std::string name;
    std::vector<std::string> roles;
    std::vector<std::string> names;
    bool has_password = false;
  };
  struct Role {
    std::string name;
    auth::Rights rights;
  };
  auth::Mode mode = auth::Mode::kOff;
  std::uint64_t revision = 0;
  std::vector<User> users;  ///< by name, as the next
  std::vector<Role> roles;
  PageEnd page = {};
};

struct ShowAuth {
  /// One user comes with its roles.
  enum class Subject : std::uint8_t { kCaller, kUser, kRole, kUsers, kRoles };
  Subject subject = Subject::kCaller;
  std::string name = {};
  std::optional<Page> page = {};  ///< of users, of roles, or of one user's roles
  bool serializable = false;

  std::size_t cost() const { return kCostOfPage; }
  Result<AuthView> read(const node::Node& node, const Gate& gate, UserId caller) const;
};

struct RightVerdict {
  bool allowed = false;
  std::string reason;
};

/// Whether a user has a right, or will have it once authentication is enabled.
struct CheckRight {
  std::string user;
  Right right;

  Result<RightVerdict> read(const node::Node& node) const;
};

}  // namespace holdfast::rpc
