#include "rpc/protocols/http/gateway/etcd_paths.h"

#include <algorithm>
#include <iterator>

namespace holdfast::rpc::http {
namespace {

struct Row {
  std::string_view path;
  std::string_view grpc;
  bool is_read_only = false;
};

constexpr bool kReadOnly = true;

constexpr Row kRows[] = {
    {"kv/range", "/etcdserverpb.KV/Range", kReadOnly},
    {"kv/put", "/etcdserverpb.KV/Put"},
    {"kv/deleterange", "/etcdserverpb.KV/DeleteRange"},
    {"kv/txn", "/etcdserverpb.KV/Txn"},
    {"kv/compaction", "/etcdserverpb.KV/Compact"},
    {"watch", "/etcdserverpb.Watch/Watch", kReadOnly},
    {"lease/grant", "/etcdserverpb.Lease/LeaseGrant"},
    {"lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"},
    {"lease/keepalive", "/etcdserverpb.Lease/LeaseKeepAlive"},
    {"lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive", kReadOnly},
    {"lease/leases", "/etcdserverpb.Lease/LeaseLeases", kReadOnly},
    {"kv/lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"},
    {"kv/lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive", kReadOnly},
    {"kv/lease/leases", "/etcdserverpb.Lease/LeaseLeases", kReadOnly},
    {"cluster/member/add", "/etcdserverpb.Cluster/MemberAdd"},
    {"cluster/member/remove", "/etcdserverpb.Cluster/MemberRemove"},
    {"cluster/member/update", "/etcdserverpb.Cluster/MemberUpdate"},
    {"cluster/member/list", "/etcdserverpb.Cluster/MemberList", kReadOnly},
    {"cluster/member/promote", "/etcdserverpb.Cluster/MemberPromote"},
    {"maintenance/alarm", "/etcdserverpb.Maintenance/Alarm"},
    {"maintenance/status", "/etcdserverpb.Maintenance/Status", kReadOnly},
    {"maintenance/defragment", "/etcdserverpb.Maintenance/Defragment"},
    {"maintenance/hash", "/etcdserverpb.Maintenance/Hash", kReadOnly},
    {"maintenance/hashkv", "/etcdserverpb.Maintenance/HashKV", kReadOnly},
    {"maintenance/snapshot", "/etcdserverpb.Maintenance/Snapshot", kReadOnly},
    {"maintenance/transfer-leadership", "/etcdserverpb.Maintenance/MoveLeader"},
    {"maintenance/downgrade", "/etcdserverpb.Maintenance/Downgrade"},
    {"auth/enable", "/etcdserverpb.Auth/AuthEnable"},
    {"auth/disable", "/etcdserverpb.Auth/AuthDisable"},
    {"auth/status", "/etcdserverpb.Auth/AuthStatus", kReadOnly},
    {"auth/authenticate", "/etcdserverpb.Auth/Authenticate", kReadOnly},
    {"auth/user/add", "/etcdserverpb.Auth/UserAdd"},
    {"auth/user/get", "/etcdserverpb.Auth/UserGet", kReadOnly},
    {"auth/user/list", "/etcdserverpb.Auth/UserList", kReadOnly},
    {"auth/user/delete", "/etcdserverpb.Auth/UserDelete"},
    {"auth/user/changepw", "/etcdserverpb.Auth/UserChangePassword"},
    {"auth/user/grant", "/etcdserverpb.Auth/UserGrantRole"},
    {"auth/user/revoke", "/etcdserverpb.Auth/UserRevokeRole"},
    {"auth/role/add", "/etcdserverpb.Auth/RoleAdd"},
    {"auth/role/get", "/etcdserverpb.Auth/RoleGet", kReadOnly},
    {"auth/role/list", "/etcdserverpb.Auth/RoleList", kReadOnly},
    {"auth/role/delete", "/etcdserverpb.Auth/RoleDelete"},
    {"auth/role/grant", "/etcdserverpb.Auth/RoleGrantPermission"},
    {"auth/role/revoke", "/etcdserverpb.Auth/RoleRevokePermission"},
    {"lock/lock", "/v3lockpb.Lock/Lock"},
    {"lock/unlock", "/v3lockpb.Lock/Unlock"},
    {"election/campaign", "/v3electionpb.Election/Campaign"},
    {"election/proclaim", "/v3electionpb.Election/Proclaim"},
    {"election/leader", "/v3electionpb.Election/Leader", kReadOnly},
    {"election/observe", "/v3electionpb.Election/Observe", kReadOnly},
    {"election/resign", "/v3electionpb.Election/Resign"},
};

const Row* find_row(std::string_view path) {
  for (const std::string_view root : {"/v3/", "/v3beta/"}) {
    if (!path.starts_with(root)) continue;
    const auto* const found = std::find_if(std::begin(kRows), std::end(kRows), [&](const Row& row) {
      return row.path == path.substr(root.size());
    });
    return found == std::end(kRows) ? nullptr : found;
  }
  return nullptr;
}

}  // namespace

std::string_view grpc_path(std::string_view path) {
  const Row* const row = find_row(path);
  return row ? row->grpc : std::string_view();
}

bool can_write(std::string_view path) {
  const Row* const row = find_row(path);
  return row != nullptr && !row->is_read_only;
}

bool takes_stream(std::string_view path) {
  const std::string_view grpc = grpc_path(path);
  return grpc == "/etcdserverpb.Watch/Watch" || grpc == "/etcdserverpb.Lease/LeaseKeepAlive";
}

}  // namespace holdfast::rpc::http
