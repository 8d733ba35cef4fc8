#include "rpc/auth/audit_log.h"

#include <algorithm>
#include <array>
#include <functional>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "base/text.h"
#include "rpc/auth/audit_line.h"
#include "rpc/auth/gate.h"

namespace holdfast::rpc {

namespace {

// When more logins have been logged, the set is cleared, and each login is logged once more.
constexpr std::size_t kMaxLoggedLogins = 10'000;

enum class Category : std::uint8_t { kLogin, kAdmin, kWrite, kRenewal, kRead };

// The names in the log, in the order of their enums. DO NOT CHANGE: programs read the log.
constexpr auto kCategoryNames =
    std::to_array<std::string_view>({"login", "admin", "write", "renewal", "read"});
constexpr auto kProtocolNames = std::to_array<std::string_view>({"capnp", "http", "etcd", "dns", "peer"});
constexpr auto kActionNames = std::to_array<std::string_view>(
    {"add_user", "remove_user", "set_password", "revoke_tokens", "grant_roles", "revoke_roles", "add_names",
     "remove_names", "add_role", "remove_role", "grant_permissions", "set_permissions", "revoke_permissions",
     "enable", "warn", "disable"});
static_assert(kActionNames.size() == static_cast<std::size_t>(auth::Change::Action::kDisable) + 1);

template <typename Enum>
std::string_view name_in(std::span<const std::string_view> names, Enum value) {
  const auto index = static_cast<std::size_t>(value);
  return index < names.size() ? names[index] : "invalid";
}

/// The category follows from the method's row and from its uses, so a new method needs no code here.
Category category_of(const Request& request, std::span<const Use> uses) {
  if (std::holds_alternative<LogIn>(request)) return Category::kLogin;
  if (std::holds_alternative<KeepAlive>(request)) return Category::kRenewal;
  const auto has = [uses](Use::How how) {
    return std::any_of(uses.begin(), uses.end(), [how](const Use& use) { return use.how == how; });
  };
  if (has(Use::How::kAdminister)) return Category::kAdmin;
  if (has(Use::How::kWrite)) return Category::kWrite;
  if (std::holds_alternative<Transact>(request) || std::holds_alternative<state::EditKeys>(request))
    return Category::kRead;
  return Methods::kIfLost[request.index()] == IfLost::kReadAgain ? Category::kRead : Category::kWrite;
}

// --- Resources

std::string lease_text(LeaseId lease) { return hex(lease.value(), 16); }

/// Keys, services and locks have the syntax of a permission's scope.
std::string resource_text(const Use& use) {
  if (use.is_partial && use.how == Use::How::kWrite) return {};
  switch (use.what) {
    case Use::What::kKeys:
    case Use::What::kServices:
    case Use::What::kLocks:
    case Use::What::kCluster:
      return scope_text(static_cast<Right::Kind>(use.what), use.range.begin, use.range.end);
    case Use::What::kLeases:
    case Use::What::kRenewal:
    case Use::What::kSession:
      return "lease:" + lease_text(use.lease);
    case Use::What::kUser:
      return "user:" + use.range.begin;
    case Use::What::kRole:
      return "role:" + use.range.begin;
    case Use::What::kLogin:
      break;
  }
  return {};
}

template <typename Method, typename... Types>
constexpr bool kIsOneOf = (std::is_same_v<Method, Types> || ...);

/// The resource of a request whose permission check names none, or names only the cluster. Empty otherwise.
template <typename Method>
std::string target_of(const Method& method, std::string_view user, const Answer* answer) {
  if constexpr (kIsOneOf<Method, LogIn, LogOut, ChangePassword>) {
    return "user:" + std::string(user.empty() ? "(unknown)" : user);
  } else if constexpr (kIsOneOf<Method, IssueToken>) {
    return "user:" + method.user;
  } else if constexpr (kIsOneOf<Method, ChangeAuth>) {
    if (method.change.is_of_mode()) return {};
    return (method.change.is_of_user() ? "user:" : "role:") + method.change.name;
  } else if constexpr (kIsOneOf<Method, AddMember, PromoteMember, RemoveMember, ReplaceMember,
                                TransferLeadership>) {
    return "member:" + method.name;
  } else if constexpr (kIsOneOf<Method, state::CreateSession>) {
    return answer != nullptr ? "lease:" + lease_text(std::get<state::LeaseGranted>(*answer).lease) : "";
  } else if constexpr (kIsOneOf<Method, state::GrantLease>) {
    const LeaseId lease = answer != nullptr ? std::get<state::LeaseGranted>(*answer).lease : method.id;
    return lease ? "lease:" + lease_text(lease) : "";
  } else if constexpr (kIsOneOf<Method, ListInstances>) {
    // A DNS query lists the empty name first.
    return method.any_case && method.services.size() > 1 ? "service:" + method.services[1] : "";
  } else {
    return {};
  }
}

/// Writes "resource". For a request that uses several, also writes them all, by the type of access.
void add_resources(AuditLine& line, std::vector<Use> uses) {
  if (uses.empty()) return line.text("resource", "");
  // A lease that a key, an instance or a lock is attached to is a detail of that resource.
  if (uses.front().what < Use::What::kCluster)
    std::erase_if(uses, [](const Use& use) { return use.what == Use::What::kLeases; });
  const auto changes = [](const Use& use) { return use.how != Use::How::kRead; };
  const auto first_change = std::find_if(uses.begin(), uses.end(), changes);
  line.text("resource", resource_text(first_change != uses.end() ? *first_change : uses.front()));
  if (uses.size() == 1) return;

  std::sort(uses.begin(), uses.end(), [](const Use& a, const Use& b) {
    return std::tie(b.how, a.what, a.range.begin, a.range.end, a.lease) <
           std::tie(a.how, b.what, b.range.begin, b.range.end, b.lease);
  });
  uses.erase(std::unique(uses.begin(), uses.end()), uses.end());
  const auto first_read = std::partition_point(uses.begin(), uses.end(), changes);
  line.list("writes", std::span(uses.begin(), first_read), resource_text);
  line.list("reads", std::span(first_read, uses.end()), resource_text);
}

// --- Details. Each field is selected explicitly, so that no value or secret can reach the log.

void add_lease(AuditLine& line, LeaseId lease) {
  if (lease) line.text("lease", lease_text(lease));
}

void add_auth_change(AuditLine& line, const auth::Change& change) {
  using enum auth::Change::Action;
  line.text("action", name_in(kActionNames, change.action));
  const bool has_roles = change.action == kGrantRoles || change.action == kRevokeRoles;
  line.list(has_roles ? "roles" : "names", change.items, std::identity());
  line.list("permissions", change.rights, right_text);
}

void add_catalog_edit(AuditLine& line, const catalog::Edit& edit) {
  const auto add = [&line](std::string_view action, const std::string& node, const std::string& id) {
    line.text("action", action);
    line.text("instance", catalog::instance_id({node, id}));
  };
  if (const auto* const added = std::get_if<catalog::Register>(&edit)) {
    const std::string check = added->checks.empty() ? "" : added->checks.front().id;
    add("register", added->node.name, added->service.empty() ? check : added->service.front().id);
  } else if (const auto* const removed = std::get_if<catalog::Deregister>(&edit)) {
    add("deregister", removed->node, removed->service_id.empty() ? removed->check_id : removed->service_id);
  } else if (const auto* const report = std::get_if<catalog::ReportTtl>(&edit)) {
    add("report", report->check.first, report->check.second);
  } else if (const auto* const maintenance = std::get_if<catalog::Maintain>(&edit)) {
    add("maintenance", maintenance->node.name, maintenance->service_id);
  }
}

template <typename Method>
void add_request_details(AuditLine& line, const Method& method, bool succeeded) {
  if constexpr (kIsOneOf<Method, config::Put, state::CancelAcquire>) {
    add_lease(line, method.lease);
  } else if constexpr (kIsOneOf<Method, AcquireLock>) {
    add_lease(line, method.acquire.lease);
  } else if constexpr (kIsOneOf<Method, state::ReleaseLock, lock::Unlock>) {
    if (method.token) line.number("fencing_token", method.token.value());
  } else if constexpr (kIsOneOf<Method, state::RegisterInstance>) {
    line.text("instance", method.instance.id);
    add_lease(line, method.instance.lease);
  } else if constexpr (kIsOneOf<Method, state::DeregisterInstance, state::SetMaintenance,
                                state::MarkInstance>) {
    line.text("instance", method.id);
  } else if constexpr (kIsOneOf<Method, state::ChangeCatalog>) {
    add_catalog_edit(line, method.edit);
  } else if constexpr (kIsOneOf<Method, ChangeAuth>) {
    add_auth_change(line, method.change);
  } else if constexpr (kIsOneOf<Method, state::RevokeToken>) {
    if (succeeded) line.text("token_id", method.id);  // a rejected ID may be a token that was pasted
  } else if constexpr (kIsOneOf<Method, AddMember>) {
    line.text("peer_address", method.peer_address);
  } else if constexpr (kIsOneOf<Method, ResizeCluster>) {
    line.text("size", std::to_string(method.size));
  } else if constexpr (kIsOneOf<Method, ReplaceMember>) {
    line.text("replacement", method.new_name);
  }
}

template <typename Answered>
void add_answer_details(AuditLine& line, const Answered& answer) {
  if constexpr (kIsOneOf<Answered, state::Done, state::Deleted, TransactionAnswer, node::Grant,
                         state::KeysEdited>)
    line.number("revision", answer.revision.value());
  if constexpr (kIsOneOf<Answered, state::Deleted>) line.number("deleted", answer.count);
  if constexpr (kIsOneOf<Answered, TransactionAnswer>) line.boolean("succeeded", answer.succeeded);
  if constexpr (kIsOneOf<Answered, state::KeysEdited>) line.boolean("succeeded", answer.failures.empty());
  if constexpr (kIsOneOf<Answered, node::Grant>) {
    if (answer.token) line.number("fencing_token", answer.token.value());
  }
  if constexpr (kIsOneOf<Answered, IssuedToken>) line.text("token_id", answer.id);
}

}  // namespace

void AuditLog::record(WallTime time, const Origin& origin, const Request& request,
                      const Result<Answer>& answer) {
  const bool is_denied = !answer && is_access_refusal(answer.error().code);
  if (!is_denied && (std::holds_alternative<KeepAlive>(request) || is_reused_login(request, answer))) return;
  std::vector<Use> uses = uses_of(request);
  const Category category = category_of(request, uses);
  // A read that needs no permission is a probe, or a client's discovery of the members.
  if (!is_denied && category == Category::kRead && (!includes_reads_ || uses.empty())) return;

  // The leader has accepted the password, also if this member does not know the user yet.
  const std::string* const authenticated = answer ? password_user(request) : nullptr;
  const std::string_view user = authenticated != nullptr ? *authenticated : origin.user;
  const Caller& caller = origin.caller;
  AuditLine line(line_, time);
  line.text("user", user);
  if (!caller.user.empty() && origin.protocol != Protocol::kDns) line.text("certificate", caller.user);
  const bool is_proxied = !caller.client.empty() && origin.protocol != Protocol::kDns;
  line.text("address", is_proxied || origin.protocol == Protocol::kDns ? caller.client : caller.address);
  if (is_proxied) line.text("proxy", caller.address);
  line.text("protocol", name_in(kProtocolNames, origin.protocol));
  line.text("category", name_in(kCategoryNames, category));
  line.text("method", Methods::kNames[request.index()]);
  line.text("outcome", answer ? "ok" : name_of(answer.error().code));
  std::visit(
      [&](const auto& method) {
        const std::string target = target_of(method, user, answer ? &*answer : nullptr);
        target.empty() ? add_resources(line, std::move(uses)) : line.text("resource", target);
        add_request_details(line, method, answer.has_value());
      },
      request);
  if (answer) std::visit([&](const auto& answered) { add_answer_details(line, answered); }, *answer);
  sink_.write(line.finish());
}

/// HTTP Basic authentication logs in for every request, and normally receives the same token again.
bool AuditLog::is_reused_login(const Request& request, const Result<Answer>& answer) {
  const auto* const login = std::get_if<LogIn>(&request);
  if (login == nullptr || !login->reuse) return false;
  if (!answer) return answer.error().code == Errc::kAuthOff;
  if (logged_logins_.size() == kMaxLoggedLogins) logged_logins_.clear();
  const std::string& token = std::get<IssuedToken>(*answer).text;
  return !logged_logins_.insert(token.substr(token.find('.') + 1)).second;
}

const std::string* password_user(const Request& request) {
  if (const auto* const login = std::get_if<LogIn>(&request)) return &login->user;
  const auto* const change = std::get_if<ChangePassword>(&request);
  return change != nullptr ? &change->user : nullptr;
}

std::string_view audited_user(const Gate& gate, const Caller& caller, UserId user, const Request& request) {
  const auth::AuthTable& table = gate.table();
  if (table.revision() == 0) return {};
  if (const std::string* const name = password_user(request)) {
    user = table.id_of(*name);
  } else if (!user) {
    user = gate.user_of(caller);
  }
  const auth::User* const known = table.find(user);
  return known != nullptr ? std::string_view(known->name) : std::string_view();
}

std::string dropped_lines_marker(WallTime time, std::uint64_t count) {
  std::string text;
  AuditLine line(text, time);
  line.text("category", "gap");
  line.number("dropped", count);
  return std::string(line.finish());
}

}  // namespace holdfast::rpc
