#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "auth/name_ranges.h"
#include "base/ids.h"
#include "base/right.h"

namespace holdfast::auth {

/// The role that may do everything, whether or not it was added. etcd has a user of that name, too.
constexpr std::string_view kRoot = "root";

/// Answers permission questions without walking users or permissions. It is derived from the table and not
/// stored.
///
/// Ranges are merged for each role, not for each user: at the documented limits, 10,000 users could have
/// 65,536 ranges each.
class PermissionIndex {
 public:
  using Roles = std::span<const std::string>;

  /// Borrows the text of `rights` until the role is set again or removed.
  void set_role(const std::string& role, const std::vector<Right>& rights);
  void remove_role(const std::string& role);
  void add_user(UserId user, Roles roles);
  void remove_user(UserId user, Roles roles);

  /// Whether the roles together cover [begin, end) for each bit of `access`.
  bool allows(Roles roles, Right::Kind kind, unsigned access, std::string_view begin,
              std::string_view end) const;
  /// Whether the roles grant one bit of access to at least one name in [begin, end).
  bool allows_any(Roles roles, Right::Kind kind, unsigned bit, std::string_view begin,
                  std::string_view end) const;
  /// All names that the roles grant one bit of access to. Valid until the next change of a role.
  NameRanges merged(Roles roles, Right::Kind kind, unsigned bit) const;
  /// In order of id.
  std::span<const UserId> users_with(std::string_view role) const;
  /// Returns up to `limit` users, oldest first, with a role that can grant permissions on the range.
  std::vector<UserId> administrators(Right::Kind kind, std::string_view begin, std::string_view end,
                                     std::size_t limit) const;

 private:
  static constexpr std::size_t kKinds = 4;
  static constexpr std::size_t kBits = 3;

  /// Null if there is no such role or kind.
  const NameRanges* ranges_of(const std::string& role, Right::Kind kind, unsigned bit) const;
  bool covers(Roles roles, Right::Kind kind, unsigned bit, std::string_view begin,
              std::string_view end) const;

  std::unordered_map<std::string, std::array<NameRanges, kKinds * kBits>> roles_;
  std::set<std::string> administering_{std::string(kRoot)};  // roles with any kAdminister permission
  std::map<std::string, std::vector<UserId>, std::less<>> users_;
};

}  // namespace holdfast::auth
