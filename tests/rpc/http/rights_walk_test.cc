#include "tests/rpc/http/rights_walk.h"

#include <capnp/dynamic.h>

#include <map>
#include <set>
#include <string>
#include <vector>

#include "rpc/call_sequence.h"
#include "rpc/protocols/etcd/method.h"
#include "rpc/protocols/http/gateway/etcd_json.h"
#include "rpc/protocols/http/gateway/etcd_paths.h"
#include "rpc/protocols/http/v1/native_json.h"
#include "rpc/protocols/http/v1/native_methods.h"
#include "schema/error.h"
#include "tests/catch.h"
#include "tests/rpc/http/http2_client.h"

/// Every method of every protocol, asked by every kind of user. A new method fails here until it has a case.
/// Lease 77 is RightsWalk::kOwnersLease; there is no lease 99.
namespace holdfast::test {
namespace {

constexpr const char* kEverybody = RightsWalk::kEverybody;
constexpr const char* kAnyUser = RightsWalk::kAnyUser;
constexpr const char* kAdministrator = RightsWalk::kAdministrator;
const std::string& kAdmitted = RightsWalk::kAdmitted;

// --- The call layer

std::vector<std::pair<rpc::Request, const char*>> table_cases() {
  using namespace rpc;
  const auto key = config::KeyRange::one("shop/k");
  const LeaseId owned = RightsWalk::kOwnersLease;
  const LeaseId missing(99);
  const Right right = parse_right("read", "keys:shop/").value();
  state::RegisterInstance instance{"shop/web", {}};
  instance.instance.id = "1";
  instance.instance.address = "10.0.0.1";
  instance.instance.lease = missing;
  return {
      {config::Put{"shop/k", {}, {}, {}}, "writer keys"},
      {DeleteRange{{key, {}}}, "writer keys"},
      {GetRange{key, {}}, "reader keys"},
      {Compact{Revision(1)}, kAdministrator},
      {Transact{{{}, {state::PutStep{"shop/k", {}, {}}}, {}}, {{{}, true}}}, "keys"},
      {ListChanges{key, {}, 1, ""}, "reader keys"},
      {FindRevision{WallTime(1)}, kAnyUser},
      {BrowseKeys{"shop/"}, kAnyUser},
      {SearchKeys{"shop/"}, kAnyUser},
      {WatchKeys{{key, {}}}, "reader keys"},
      {HashKeys{}, kAdministrator},
      {state::SetRule{config::KeyRange::one("shop/rule"), {.no_delete = true}}, "range-admin cluster-admin"},
      {state::RemoveRule{config::KeyRange::one("shop/rule")}, "range-admin cluster-admin"},
      {ListRules{}, kAnyUser},
      {DryRunTransaction{{{{}, {state::PutStep{"shop/k", {}, {}}}, {}}, {{{}, false}}}}, "keys"},
      {state::GrantLease{std::chrono::hours(1)}, kAnyUser},
      {state::RevokeLease{owned}, "owner writer keys"},
      {KeepAlive{{owned}}, "owner writer keys"},
      {ShowLease{owned}, "owner reader keys"},
      {ListLeases{}, kAnyUser},
      {ListLeaseIds{}, kAnyUser},
      {ListLocalLeaseIds{}, kAnyUser},
      {ListAttachedKeys{owned}, "owner reader keys"},
      {state::RevokeLeases{{owned}}, "owner writer keys"},
      {MergedKeepAlive{}, kAdministrator},
      {AcquireLock{{"shop/l", missing, lock::Mode::kExclusive, "", false, {}, 1}}, "writer locks"},
      {state::CancelAcquire{"shop/l", missing, 1}, "writer locks"},
      {state::ReleaseLock{"shop/l", Token(1)}, "writer locks"},
      {ShowLocks{"shop/l"}, "reader locks"},
      {CheckLock{"shop/l", Token(1)}, "reader locks"},
      {InspectLocks{"shop/l"}, "reader locks"},
      {state::Proclaim{"shop/l", Token(1), "v"}, "writer locks"},
      {state::AskToResign{"shop/l", Token(1), ""}, "writer locks"},
      {lock::Unlock{"shop/l", {}}, "range-admin cluster-admin"},
      {DowngradeLock{{"shop/l", missing, Token(1)}}, "writer locks"},
      {WatchClaims{1}, kAnyUser},
      {ListHeldKeys{}, kAnyUser},
      {ListRuns{"shop/"}, "reader locks"},
      {state::ForgetRuns{"shop/"}, "range-admin cluster-admin"},
      {lock::StartRun{"shop/l", Token(1)}, "writer locks"},
      {instance, "writer services"},
      {state::DeregisterInstance{"shop/web", "1", {}}, "writer services"},
      {state::SetMaintenance{"shop/web", "1", true}, "writer services"},
      {state::MarkInstance{"shop/web", "1"}, "writer services"},
      {ListInstances{{"shop/web"}}, "reader services"},
      {ListServices{}, kAnyUser},
      {ResolveService{"shop/web", {}, false}, "reader services"},
      {WatchService{"shop/web"}, "reader services"},
      {state::ChangeCatalog{catalog::Register{{"n1", "10.0.0.1"}, {{"1", "shop/web"}}}}, "writer services"},
      {state::CreateSession{{.node = "n1"}, std::chrono::hours(1), "10.0.0.1"}, kAnyUser},
      {state::EditKeys{{{state::KeyEdit::Verb::kSet, "shop/k"}}}, "writer keys"},
      {QueryCatalog{QueryCatalog::Kind::kService, "shop/web"}, "reader services"},
      {RunProbe{{"n1", "none"}}, kAdministrator},
      {ListEvents{}, kAnyUser},
      {ListLosses{}, kAnyUser},
      {state::RecordMember{1, timeline::Type::kMemberStarted, "n1", "0.7.0"}, kAdministrator},
      {NewestRevision{}, kEverybody},
      {ListMembers{}, kEverybody},
      {AddMember{"n1", "n1:2380"}, kAdministrator},
      {PromoteMember{"none"}, kAdministrator},
      {ResizeCluster{3}, kAdministrator},
      {RemoveMember{"none"}, kAdministrator},
      {ReplaceMember{"none", "other"}, kAdministrator},
      {TransferLeadership{"none"}, kAdministrator},
      {AwaitEndpoints{}, kEverybody},
      {ShowStatus{}, "monitor"},
      {CompareHistory{}, kEverybody},
      {ShowClients{}, kAnyUser},
      {state::SetQuota{"shop", {{right}, limits::kMiB}}, kAdministrator},
      {state::RemoveQuota{"shop"}, kAdministrator},
      {ListQuotas{}, kAnyUser},
      {ListWatchers{.service = "shop/web"}, "reader services"},
      {ReportValidation{"1-1", Revision(1), true}, kAnyUser},
      {LogIn{"reader", "pw"}, kEverybody},
      {LogOut{}, kAnyUser},
      {IssueToken{"reader", std::chrono::hours(1)}, kAdministrator},
      {ChangeAuth{{auth::Change::Action::kGrantRights, "spare", {}, {right}}}, "range-admin cluster-admin"},
      {ChangePassword{"reader", "pw", "pw"}, kEverybody},
      {ListTokens{"reader"}, "reader cluster-admin"},
      {state::RevokeToken{"reader", "0123456789abcdef"}, "reader cluster-admin"},
      {ShowAuth{ShowAuth::Subject::kUser, "reader"}, "reader cluster-admin"},
      {CheckRight{"reader", right}, "reader cluster-admin"},
      {LoadIssuer{"prod", "https://prod", "holdfast", "{}"}, kAdministrator},
      {state::RemoveIssuer{"prod"}, kAdministrator},
      {ListIssuers{}, kAdministrator},
      {OwnStatus{}, kEverybody},
      {CheckHealth{}, kEverybody},
      {ReadMetrics{}, kEverybody},
      {DigestState{}, kAdministrator},
      {WriteCheckpoint{}, kAdministrator},
      {MakeBackup{}, kAdministrator},
      {ShowCaller{}, kEverybody},
      {ShowUsage{}, kAdministrator}};
}

/// The methods of table_cases() by the category and resource of their audit line, when root calls them. Lease
/// IDs are omitted.
const std::map<std::string, std::set<std::string>> kAuditLines = {
    {"no line",
     {"keep_alive", "newest_revision", "compare_history", "list_members", "await_endpoints", "own_status",
      "check_health", "read_metrics", "show_caller"}},
    {"login user:reader", {"log_in"}},
    {"write key:shop/k", {"put", "delete_range", "transact", "edit_keys"}},
    {"write lease:", {"grant_lease", "revoke_lease", "revoke_leases", "create_session"}},
    {"write lock:shop/l",
     {"acquire_lock", "cancel_acquire", "release_lock", "proclaim", "ask_to_resign", "downgrade_lock",
      "start_run"}},
    {"write service:shop/web",
     {"register_instance", "deregister_instance", "set_maintenance", "mark_instance", "change_catalog"}},
    {"write user:reader", {"change_password", "revoke_token"}},
    {"write user:root", {"log_out"}},
    {"admin cluster",
     {"compact", "hash_keys", "digest_state", "write_checkpoint", "make_backup", "show_usage", "run_probe",
      "resize_cluster", "merged_keep_alive", "record_member", "list_issuers"}},
    {"admin issuer:prod", {"set_issuer", "remove_issuer"}},
    {"admin key:shop/rule", {"set_rule", "remove_rule"}},
    {"admin lock:shop/l", {"unlock"}},
    {"admin locks:shop/", {"forget_runs"}},
    {"admin quota:shop", {"set_quota", "remove_quota"}},
    {"admin member:n1", {"add_member"}},
    {"admin member:none", {"promote_member", "remove_member", "replace_member", "transfer_leadership"}},
    {"admin role:spare", {"change_auth"}},
    {"admin user:reader", {"issue_token"}},
    {"read ",
     {"find_revision", "browse_keys", "search_keys", "list_leases", "list_lease_ids", "list_local_lease_ids",
      "list_services", "watch_claims", "list_held_keys", "list_events", "list_losses", "show_clients",
      "list_quotas", "list_rules", "report_validation", "list_watchers"}},
    {"read cluster", {"show_status"}},
    {"read key:shop/k", {"get_range", "list_changes", "watch_keys", "dry_run"}},
    {"read lease:", {"show_lease", "list_attached_keys"}},
    {"read lock:shop/l", {"show_locks", "check_lock", "inspect_locks"}},
    {"read locks:shop/", {"list_runs"}},
    {"read service:shop/web", {"list_instances", "resolve_service", "watch_service", "query_catalog"}},
    {"read user:reader", {"show_auth", "check_right", "list_tokens"}}};

std::string category_and_resource(const std::vector<nlohmann::json>& lines, const std::string& method) {
  if (lines.empty()) return "no line";
  REQUIRE(lines.size() == 1);
  CHECK(lines.front().at("method") == method);
  const std::string resource = lines.front().at("resource");
  return lines.front().at("category").get<std::string>() + " " +
         (resource.starts_with("lease:") ? "lease:" : resource);
}

// --- Cap'n Proto and /v1/

struct NativeCase {
  std::string method;
  const char* allowed;
  std::string params = "{}";
};

const std::vector<NativeCase> kNativeCases = {
    {"leases/grant", kAnyUser, R"({"ttlMs":3600000})"},
    {"leases/keepAlive", "owner writer keys", R"({"leases":[77]})"},
    {"leases/revoke", "owner writer keys", R"({"lease":77})"},
    {"leases/show", "owner reader keys", R"({"lease":77})"},
    {"leases/list", kAnyUser},
    {"leases/revokeMany", "owner writer keys", R"({"leases":[77]})"},
    {"leases/revokeMany", kAdministrator, R"({"leases":[99],"force":true})"},
    {"config/put", "writer keys", R"({"put":{"key":"shop/k"}})"},
    {"config/get", "reader keys", R"({"get":{"range":{"key":"shop/k"}}})"},
    {"config/get", "", R"({"get":{"range":{"prefix":"shop"},"serializable":true,"countOnly":true}})"},
    {"config/delete", "writer keys", R"({"delete":{"range":{"key":"shop/k"}}})"},
    {"config/watch", "reader keys", R"({"range":{"key":"shop/k"}})"},
    {"config/compact", kAdministrator, R"({"firstRevision":1})"},
    {"config/transact", "keys", R"({"transaction":{"then":[{"put":{"key":"shop/k","previous":true}}]}})"},
    {"config/transact", "reader keys",
     R"({"transaction":{"otherwise":[{"get":{"range":{"key":"shop/k"}}}]}})"},
    {"config/changes", "reader keys", R"({"range":{"key":"shop/k"},"limit":1})"},
    {"config/setRule", "range-admin cluster-admin",
     R"({"rule":{"range":{"key":"shop/rule"},"noDelete":true}})"},
    {"config/removeRule", "range-admin cluster-admin", R"({"range":{"key":"shop/rule"}})"},
    {"config/rules", kAnyUser},
    {"config/dryRun", "keys", R"({"transaction":{"then":[{"put":{"key":"shop/k"}}]}})"},
    {"config/revisionAt", kAnyUser, R"({"timeMs":1})"},
    {"config/browse", kAnyUser, R"({"prefix":"shop/"})"},
    {"config/search", kAnyUser, R"({"text":"k"})"},
    {"registry/register", "writer services",
     R"({"service":"shop/web","instance":{"id":"1","address":"10.0.0.1","lease":99}})"},
    {"registry/deregister", "writer services", R"({"service":"shop/web","id":"1"})"},
    {"registry/mark", "writer services", R"({"service":"shop/web","id":"1"})"},
    {"registry/services", kAnyUser},
    {"registry/resolve", "reader services", R"({"service":"shop/web"})"},
    {"registry/watch", "reader services", R"({"service":"shop/web"})"},
    {"registry/watch", ""},
    {"registry/setMaintenance", "writer services", R"({"service":"shop/web","id":"1"})"},
    {"locks/acquire", "writer locks", R"({"acquire":{"lock":"shop/l","lease":99}})"},
    {"locks/enqueue", "writer locks", R"({"acquire":{"lock":"shop/l","lease":99}})"},
    {"locks/cancel", "writer locks", R"({"lock":"shop/l","lease":99})"},
    {"locks/release", "writer locks", R"({"lock":"shop/l","token":1})"},
    {"locks/show", "reader locks", R"({"lock":"shop/l"})"},
    {"locks/show", kAnyUser},
    {"locks/check", "reader locks", R"({"lock":"shop/l","token":1})"},
    {"locks/inspect", "reader locks", R"({"lock":"shop/l"})"},
    {"locks/inspect", kAnyUser},
    {"locks/proclaim", "writer locks", R"({"lock":"shop/l","token":1})"},
    {"locks/askToResign", "writer locks", R"({"lock":"shop/l"})"},
    {"locks/unlock", "range-admin cluster-admin", R"({"lock":"shop/l"})"},
    {"locks/downgrade", "writer locks", R"({"lock":"shop/l","lease":1,"token":1})"},
    {"locks/startRun", "writer locks", R"({"lock":"shop/l","token":1})"},
    {"locks/heldKeys", kAnyUser},
    {"locks/runs", "reader locks", R"({"prefix":"shop/"})"},
    {"locks/runs", ""},
    {"locks/forgetRuns", "range-admin cluster-admin", R"({"prefix":"shop/"})"},
    {"locks/forgetRuns", kAdministrator},
    {"events/list", kAnyUser},
    {"events/losses", kAnyUser},
    {"cluster/self", kEverybody},
    {"cluster/status", "monitor"},
    {"cluster/usage", kAdministrator},
    {"cluster/clients", kAnyUser},
    {"cluster/watchers", "reader services", R"({"service":"shop/web"})"},
    {"config/reportValidation", kAnyUser, R"({"watchId":"1-1","revision":1})"},
    {"cluster/clients", "reader monitor", R"({"user":"reader"})"},
    {"cluster/setQuota", kAdministrator,
     R"({"name":"shop","scopes":[{"begin":"shop/","end":"shop0"}],"bytes":1048576})"},
    {"cluster/removeQuota", kAdministrator, R"({"name":"shop"})"},
    {"cluster/quotas", kAnyUser},
    {"cluster/whoAmI", kEverybody},
    {"cluster/revision", kEverybody},
    {"cluster/compareHistory", kEverybody, R"({"seen":{"revision":1}})"},
    {"cluster/members", kEverybody},
    {"cluster/addMember", kAdministrator, R"({"name":"n1","peerAddress":"n1:2380"})"},
    {"cluster/promote", kAdministrator, R"({"name":"none"})"},
    {"cluster/remove", kAdministrator, R"({"name":"none"})"},
    {"cluster/replace", kAdministrator, R"({"name":"none","newName":"other"})"},
    {"cluster/resize", kAdministrator, R"({"size":3})"},
    {"cluster/transferLeadership", kAdministrator, R"({"name":"none"})"},
    {"cluster/endpoints", kEverybody},
    {"cluster/backup", kAdministrator},
    {"auth/logIn", kEverybody, R"({"user":"reader","password":"pw"})"},
    {"auth/logOut", kAnyUser},
    {"auth/issueToken", kAdministrator, R"({"user":"reader","ttlMs":3600000})"},
    {"auth/change", kAdministrator, R"({"action":"setPassword","name":"reader","password":"pw"})"},
    {"auth/change", "range-admin cluster-admin",
     R"({"action":"grantRights","name":"spare","rights":[{"read":true,"begin":"shop/","end":"shop0"}]})"},
    {"auth/changePassword", kEverybody, R"({"user":"reader","currentPassword":"pw","newPassword":"pw"})"},
    {"auth/listTokens", "reader cluster-admin", R"({"user":"reader"})"},
    {"auth/revokeToken", "reader cluster-admin", R"({"user":"reader","id":"0123456789abcdef"})"},
    {"auth/show", kAnyUser},
    {"auth/show", "reader cluster-admin", R"({"subject":"role","name":"reader"})"},
    {"auth/show", kAdministrator, R"({"subject":"users","name":"reader"})"},
    {"auth/check", "reader cluster-admin", R"({"user":"reader","right":{"read":true}})"},
    {"auth/setIssuer", kAdministrator,
     R"({"name":"prod","url":"https://prod","audience":"holdfast","keys":"{}"})"},
    {"auth/removeIssuer", kAdministrator, R"({"name":"prod"})"},
    {"auth/issuers", kAdministrator},
};

/// Only HTTP has these methods.
const std::vector<NativeCase> kStreamCases = {
    {"streams/watch", "reader keys", R"({"watches":[{"id":"w","keys":{"range":{"key":"shop/k"}}}]})"},
    {"streams/watch", "reader services", R"({"watches":[{"id":"w","service":{"service":"shop/web"}}]})"},
    {"streams/watch", "reader locks", R"({"watches":[{"id":"w","locks":{"lock":"shop/l"}}]})"},
    {"streams/watch", kAnyUser, R"({"watches":[{"id":"w","claims":{"group":1}}]})"},
    {"streams/acquire", "writer locks", R"({"acquire":{"lock":"shop/l","lease":99}})"},
};

/// Methods that judge nobody.
const std::set<std::string> kWithoutCase = {
    // They hand out the services.
    "Holdfast.leases", "Holdfast.config", "Holdfast.registry", "Holdfast.locks", "Holdfast.cluster",
    "Holdfast.auth", "Holdfast.events", "Holdfast.here",
    // The client answers them.
    "Config.Watcher.changes", "Config.Watcher.ended", "Registry.Watcher.changes", "Registry.Watcher.ended",
    // Only who was given a backup has it.
    "Cluster.File.read"};

std::string full_name(capnp::InterfaceSchema::Method method) {
  const std::string interface = method.getContainingInterface().getProto().getDisplayName().cStr();
  return interface.substr(interface.find(':') + 1) + "." + method.getProto().getName().cStr();
}

/// Of every interface that a value of this type can lead to.
void find_methods(capnp::Type type, std::vector<capnp::Type>& seen, std::set<std::string>& methods) {
  if (std::find(seen.begin(), seen.end(), type) != seen.end()) return;
  seen.push_back(type);
  if (type.isList()) find_methods(type.asList().getElementType(), seen, methods);
  if (type.isStruct()) {
    for (const auto field : type.asStruct().getFields()) find_methods(field.getType(), seen, methods);
  }
  if (!type.isInterface()) return;
  for (const auto method : type.asInterface().getMethods()) {
    methods.insert(full_name(method));
    find_methods(method.getParamType(), seen, methods);
    find_methods(method.getResultType(), seen, methods);
  }
}

capnp::DynamicCapability::Client service_of(schema::Holdfast::Client api, const std::string& method) {
  const std::string name = method.substr(0, method.find('/'));
  auto asked = capnp::DynamicCapability::Client(kj::mv(api)).newRequest(name.c_str()).send();
  return asked.get(name.c_str()).releaseAs<capnp::DynamicCapability>();
}

std::string ask_capnp(Cluster& cluster, capnp::DynamicCapability::Client& service,
                      capnp::InterfaceSchema::Method method, const std::string& params,
                      const std::string& token) {
  using capnp::DynamicStruct;
  auto request = service.newRequest(method);
  REQUIRE(rpc::http::read_json(params, request));
  if (!token.empty() && request.getSchema().findFieldByName("call") != nullptr)
    request.get("call").as<DynamicStruct>().as<schema::Call>().setToken(as_text(token));
  return cluster.wait(request.send().then(
      [](capnp::Response<DynamicStruct> results) {
        if (results.getSchema().findFieldByName("outcome") == nullptr) return kAdmitted;
        const auto outcome = results.get("outcome").as<DynamicStruct>();
        if (!outcome.has("error")) return kAdmitted;
        return RightsWalk::verdict_of(
            read_error(outcome.get("error").as<DynamicStruct>().as<schema::Error>()).code);
      },
      [](const kj::Exception& exception) {
        const auto refusal = access_refusal_in(exception);
        return refusal ? RightsWalk::verdict_of(refusal->code)
                       : std::string(exception.getDescription().cStr());
      }));
}

// --- etcd's API

struct EtcdCase {
  std::string path;  ///< of the gateway, after /v3/; or of gRPC, if the gateway lacks it
  const char* allowed;
  std::string request = "{}";  ///< LEARNER stands for the id of one
};

// In base64: c2hvcC9r is shop/k, c2hvcC9l shop/e, and c2hvcC9lLzE= shop/e/1.
const std::vector<EtcdCase> kEtcdCases = {
    {"kv/range", "reader keys", R"({"key":"c2hvcC9r"})"},
    {"kv/range", "", R"({"key":"c2hvcC9r","range_end":"AA==","serializable":true})"},
    {"kv/put", "writer keys", R"({"key":"c2hvcC9r"})"},
    {"kv/put", "keys", R"({"key":"c2hvcC9r","prev_kv":true})"},
    {"kv/deleterange", "writer keys", R"({"key":"c2hvcC9r"})"},
    {"kv/deleterange", "keys", R"({"key":"c2hvcC9r","prev_kv":true})"},
    {"kv/txn", "keys", R"({"compare":[{"key":"c2hvcC9r"}],"failure":[{"request_put":{"key":"c2hvcC9r"}}]})"},
    {"kv/txn", "reader keys",
     R"({"success":[{"request_txn":{"success":[{"request_range":{"key":"c2hvcC9r"}}]}}]})"},
    {"kv/compaction", kAdministrator, R"({"revision":1})"},
    {"watch", "reader keys", R"({"create_request":{"key":"c2hvcC9r"}})"},
    {"lease/grant", kAnyUser, R"({"TTL":3600})"},
    {"lease/revoke", "owner writer keys", R"({"ID":77})"},
    {"lease/keepalive", "owner writer keys", R"({"ID":77})"},
    {"lease/timetolive", "owner reader keys", R"({"ID":77,"keys":true})"},
    {"lease/leases", kAnyUser},
    {"cluster/member/add", kAdministrator, R"({"peerURLs":["http://n1:2380"]})"},
    {"cluster/member/remove", kAdministrator, R"({"ID":1})"},
    {"cluster/member/update", kEverybody,
     R"({"ID":1,"peerURLs":["http://n1:2380"]})"},  // it never changes anything
    {"cluster/member/list", kEverybody},
    {"cluster/member/promote", kAdministrator, R"({"ID":"LEARNER"})"},
    {"maintenance/alarm", kAnyUser},
    {"maintenance/alarm", "monitor", R"({"action":"DEACTIVATE"})"},  // nor does this
    {"maintenance/status", kEverybody},
    {"maintenance/defragment", kAdministrator},
    {"maintenance/hash", kAdministrator},
    {"maintenance/hashkv", kAdministrator},
    {"maintenance/snapshot", kAdministrator},
    {"maintenance/transfer-leadership", kAdministrator, R"({"targetID":1})"},
    {"auth/enable", kAdministrator},
    {"auth/disable", kAdministrator},
    {"auth/status", kAnyUser},
    {"auth/authenticate", kEverybody, R"({"name":"reader","password":"pw"})"},
    {"auth/user/add", kAdministrator, R"({"name":"new","password":"pw"})"},
    {"auth/user/get", "reader cluster-admin", R"({"name":"reader"})"},
    {"auth/user/list", kAdministrator},
    {"auth/user/delete", kAdministrator, R"({"name":"new"})"},
    {"auth/user/changepw", kAdministrator, R"({"name":"reader","password":"pw"})"},
    {"auth/user/grant", kAdministrator, R"({"user":"reader","role":"spare"})"},
    {"auth/user/revoke", kAdministrator, R"({"name":"reader","role":"spare"})"},
    {"auth/role/add", kAdministrator, R"({"name":"new"})"},
    {"auth/role/get", "reader cluster-admin", R"({"role":"reader"})"},
    {"auth/role/list", kAdministrator},
    {"auth/role/delete", kAdministrator, R"({"role":"new"})"},
    {"auth/role/grant", "range-admin cluster-admin", R"({"name":"spare","perm":{"key":"c2hvcC9r"}})"},
    {"auth/role/revoke", "range-admin cluster-admin", R"({"role":"spare","key":"c2hvcC9r"})"},
    {"lock/lock", "keys", R"({"name":"c2hvcC9r","lease":99})"},
    {"lock/unlock", "writer keys", R"({"key":"c2hvcC9r"})"},
    {"election/campaign", "keys", R"({"name":"c2hvcC9r","lease":99})"},
    {"election/proclaim", "keys", R"({"leader":{"key":"c2hvcC9lLzE=","rev":1}})"},
    {"election/leader", "reader keys", R"({"name":"c2hvcC9l"})"},
    {"election/observe", "reader keys", R"({"name":"c2hvcC9l"})"},
    {"election/resign", "keys", R"({"leader":{"key":"c2hvcC9r","rev":1}})"},
    {"/grpc.health.v1.Health/Check", kEverybody},
};

/// `told`: all that came back.
std::string etcd_verdict(const std::string& told) {
  for (const auto& [text, code] : {std::pair("etcdserver: user name is empty", Errc::kNotLoggedIn),
                                   std::pair("etcdserver: invalid auth token", Errc::kInvalidToken),
                                   std::pair("etcdserver: permission denied", Errc::kPermissionDenied),
                                   std::pair("etcdserver: request timed out", Errc::kUnknown)}) {
    if (told.find(text) != std::string::npos) return RightsWalk::verdict_of(code);
  }
  return kAdmitted;
}

std::string grpc_frame(const rpc::etcd::Method& method, const std::string& json) {
  const std::unique_ptr<google::protobuf::Message> request(method.request.New());
  REQUIRE(rpc::http::read_json(json, *request));
  const std::string bytes = request->SerializeAsString();
  REQUIRE(bytes.size() < 128);
  return std::string(4, '\0') + static_cast<char>(bytes.size()) + bytes;
}

/// One member, and one connection in HTTP/2 for all users.
struct HttpWalk : RightsWalk {
  HttpWalk() : RightsWalk(1) {}

  /// Returns: the answer, or how a stream of them begins.
  Http2Client::Answer ask(const std::string& verb, const std::string& path, const std::string& body,
                          const Fields& fields) {
    const Http2Client::Number number = client.request(verb, path, body, fields);
    const Http2Client::Answer& answer = client.answers[number];
    wait_until([&] { return answer.is_over || !answer.body.empty(); });
    if (!answer.is_over) client.reset(number);
    return answer;
  }
  static Fields showing(const std::string& field, const std::string& before, const std::string& token) {
    return token.empty() ? Fields() : Fields{{field, before + token}};
  }
  std::string ask_native(const NativeCase& one, const Fields& fields) {
    const auto answer = ask("POST", "/v1/" + one.method, one.params, fields);
    if (answer.status == 200) return kAdmitted;
    const std::string code = answer.json().at("error").at("code");
    return answer.status == 401 || answer.status == 403 || answer.status >= 500 ? code : kAdmitted;
  }

  /// A stream reports a denial in an event, after its status 200.
  std::string ask_stream(const NativeCase& one, const Fields& fields) {
    const Http2Client::Number number = client.request("POST", "/v1/" + one.method, one.params, fields);
    const Http2Client::Answer& answer = client.answers[number];
    wait_until([&] { return answer.is_over || answer.body.find("event: watching") != std::string::npos; });
    if (!answer.is_over) client.reset(number);
    REQUIRE(answer.status == 200);
    for (const Errc code : {Errc::kNotLoggedIn, Errc::kInvalidToken, Errc::kPermissionDenied}) {
      if (answer.body.find(name_of(code)) != std::string::npos) return verdict_of(code);
    }
    return kAdmitted;
  }

  HttpPort port{cluster, cluster.leader(), {}, net::Protocol::kHttp2};
  Http2Client client{cluster, port};
};

}  // namespace

TEST_CASE("every method of the call layer admits who has the right, and nobody else") {
  RightsWalk walk(1);
  rpc::ServiceContext& context = walk.cluster.leader().server->context();
  std::set<std::string_view> left(rpc::Methods::kNames.begin(), rpc::Methods::kNames.end());
  std::map<std::string, std::set<std::string>> audited;
  for (const auto& one : table_cases()) {
    const std::string name(rpc::Methods::kNames.at(one.first.index()));
    left.erase(name);
    walk.check(name, one.second, [&](const std::string& token) {
      rpc::CallSequence calls(context);
      rpc::CallOptions options;
      options.caller = context.gate.with_token(context.protocols.admit({"client:1"}), token);
      std::string verdict;
      calls.ask(one.first, options, [&](const Result<rpc::Answer>& answer) {
        verdict = answer ? kAdmitted : RightsWalk::verdict_of(answer.error().code);
      });
      walk.wait_until([&] { return !verdict.empty(); });
      return verdict;
    });
    audited[category_and_resource(walk.audit.lines, name)].insert(name);  // root calls last
  }
  CHECK(audited == kAuditLines);
  CHECK(left == std::set<std::string_view>());
}

TEST_CASE("every method of Cap'n Proto admits who has the right, and nobody else") {
  const bool is_here = GENERATE(false, true);
  INFO((is_here ? "through here" : "at a follower"));
  RightsWalk walk(is_here ? 1 : 3);
  schema::Holdfast::Client api =
      walk.cluster.connect(is_here ? walk.cluster.leader() : walk.cluster.follower());
  if (is_here) api = api.hereRequest().send().getHoldfast();
  std::set<std::string> left;
  std::vector<capnp::Type> seen;
  find_methods(capnp::Schema::from<schema::Holdfast>(), seen, left);
  for (const NativeCase& one : kNativeCases) {
    auto service = service_of(api, one.method);
    const auto method = service.getSchema().getMethodByName(one.method.c_str() + one.method.find('/') + 1);
    left.erase(full_name(method));
    walk.check(one.method + " " + one.params, one.allowed, [&](const std::string& token) {
      // What a follower answers by itself it may judge by rights that are a moment old.
      walk.wait_until([&] {
        return walk.cluster.members.front()->node->machine().applied() ==
               walk.cluster.members.back()->node->machine().applied();
      });
      return ask_capnp(walk.cluster, service, method, one.params, token);
    });
  }
  CHECK(left == kWithoutCase);
}

TEST_CASE_METHOD(HttpWalk, "every method of /v1/ admits who has the right, and nobody else") {
  std::set<std::string> left;
  protocol = "http";
  for (const auto& [name, method] : rpc::http::native_methods()) left.insert(name);
  for (const NativeCase& one : kNativeCases) {
    left.erase(one.method);
    check(one.method + " " + one.params, one.allowed, [&](const std::string& token) {
      return ask_native(one, showing("authorization", "Bearer ", token));
    });
  }
  for (const NativeCase& one : kStreamCases) {
    left.erase(one.method);
    check(one.method + " " + one.params, one.allowed, [&](const std::string& token) {
      return ask_stream(one, showing("authorization", "Bearer ", token));
    });
  }
  CHECK(left == std::set<std::string>());

  // In base64: writer:pw, reader:pw, writer:no.
  const NativeCase put{"config/put", "", R"({"put":{"key":"shop/k"}})"};
  CHECK(ask_native(put, showing("authorization", "Basic ", "d3JpdGVyOnB3")) == kAdmitted);
  CHECK(ask_native(put, showing("authorization", "Basic ", "cmVhZGVyOnB3")) == "permission_denied");
  CHECK(ask_native(put, showing("authorization", "Basic ", "d3JpdGVyOm5v")) == "wrong_password");
  for (const char* page : {"/health", "/livez", "/readyz", "/metrics", "/version"}) {
    INFO(page);
    CHECK(ask("GET", page, "", {}).status == 200);
  }
}

TEST_CASE_METHOD(HttpWalk, "every method of etcd's API admits who has the right, and nobody else") {
  const bool is_grpc = GENERATE(true, false);
  INFO((is_grpc ? "over gRPC" : "through the gateway"));
  apply(config::Put{"shop/e/1", {}, {}, {}});
  REQUIRE(ask("POST", "/v1/cluster/addMember", R"({"name":"n2","peerAddress":"n2:2380"})", {}).status == 200);
  const std::string learner = std::to_string(cluster.leader().node->membership().learners.at(0).id.value());
  std::set<std::string> left;
  protocol = "etcd";
  for (const auto* method : rpc::etcd::all_methods())
    left.insert("/" + std::string(method->service) + "/" + std::string(method->name));
  for (EtcdCase one : kEtcdCases) {
    if (const std::size_t at = one.request.find("LEARNER"); at != std::string::npos)
      one.request.replace(at, 7, learner);
    const bool has_gateway = !one.path.starts_with('/');
    const std::string path(has_gateway ? rpc::http::grpc_path("/v3/" + one.path)
                                       : std::string_view(one.path));
    const rpc::etcd::Method* const method = rpc::etcd::find_method(path);
    REQUIRE(method != nullptr);
    left.erase(path);
    if (!is_grpc && !has_gateway) continue;
    check(one.path + " " + one.request, one.allowed, [&](const std::string& token) {
      if (!is_grpc)
        return etcd_verdict(
            ask("POST", "/v3/" + one.path, one.request, showing("authorization", "", token)).body);
      Fields fields = showing("token", "", token);
      fields.emplace_back("content-type", "application/grpc");
      auto answer = ask("POST", path, grpc_frame(*method, one.request), fields);
      for (const auto& [name, value] : answer.fields) answer.body += value;
      return etcd_verdict(answer.body);
    });
  }
  CHECK(left == std::set<std::string>());
}

}  // namespace holdfast::test
