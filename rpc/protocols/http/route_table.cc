#include "rpc/protocols/http/route_table.h"

#include <vector>

#include "base/text.h"
#include "rpc/protocols/http/gateway/etcd_paths.h"
#include "rpc/protocols/http/transport/response.h"

namespace holdfast::rpc::http {
namespace {

constexpr RoutePaths exactly(std::string_view path) { return {path, nullptr}; }

bool is_any_path(std::string_view) { return true; }
bool is_etcd_method(std::string_view path) { return !grpc_path(path).empty(); }
bool is_no_etcd_method(std::string_view path) { return !is_etcd_method(path); }
bool is_no_native_method(std::string_view path) { return !is_native_method(path); }

constexpr Verbs verb_bit(kj::HttpMethod verb) { return Verbs{1} << static_cast<unsigned>(verb); }
constexpr Verbs kGet = verb_bit(kj::HttpMethod::GET);
constexpr Verbs kGetOrHead = kGet | verb_bit(kj::HttpMethod::HEAD);
constexpr Verbs kPost = verb_bit(kj::HttpMethod::POST);
constexpr Verbs kCorsPost = kPost | verb_bit(kj::HttpMethod::OPTIONS);
constexpr Verbs kConsulVerbs = kGetOrHead | verb_bit(kj::HttpMethod::PUT) | verb_bit(kj::HttpMethod::DELETE);
constexpr Verbs kAnyVerb = ~Verbs{0};

constexpr OriginPolicy kSameOrigin = OriginPolicy::kSameOrigin;
constexpr OriginPolicy kEtcdOrigin = OriginPolicy::kCors;
constexpr OriginPolicy kAnyOrigin = OriginPolicy::kAny;

constexpr LoginPolicy kNoLogin;
constexpr LoginPolicy kTokenOrBasic{.accepts_token = true, .accepts_basic = true};
constexpr LoginPolicy kPassword{.accepts_token = true, .accepts_basic = true, .has_password_in_body = true};
// For etcd's clients, Basic credentials are meant for a proxy or are left over from etcd's API v2.
constexpr LoginPolicy kEtcdToken{.accepts_token = true};
constexpr LoginPolicy kConsulToken{.accepts_token = true};
constexpr LoginPolicy kEtcdPassword{.accepts_token = true, .has_password_in_body = true};

constexpr Ports kClientPort = Ports::kClient;
constexpr Ports kBothPorts = Ports::kClientAndMetrics;

constexpr RouteErrors kNativeErrors{ErrorFormat::kCoded, ErrorFormat::kCoded};
constexpr RouteErrors kEtcdErrors{ErrorFormat::kEtcd, ErrorFormat::kText};
constexpr RouteErrors kTargetErrors{ErrorFormat::kCoded, ErrorFormat::kText};
constexpr RouteErrors kConsulErrors{ErrorFormat::kPlain, ErrorFormat::kPlain};
constexpr RouteErrors kTextErrors{ErrorFormat::kText, ErrorFormat::kText};

Handler serve_index, reject_unknown_path;

// clang-format off
constexpr Route kRoutes[] = {
  // paths, HTTP methods
  //   origin       login          ports        errors         handler, help
  {exactly("/v1/auth/logIn"), kPost,
       kSameOrigin, kPassword,     kClientPort, kNativeErrors, serve_native_method},
  {exactly("/v1/auth/changePassword"), kPost,
       kSameOrigin, kPassword,     kClientPort, kNativeErrors, serve_native_method},
  {{"/v1/", is_native_method}, kPost,
       kSameOrigin, kTokenOrBasic, kClientPort, kNativeErrors, serve_native_method,
       "SERVICE/METHOD (Holdfast's API; GET /v1/ lists it)"},
  {{"/v1/", is_native_document}, kGetOrHead,
       kSameOrigin, kNoLogin,      kClientPort, kNativeErrors, serve_native_document},
  {{"/v1/", is_consul_path}, kConsulVerbs,
       kSameOrigin, kConsulToken,  kClientPort, kConsulErrors, serve_consul},
  {{"/v1/", is_no_native_method}, kAnyVerb,
       kSameOrigin, kNoLogin,      kClientPort, kNativeErrors, reject_native_method},

  {exactly("/v3/auth/authenticate"), kCorsPost | kWebSocketVerb,
       kEtcdOrigin, kEtcdPassword, kClientPort, kEtcdErrors,   serve_etcd_method},
  {{"/v3/", is_etcd_method}, kCorsPost | kWebSocketVerb,
       kEtcdOrigin, kEtcdToken,    kClientPort, kEtcdErrors,   serve_etcd_method,
       "... (etcd's JSON gateway)"},
  {{"/v3/", is_no_etcd_method}, kAnyVerb,
       kEtcdOrigin, kNoLogin,      kClientPort, kEtcdErrors,   reject_etcd_method},
  {exactly("/v3beta/auth/authenticate"), kCorsPost | kWebSocketVerb,
       kEtcdOrigin, kEtcdPassword, kClientPort, kEtcdErrors,   serve_etcd_method},
  {{"/v3beta/", is_etcd_method}, kCorsPost | kWebSocketVerb,
       kEtcdOrigin, kEtcdToken,    kClientPort, kEtcdErrors,   serve_etcd_method},
  {{"/v3beta/", is_no_etcd_method}, kAnyVerb,
       kEtcdOrigin, kNoLogin,      kClientPort, kEtcdErrors,   reject_etcd_method},

  {exactly("/health"), kGetOrHead,
       kAnyOrigin,  kNoLogin,      kBothPorts,  kTextErrors,   serve_health, ""},
  {exactly("/livez"), kGetOrHead,
       kAnyOrigin,  kNoLogin,      kBothPorts,  kTextErrors,   serve_livez, ""},
  {exactly("/readyz"), kGetOrHead,
       kAnyOrigin,  kNoLogin,      kBothPorts,  kTextErrors,   serve_readyz, ""},
  {{"/livez/", is_any_path}, kGetOrHead,
       kAnyOrigin,  kNoLogin,      kBothPorts,  kTextErrors,   serve_livez},
  {{"/readyz/", is_any_path}, kGetOrHead,
       kAnyOrigin,  kNoLogin,      kBothPorts,  kTextErrors,   serve_readyz},
  {exactly("/metrics"), kGetOrHead,
       kAnyOrigin,  kNoLogin,      kBothPorts,  kTextErrors,   serve_metrics, ""},
  {exactly("/metrics/traffic"), kGetOrHead,
       kAnyOrigin,  kNoLogin,      kClientPort, kTextErrors,   serve_traffic},
  {exactly("/version"), kGetOrHead,
       kAnyOrigin,  kNoLogin,      kBothPorts,  kTextErrors,   serve_version, ""},
  {exactly("/prometheus/sd"), kGet,
       kAnyOrigin,  kTokenOrBasic, kClientPort, kTargetErrors, serve_targets, ""},
  {{"/ui", is_console_path}, kGetOrHead,
       kAnyOrigin,  kNoLogin,      kClientPort, kTextErrors,   serve_console, "/ (the web console)"},

  {exactly("/"), kAnyVerb,
       kAnyOrigin,  kNoLogin,      kClientPort, kTextErrors,   serve_index},
  {exactly("*"), kAnyVerb,
       kAnyOrigin,  kNoLogin,      kClientPort, kTextErrors,   serve_index},
};
constexpr Route kUnknownPath{exactly(""), kAnyVerb,
       kSameOrigin, kNoLogin,      kClientPort, kTextErrors,   reject_unknown_path};
// clang-format on

/// "POST /a, GET /b, /c"
std::string list_of_routes() {
  std::vector<std::string> items;
  bool was_get = false;
  for (const Route& route : kRoutes) {
    if (!route.help) continue;
    const bool is_get = route.allows(kj::HttpMethod::GET);
    const std::string verb = !is_get ? "POST " : was_get ? "" : "GET ";
    items.push_back(verb + std::string(route.paths.prefix) + route.help);
    was_get = is_get;
  }
  return joined(items, ", ");
}

kj::Promise<void> serve_index(Client&, const HttpRequest&, Response& response) {
  return send_answer(response, 200, "text/plain; charset=utf-8", "Holdfast\n" + list_of_routes() + "\n");
}

kj::Promise<void> reject_unknown_path(Client&, const HttpRequest& request, Response& response) {
  return send_rejection(response, ErrorFormat::kText, 404,
                        "unknown path " + abbreviated(request.path) + "; available: " + list_of_routes());
}

}  // namespace

std::string Route::allowed_verbs() const {
  using kj::HttpMethod;
  std::vector<std::string> names;
  for (const auto verb : {HttpMethod::GET, HttpMethod::HEAD, HttpMethod::POST, HttpMethod::PUT,
                          HttpMethod::DELETE, HttpMethod::OPTIONS}) {
    if (allows(verb)) names.emplace_back(kj::str(verb).cStr());
  }
  return joined(names, ", ");
}

const Route& find_route(kj::HttpMethod verb, std::string_view path) {
  const Route* same_path = nullptr;
  for (const Route& route : kRoutes) {
    const auto& [prefix, filter] = route.paths;
    if (filter ? !path.starts_with(prefix) || !filter(path) : path != prefix) continue;
    if (route.allows(verb)) return route;
    if (!same_path) same_path = &route;
  }
  return same_path ? *same_path : kUnknownPath;
}

}  // namespace holdfast::rpc::http
