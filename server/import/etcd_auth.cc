#include "server/import/etcd_auth.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rpc/protocols/etcd/api/users.pb.h"
#include "server/import/bcrypt.h"
#include "state/operations/change_auth.h"

namespace holdfast::server {

namespace {

using AuthAction = auth::Change::Action;

Result<void> apply_valid(const auth::Change& change, EtcdContents& contents) {
  if (auto valid = state::OperationTraits<auth::Change>::validate(change); !valid) return valid;
  return contents.auth.apply(change, UserId());
}

/// Returns: false if the change has become a loss.
bool import_change(std::string_view subject, const auth::Change& change, EtcdContents& contents) {
  const Result<void> applied = apply_valid(change, contents);
  // The advice after the semicolon is for a running cluster.
  if (!applied)
    contents.losses.add(subject, change.name,
                        applied.error().message.substr(0, applied.error().message.find(';')));
  return applied.has_value();
}

Right right_of(const authpb::Permission& permission) {
  const std::string zero(1, '\0');
  const unsigned access = (permission.permtype() == authpb::Permission::WRITE ? 0 : Right::kRead) |
                          (permission.permtype() == authpb::Permission::READ ? 0 : Right::kWrite);
  const std::string& key = permission.key();
  if (permission.range_end() == zero) return {Right::Kind::kKeys, access, key == zero ? "" : key, ""};
  return {Right::Kind::kKeys, access, key,
          permission.range_end().empty() ? key + zero : permission.range_end()};
}

Result<void> import_role(const std::string& name, const std::string& record, EtcdContents& contents) {
  authpb::Role role;
  if (!role.ParseFromString(record)) return damaged_snapshot("a role cannot be parsed");
  if (!import_change("role", {AuthAction::kAddRole, name}, contents)) return {};
  for (const authpb::Permission& permission : role.keypermission()) {
    // etcd sorts the empty key after all others, so its range is empty. Here the range would start at the
    // first key.
    if (permission.key().empty() || !authpb::Permission::Type_IsValid(permission.permtype())) {
      contents.losses.add("a permission of role", name,
                          "it has no key or no type, and grants nothing in etcd");
      continue;
    }
    import_change("a permission of role", {AuthAction::kGrantRights, name, {}, {right_of(permission)}},
                  contents);
  }
  return {};
}

Result<void> import_user(const std::string& name, const std::string& record, EtcdContents& contents) {
  authpb::User user;
  if (!user.ParseFromString(record)) return damaged_snapshot("a user cannot be parsed");
  std::string hash = user.options().no_password() ? "" : user.password();
  const bool is_own_hash = contents.embedded && hash.starts_with("$argon2id$");
  if (!hash.empty() && !is_own_hash && !is_supported_bcrypt(hash)) {
    contents.losses.add("the password of user", name,
                        "it is not a bcrypt hash with a cost of at most " + std::to_string(kMaxBcryptCost));
    hash.clear();
  }
  if (!import_change("user", {.action = AuthAction::kAddUser, .name = name, .password_hash = hash}, contents))
    return {};
  for (const std::string& role : user.roles())
    import_change("a role of user", {AuthAction::kGrantRoles, name, {role}}, contents);
  return {};
}

/// The limits on the numbers of users and roles must not exclude root.
Result<void> import_root_first(BoltReader& bolt, const std::string& bucket, decltype(import_user)* import_one,
                               EtcdContents& contents) {
  std::vector<std::pair<std::string, std::string>> records;
  auto imported = bolt.visit_once(bucket, [&records](const BoltReader::Record& record) {
    records.emplace_back(record.key, record.value);
    return Result<void>();
  });
  std::stable_partition(records.begin(), records.end(),
                        [](const auto& record) { return record.first == auth::kRoot; });
  for (const auto& [name, record] : records) {
    if (imported) imported = import_one(name, record, contents);
  }
  return imported;
}

}  // namespace

Result<void> read_etcd_auth(BoltReader& bolt, EtcdContents& contents) {
  bool is_enabled = false;
  auto read = bolt.visit_once("auth", [&is_enabled](const BoltReader::Record& record) {
    if (record.key == "authEnabled") is_enabled = record.value != std::string_view("\0", 1);
    return Result<void>();
  });
  if (read) read = import_root_first(bolt, "authRoles", import_role, contents);
  if (read) read = import_root_first(bolt, "authUsers", import_user, contents);
  if (!read || !is_enabled) return read;
  // This is never a mere loss, because the cluster would be open to everybody.
  if (apply_valid({AuthAction::kEnable, std::string(auth::kRoot)}, contents)) return {};
  return fail(Errc::kInvalidArgument,
              "has authentication enabled, but no user root with the role root; correct the users in etcd, "
              "and save another snapshot");
}

}  // namespace holdfast::server
