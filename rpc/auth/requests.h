#pragma once

#include <optional>
#include <string>
#include <vector>

#include "auth/auth_table.h"
#include "rpc/method.h"
#include "rpc/methods/page.h"

/// Logging in, and looking after users and roles.
namespace holdfast::rpc {

class Loop;

/// Letters, a dot, and the index of the entry that made it.
struct IssuedToken {
  std::string text;
  std::string id = {};            ///< auth::token_id()
  milliseconds refresh_after{0};  ///< when to replace a login that ends with its JWT
};

/// Errors: kWrongPassword, kAuthOff, kOverloaded.
struct LogIn {
  std::string user;
  std::string password;       ///< or a JWT
  bool reuse = false;         ///< a login that this host got for the same password will do
  bool serializable = false;  ///< needs no quorum; see Gate::add_local_login()

  using Declaration = Declare<"log_in", IssuedToken, Limits::kValidated, Filter::kNone, Has::kPasswordUser,
                              Has::kAuditCategory, Has::kAudit>;
  Route route() const {
    return Route::read(serializable ? AnsweredBy::kThisMember : AnsweredBy::kLeader, serializable);
  }
  void add_uses(Uses&) const {}
  const std::string& password_user() const { return user; }
  AuditCategory audit_category() const { return AuditCategory::kLogin; }
  void audit(AuditRecord& record) const { record.own_user(); }
  Result<void> validate() const;
  void start(Loop& loop, node::Node& node, Gate& gate, Proposer& proposer, Duration within,
             Pending pending) const;
};

/// Ends the caller's token.
struct LogOut {
  using Declaration = Declare<"log_out", state::Done, Limits::kMessageSize, Filter::kNone, Has::kAudit>;
  Route route() const { return Route::write(IfLost::kUnknown); }
  void add_uses(Uses& uses) const { uses.login(); }
  void audit(AuditRecord& record) const { record.own_user(); }
  void start(Proposer& proposer, Duration within, Pending pending) const;
};

struct IssueToken {
  std::string user;
  milliseconds ttl{0};

  using Declaration = Declare<"issue_token", IssuedToken, Limits::kMessageSize, Filter::kNone, Has::kAudit>;
  Route route() const { return Route::write(IfLost::kUnknown); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void audit(AuditRecord& record) const { record.resource("user:" + user); }
  void start(const node::Node& node, Gate& gate, Proposer& proposer, Duration within, Pending pending) const;
};

struct ChangeAuth {
  auth::Change change;
  std::string password = {};  ///< becomes the change's hash; empty: none

  using Declaration = Declare<"change_auth", state::Done, Limits::kValidated, Filter::kNone, Has::kAudit>;
  Route route() const { return Route::write(IfLost::kUnknown); }
  void add_uses(Uses& uses) const { state::OperationTraits<auth::Change>::add_uses(change, uses); }
  void audit(AuditRecord& record) const;
  Result<void> validate() const;
  void start(Loop& loop, node::Node& node, Gate& gate, Proposer& proposer, Duration within,
             Pending pending) const;
};

/// A user's change of their own password. Errors: kWrongPassword, kNotEnabled, kOverloaded.
struct ChangePassword {
  std::string user;
  std::string current_password;
  std::string new_password;

  using Declaration = Declare<"change_password", state::Done, Limits::kValidated, Filter::kNone,
                              Has::kPasswordUser, Has::kAudit>;
  Route route() const { return {AnsweredBy::kLeader, IfLost::kUnknown, Consistency::kLinearizable}; }
  void add_uses(Uses&) const {}  // the current password authenticates the user
  const std::string& password_user() const { return user; }
  void audit(AuditRecord& record) const { record.own_user(); }
  Result<void> validate() const;
  void start(Loop& loop, node::Node& node, Gate& gate, Proposer& proposer, Duration within,
             Pending pending) const;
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

  using Declaration = Declare<"show_auth", AuthView, Limits::kMessageSize, Filter::kNone, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kLeader, serializable); }
  void add_uses(Uses& uses) const;
  std::size_t cost() const { return kCostOfPage; }
  Result<AuthView> read(const node::Node& node, UserId caller) const;
};

struct RightVerdict {
  bool allowed = false;
  std::string reason;
};

/// Whether a user has a right, or will have it once authentication is enabled.
struct CheckRight {
  std::string user;
  Right right;

  using Declaration = Declare<"check_right", RightVerdict, Limits::kValidated, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember); }
  void add_uses(Uses& uses) const { uses.names(How::kRead, What::kUser, user); }
  Result<void> validate() const { return state::check_right(right); }
  Result<RightVerdict> read(const node::Node& node) const;
};

}  // namespace holdfast::rpc
