#include "rpc/auth/audit_log.h"

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "auth/token_id.h"
#include "rpc/auth/gate.h"

namespace holdfast::rpc {

namespace {

// When more logins have been logged, the set is cleared, and each login is logged once more.
constexpr std::size_t kMaxLoggedLogins = 10'000;

// The names in the log, in the order of their enums. DO NOT CHANGE: programs read the log.
constexpr auto kCategoryNames =
    std::to_array<std::string_view>({"login", "admin", "write", "renewal", "read"});
constexpr auto kProtocolNames = std::to_array<std::string_view>({"capnp", "http", "etcd", "dns", "peer"});

std::optional<AuditCategory> declared_category(const Request& request) {
  return visit_method(request, []<typename Method>(const Method& method) -> std::optional<AuditCategory> {
    if constexpr (requires { &Method::audit_category; }) return method.audit_category();
    return std::nullopt;
  });
}

AuditCategory category_of(const Request& request, std::span<const Use> uses) {
  const auto has = [uses](How how) { return std::ranges::find(uses, how, &Use::how) != uses.end(); };
  if (has(How::kAdminister)) return AuditCategory::kAdmin;
  return has(How::kWrite) || !route_of(request).is_read() ? AuditCategory::kWrite : AuditCategory::kRead;
}

template <typename T, typename... Types>
constexpr bool kIsOneOf = (std::is_same_v<T, Types> || ...);

template <typename Response>
void add_response_details(AuditRecord& record, const Response& response) {
  AuditLine& line = record.details();
  if constexpr (kIsOneOf<Response, state::Done, state::Deleted, TransactionAnswer, node::Grant,
                         state::KeysEdited>)
    line.number("revision", response.revision.value());
  if constexpr (kIsOneOf<Response, state::Deleted>) line.number("deleted", response.count);
  if constexpr (kIsOneOf<Response, TransactionAnswer>) line.boolean("succeeded", response.succeeded);
  if constexpr (kIsOneOf<Response, state::KeysEdited>) line.boolean("succeeded", response.failures.empty());
  if constexpr (kIsOneOf<Response, node::Grant>) record.fencing_token(response.token);
  if constexpr (kIsOneOf<Response, IssuedToken>) line.text("token_id", response.id);
}

}  // namespace

void AuditLog::record(WallTime time, const Origin& origin, const Request& request,
                      const Result<Answer>& answer) {
  const bool is_denied = !answer && is_access_refusal(answer.error().code);
  const std::optional<AuditCategory> declared = declared_category(request);
  if (!is_denied && (declared == AuditCategory::kRenewal || is_reused_login(request, answer))) return;
  std::vector<Use> uses = uses_of(request);
  const AuditCategory category = declared ? *declared : category_of(request, uses);
  // A read that needs no permission is a probe, or a client's discovery of the members.
  if (!is_denied && category == AuditCategory::kRead && (!includes_reads_ || uses.empty())) return;

  // The leader has accepted the password, also if this member does not know the user yet.
  const std::string* const authenticated = answer ? password_user(request) : nullptr;
  const std::string_view user = authenticated != nullptr ? *authenticated : origin.user;
  const Caller& caller = origin.caller;
  AuditLine line(line_, time);
  line.text("user", user);
  if (!caller.user.empty() && origin.protocol != Protocol::kDns) line.text("certificate", caller.user);
  if (!caller.token_hash.empty()) line.text("credential", auth::token_id(caller.token_hash));
  const bool is_proxied = !caller.client.empty() && origin.protocol != Protocol::kDns;
  line.text("address", is_proxied || origin.protocol == Protocol::kDns ? caller.client : caller.address);
  if (is_proxied) line.text("proxy", caller.address);
  line.text("protocol", kProtocolNames.at(static_cast<std::size_t>(origin.protocol)));
  line.text("category", kCategoryNames.at(static_cast<std::size_t>(category)));
  line.text("method", Methods::kNames[request.index()]);
  line.text("outcome", answer ? "ok" : name_of(answer.error().code));
  AuditRecord record(line, std::move(uses), user, answer.has_value());
  if (const auto* const granted = answer ? std::get_if<state::LeaseGranted>(&*answer) : nullptr)
    record.resource(granted->lease);
  visit_method(request, [&record]<typename Method>(const Method& method) {
    if constexpr (requires { &Method::audit; }) method.audit(record);
  });
  record.details();
  if (answer)
    std::visit([&record](const auto& response) { add_response_details(record, response); }, *answer);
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
