#include <kj/encoding.h>

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/text.h"
#include "rpc/accounts/watcher_list.h"
#include "rpc/protocols/http/handlers.h"
#include "rpc/protocols/http/login.h"
#include "rpc/protocols/http/streams/stream_methods.h"
#include "rpc/protocols/http/transport/request.h"
#include "rpc/protocols/http/transport/response.h"
#include "rpc/protocols/http/transport/static_files.h"
#include "rpc/protocols/http/v1/native_call.h"
#include "rpc/protocols/http/v1/native_events.h"
#include "rpc/protocols/http/v1/native_methods.h"

namespace holdfast::rpc::http {

namespace {

constexpr std::string_view kNativeRoot = "/v1/";
// A client that accepts this interval tolerates the silence of a queued stream.
constexpr std::uint32_t kQueuedHeartbeatMs = 5'000;

/// Requires: `path` starts with kNativeRoot.
const NativeMethod* find_native_method(std::string_view path) {
  const auto found = native_methods().find(path.substr(kNativeRoot.size()));
  return found == native_methods().end() ? nullptr : &found->second;
}

kj::Promise<void> serve_with_token(Client& client, const NativeMethod& method, std::string_view body,
                                   const std::string& token, Response& response) {
  if (method.answer == NativeMethod::Answer::kStream)
    return serve_stream(client, method, body, token, response);
  if (method.answer == NativeMethod::Answer::kEvents)
    return stream_events(client, method, body, token, response);
  return serve_call(client, method, body, token, response);
}

/// Zero if the header is absent or is not a number.
std::uint32_t read_max_heartbeat_ms(const kj::HttpHeaders& headers) {
  const std::string_view text = find_header(headers, "Holdfast-Max-Heartbeat-Ms").value_or("");
  const char* const end = text.data() + text.size();
  std::uint32_t interval = 0;
  return std::from_chars(text.data(), end, interval).ptr == end ? interval : 0;
}

/// A header, because an older member would reject an unknown field of the request.
std::string read_client_name(const kj::HttpHeaders& headers) {
  const std::string_view text = find_header(headers, "Holdfast-Client-Name").value_or("");
  const auto name = kj::decodeUriComponent(kj::arrayPtr(text.data(), text.size()));
  return utf8_prefix({name.begin(), name.size()}, WatcherList::kMaxNameBytes);
}

/// A rejection must be cheap, so it precedes the login and the parsing of the body.
Result<void> admit_request(Client& client, const NativeMethod& method, std::string_view path,
                           std::string_view body) {
  if (method.answer == NativeMethod::Answer::kStream || method.answer == NativeMethod::Answer::kEvents) {
    // A queued claim is granted even if its client has no stream, and would then block the lock.
    if (body.find(R"("claims":)") != std::string_view::npos) return {};
    const bool can_wait =
        method.answer == NativeMethod::Answer::kStream && client.max_heartbeat_ms >= kQueuedHeartbeatMs;
    return client.admit_stream(can_wait);
  }
  // Rejecting new claims keeps their streams from filling the reserved connections.
  if (path.ends_with("/enqueue") &&
      !client.context.overload.allows_idle_connections(client.account_connections()))
    return client.admit_stream();
  return {};
}

/// `body` outlives the promise.
kj::Promise<void> serve_with_body(Client& client, const HttpRequest& request, std::string_view body,
                                  Response& response) {
  const NativeMethod& method = *find_native_method(request.path);
  const bool is_watch = request.path.ends_with("/watch");
  client.max_heartbeat_ms = is_watch ? read_max_heartbeat_ms(request.headers) : 0;
  if (is_watch) client.name = read_client_name(request.headers);
  if (const auto admitted = admit_request(client, method, request.path, body); !admitted)
    return send_error(response, admitted.error());
  if (const auto token = token_without_login(client)) {
    return serve_with_token(client, method, body, *token, response);
  }
  return token_of(client).then([&client, &method, body, &response](Result<std::string> token) {
    if (!token) return send_error(response, token.error());
    return serve_with_token(client, method, body, *token, response);
  });
}

const StaticFiles& native_documents() {
  static const StaticFiles files{{"/v1/", "application/json", method_list()},
                                 {"/v1/openapi.json", "application/json", openapi_document()}};
  return files;
}

}  // namespace

bool is_native_method(std::string_view path) { return find_native_method(path) != nullptr; }
bool is_native_document(std::string_view path) { return native_documents().contains(path); }

kj::Promise<void> serve_native_method(Client& client, const HttpRequest& request, Response& response) {
  if (request.complete_body && request.complete_body->size() <= max_body_bytes(client)) {
    return serve_with_body(client, request, *request.complete_body, response);
  }
  auto body = kj::heap<std::string>();
  auto read = read_body(request.body, *body, max_body_bytes(client));
  return read
      .then([&client, &request, &response, &text = *body](bool is_complete) {
        if (!is_complete) return send_error(response, body_too_large(max_body_bytes(client)));
        // A waiting request keeps its body, and the buffer of a chunked body is much larger than the body.
        if (text.size() < kBodyPieceBytes) text.shrink_to_fit();
        return serve_with_body(client, request, text, response);
      })
      .attach(kj::mv(body));
}

kj::Promise<void> serve_native_document(Client& /*client*/, const HttpRequest& request, Response& response) {
  return native_documents().serve(request, response, kj::HttpHeaders(header_table()));
}

kj::Promise<void> reject_native_method(Client& /*client*/, const HttpRequest& request, Response& response) {
  const char* const hint =
      is_consul_path(request.path) ? "; Consul's API accepts GET, PUT and DELETE" : "; GET /v1/ lists them";
  return send_rejection(response, ErrorFormat::kCoded, 404,
                        "there is no method at " + abbreviated(request.path) + hint);
}

}  // namespace holdfast::rpc::http
