#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/right.h"
#include "state/command.h"

/// Who may do what, as docs/operating/users-and-audit.md says it. Nothing here asks auth/ or state/access.h.
namespace holdfast::sim {

/// One condition for a request.
struct Need {
  enum class Of : std::uint8_t { kRight, kLease, kRenewal, kSession, kLogin };
  Of of = Of::kLogin;
  Right right = {};  ///< with one bit of access
  LeaseId lease = {};
};
using Needs = std::vector<Need>;

Need to_read(Right::Kind kind, const config::KeyRange& range);
/// For what users propose in a world; anything else is for administrators.
Needs needs_of(const state::Operation& operation);

/// What a caller shows. A token counts before a certificate.
struct Credentials {
  std::string token_hash = {};
  std::string common_name = {};
  std::vector<std::string> names = {};
};

/// All that decides about access, at one index of the log.
struct Rights {
  struct User {
    std::string name;
    std::string password_hash = {};
    std::set<std::string> roles = {};
    std::set<std::string> names = {};
    friend bool operator==(const User&, const User&) = default;
  };
  using Grant = std::tuple<Right::Kind, unsigned, std::string, std::string>;  ///< one bit on one range
  struct Lease {
    UserId owner;
    std::set<std::pair<Right::Kind, std::string>> attached = {};
    friend bool operator==(const Lease&, const Lease&) = default;
  };

  auth::Mode mode = auth::Mode::kOff;
  std::uint64_t changes = 0;  ///< a user has the number of the change that added it
  std::map<UserId, User> users;
  std::map<std::string, std::set<Grant>> roles;
  std::map<std::string, std::pair<UserId, LeaseId>> tokens;  ///< by hash; only a login has a lease
  bool reserves_empty_leases = false;                        ///< for their owners and administrators
  std::map<LeaseId, Lease> leases;                           ///< those that users asked for

  friend bool operator==(const Rights&, const Rights&) = default;

  /// Requires: the cluster has accepted it.
  void change(const auth::Change& change);
  /// Zero: there is none.
  UserId id_of(const std::string& name) const;
  /// Zero: nobody.
  UserId identify(const Credentials& shown) const;
  /// Whatever the mode. `user`: zero, or removed: nobody.
  bool allows(UserId user, const Needs& needs) const;
};

}  // namespace holdfast::sim
