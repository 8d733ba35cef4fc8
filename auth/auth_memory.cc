#include "auth/auth_memory.h"

namespace holdfast::auth {

namespace {

// Each of these includes its entries in the indexes.
constexpr std::size_t kUserBytes = 400;
constexpr std::size_t kRoleBytes = 1000;
constexpr std::size_t kGrantBytes = 130;
constexpr std::size_t kRightBytes = 250;

std::size_t grant_bytes(const std::vector<std::string>& names) {
  std::size_t bytes = 0;
  for (const std::string& name : names) bytes += kGrantBytes + 2 * name.size();
  return bytes;
}

}  // namespace

std::size_t memory_bytes(const User& user) {
  return kUserBytes + 2 * user.name.size() + user.password_hash.size() + grant_bytes(user.roles) +
         grant_bytes(user.names);
}

std::size_t memory_bytes(std::string_view role, const Rights& rights) {
  std::size_t bytes = kRoleBytes + 2 * role.size();
  for (const Right& right : rights) bytes += kRightBytes + right.begin.size() + right.end.size();
  return bytes;
}

std::size_t memory_bytes(const Change& change) {
  switch (change.action) {
    case Change::Action::kAddUser:
      return memory_bytes(User{change.name, change.password_hash});
    case Change::Action::kGrantRoles:
    case Change::Action::kAddNames:
      return grant_bytes(change.items);
    case Change::Action::kAddRole:
    case Change::Action::kGrantRights:
    case Change::Action::kSetRights:
      return memory_bytes(change.name, change.rights);
    case Change::Action::kRemoveUser:
    case Change::Action::kSetPassword:
    case Change::Action::kEndTokens:
    case Change::Action::kRevokeRoles:
    case Change::Action::kRemoveNames:
    case Change::Action::kRemoveRole:
    case Change::Action::kRevokeRights:
    case Change::Action::kEnable:
    case Change::Action::kWarn:
    case Change::Action::kDisable:
      break;
  }
  return 0;
}

}  // namespace holdfast::auth
