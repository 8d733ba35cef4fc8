#include "rpc/http/routes.h"

#include <kj/debug.h>

#include <optional>
#include <string>
#include <utility>

#include "base/text.h"
#include "rpc/http/answer.h"
#include "rpc/http/gateway/etcd_paths.h"
#include "rpc/http/login.h"
#include "rpc/http/origin.h"

namespace holdfast::rpc::http {
namespace {

constexpr kj::Duration kBodyTime = 60 * kj::SECONDS;
constexpr std::string_view kLateBody = "the request took too long to arrive";

constexpr std::string_view kPages =
    "POST /v1/SERVICE/METHOD (Holdfast's API; GET /v1/ lists it), POST /v3/... (etcd's JSON gateway), "
    "GET /health, /livez, /readyz, /metrics, /version, /prometheus/sd";

struct Table {
  kj::Own<kj::HttpHeaderTable> table;
  kj::HttpHeaderId expect;
  kj::HttpHeaderId origin;
};

const Table& table() {
  static const Table made = [] {
    kj::HttpHeaderTable::Builder builder;
    const kj::HttpHeaderId expect = builder.add("Expect");
    const kj::HttpHeaderId origin = builder.add("Origin");
    return Table{builder.build(), expect, origin};
  }();
  return made;
}

std::optional<std::string_view> value_of(const kj::HttpHeaders& headers, kj::HttpHeaderId header) {
  KJ_IF_MAYBE (value, headers.get(header)) return std::string_view(value->begin(), value->size());
  return std::nullopt;
}

}  // namespace

/// Of a request: it has to arrive in time.
class Routes::Body final : public kj::AsyncInputStream {
 public:
  Body(kj::AsyncInputStream& body, kj::Timer& timer) : body_(body), timer_(timer) {}

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t least, std::size_t most) override {
    auto late = timer_.atTime(deadline_).then([]() -> kj::Promise<std::size_t> {
      return kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(kLateBody.data()));
    });
    return body_.tryRead(buffer, least, most).exclusiveJoin(kj::mv(late));
  }
  kj::Maybe<std::uint64_t> tryGetLength() override { return body_.tryGetLength(); }

 private:
  kj::AsyncInputStream& body_;
  kj::Timer& timer_;
  const kj::TimePoint deadline_ = timer_.now() + kBodyTime;
};

Routes::Routes(Client& client)
    : client_(client),
      etcd_(etcd_gateway(client)),
      native_(native_api(client)),
      health_(health_pages(client)),
      metrics_(metrics_page(client)),
      targets_(targets_page(client)) {}

const kj::HttpHeaderTable& Routes::headers() { return *table().table; }

bool Routes::asks_to_continue(const kj::HttpHeaders& headers) {
  return says(headers, table().expect, "100-continue");
}

kj::Promise<void> Routes::request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                                  kj::AsyncInputStream& body, Response& response) {
  auto address = kj::heap<std::string>(normal_address({url.begin(), url.size()}));
  const kj::StringPtr there(address->c_str(), address->size());
  if (takes_stream(path_of(there))) {
    return answer(verb, there, headers, body, response).attach(kj::mv(address));
  }
  auto timed = kj::heap<Body>(body, client_.timer);
  auto answered = answer(verb, there, headers, *timed, response);
  return answered.attach(kj::mv(timed), kj::mv(address));
}

kj::Promise<void> Routes::answer(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                                 kj::AsyncInputStream& body, Response& response) {
  // JSON may need three bytes where a message has one.
  const std::size_t most = 3 * client_.context.limits.frame_bytes();
  if (body.tryGetLength().orDefault(0) > most) {
    return refuse(response, 413, "the request exceeds the limit of " + std::to_string(most) + " bytes");
  }

  const std::string_view path = path_of(url);
  kj::HttpService* const service = find(path);
  if (!client_.access.has_api && service != health_.get() && service != metrics_.get()) {
    return refuse(response, 404,
                  "this port serves only health checks and metrics; clients are served at " +
                      client_.context.identity.client_endpoint);
  }
  const std::string refusal =
      refusal_of_page(path, value_of(headers, table().origin),
                      value_of(headers, kj::HttpHeaderId::HOST).value_or(""), client_.access);
  if (!refusal.empty()) return refuse(response, 403, refusal);
  if (service != nullptr) {
    auto answered = service->request(verb, url, headers, body, response);
    return verifies_password(path) ? answered.exclusiveJoin(when_login_abandoned(client_)) : kj::mv(answered);
  }
  if (path != "/" && path != "*") {
    return refuse(response, 404, "unknown path " + abbreviated(path) + "; available: " + std::string(kPages));
  }
  return send_answer(response, client_.headers, 200, "text/plain; charset=utf-8",
                     "Holdfast\n" + std::string(kPages) + "\n");
}

kj::HttpService* Routes::find(std::string_view path) {
  if (path.starts_with("/v3/") || path.starts_with("/v3beta/")) return etcd_.get();
  if (path.starts_with("/v1/")) return native_.get();
  if (path == "/metrics") return metrics_.get();
  if (path == "/prometheus/sd") return targets_.get();
  for (const std::string_view page : {"/health", "/livez", "/readyz", "/version"}) {
    if (path == page) return health_.get();
  }
  return nullptr;
}

kj::Promise<void> Routes::refuse(Response& response, unsigned status, std::string_view why) {
  return send_refusal(response, client_.headers, status, why);
}

unsigned status_of(const kj::Exception& exception) {
  const std::string_view file = exception.getFile();
  const std::string_view what = exception.getDescription().cStr();
  if (what == kLateBody) return 408;
  // KJ's parser throws what is wrong with a request once it has read the first line.
  if (file.ends_with("http.c++"))
    return what.find("headers too large") != std::string_view::npos ? kLargeHeaders : 400;
  if (exception.getType() == kj::Exception::Type::OVERLOADED) return 503;
  return exception.getType() == kj::Exception::Type::UNIMPLEMENTED ? 501 : 500;
}

}  // namespace holdfast::rpc::http
