#include <capnp/dynamic.h>
#include <capnp/message.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "base/text.h"
#include "net/buffer_budget.h"
#include "rpc/capnp/pacing_queue.h"
#include "rpc/http/answer.h"
#include "rpc/http/handlers.h"
#include "rpc/http/large_response.h"
#include "rpc/http/login.h"
#include "rpc/http/request_body.h"
#include "rpc/http/static_files.h"
#include "rpc/http/streams/stream_methods.h"
#include "rpc/http/v1/local_call.h"
#include "rpc/http/v1/native_events.h"
#include "rpc/http/v1/native_json.h"
#include "rpc/http/v1/native_methods.h"
#include "schema/error.h"

namespace holdfast::rpc::http {

namespace {

using capnp::DynamicStruct;
using Results = capnp::Response<DynamicStruct>;

constexpr std::string_view kNativeRoot = "/v1/";
// A response up to this size is encoded immediately, without waiting for a turn in the fair queue.
constexpr std::size_t kSmallResponseBytes = std::size_t{4} << 10U;

kj::Promise<void> copy(schema::Cluster::File::Client file, std::uint64_t from, std::uint64_t size,
                       kj::AsyncOutputStream& out) {
  if (from == size) return kj::READY_NOW;
  auto request = file.readRequest();
  request.setOffset(from);
  request.setSize(
      static_cast<std::uint32_t>(std::min<std::uint64_t>(size - from, limits::kMaxReadPageBytes)));
  return request.send().then([file, from, size, &out](auto read) mutable {
    const capnp::Data::Reader bytes = read.getBytes();
    KJ_REQUIRE(bytes.size() > 0, "the file is shorter than its announced size");
    return out.write(bytes.begin(), bytes.size())
        .attach(kj::mv(read))
        .then([file = kj::mv(file), next = from + bytes.size(), size, &out]() mutable {
          return copy(kj::mv(file), next, size, out);
        });
  });
}

bool has_call(DynamicStruct::Reader params) {
  return params.getSchema().findFieldByName("call") != nullptr && params.has("call");
}

schema::Call::Builder call_of(DynamicStruct::Builder params) {
  return params.get("call").as<DynamicStruct>().as<schema::Call>();
}

/// Whether the request waits for a change and has no effect.
bool is_long_poll(DynamicStruct::Reader params) {
  if (has_call(params) && params.get("call").as<DynamicStruct>().as<schema::Call>().hasWait()) return true;
  if (params.getSchema() == capnp::Schema::from<schema::Locks::InspectParams>()) {
    return params.as<schema::Locks::InspectParams>().getWaitMs() != 0;
  }
  return params.getSchema() == capnp::Schema::from<schema::Cluster::EndpointsParams>();
}

bool may_queue_for_lock(DynamicStruct::Reader params) {
  return params.getSchema() == capnp::Schema::from<schema::Locks::AcquireParams>() &&
         params.as<schema::Locks::AcquireParams>().getAcquire().getQueue();
}

/// Adds the request for what follows, if `ok` is not all that `body` asked for.
void add_next(const NativeMethod& method, std::string_view body, DynamicStruct::Reader ok,
              std::string& text) {
  if (!has_next_page(ok)) return;
  capnp::MallocMessageBuilder message;
  const auto request = message.initRoot<DynamicStruct>(method.method.getParamType());
  if (!read_json(body, request) || !turn_page(ok, request)) return;
  // The following pages are returned immediately, even if the first page was a blocking read.
  if (has_call(request.asReader())) call_of(request).disownWait();
  text.back() = ',';
  text += "\"next\":";
  write_json(request.asReader(), text);
  text += '}';
}

kj::Promise<void> send_results(Client& client, const NativeMethod& method, std::string_view body,
                               Results results, Response& response) {
  const auto ok = http::ok_of(results);
  if (!ok) return send_error(response, client.headers, ok.error());
  auto encode = [&method, body, ok = *ok, writer = JsonWriter(*ok)](std::string& out,
                                                                    std::size_t bytes) mutable {
    if (!writer.write(out, bytes)) return false;
    add_next(method, body, ok, out);
    out += '\n';
    return true;
  };
  kj::HttpHeaders headers(client.headers);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/json");
  LargeBody json{.is_buffered = true};
  if (encode(json.start, kSmallResponseBytes))
    return send_answer(response, headers, 200, std::move(json.start));
  json.source_bytes = results.totalSize().wordCount * sizeof(capnp::word);
  json.rest = [encode = kj::mv(encode), results = kj::mv(results)](std::string& out) mutable {
    return encode(out, kOutputSliceBytes);
  };
  return send_large_response(client, response, kj::mv(headers), std::move(json));
}

/// The response has a Content-Length, so that the client can detect a truncated file.
kj::Promise<void> send_backup(Client& client, const Results& results, Response& response) {
  const auto ok = http::ok_of(results);
  if (!ok) return send_error(response, client.headers, ok.error());
  const auto made = ok->as<schema::Cluster::Backup>();
  kj::HttpHeaders headers(client.headers);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/octet-stream");
  headers.add("Content-Disposition",
              kj::str("attachment; filename=\"holdfast-", made.getRevision(), ".backup\""));
  auto out = response.send(200, "OK", headers, made.getSize());
  auto copied = copy(made.getFile(), 0, made.getSize(), *out);
  return copied.attach(kj::mv(out));
}

kj::Promise<void> send_poll_results(Client& client, const NativeMethod& method, std::string_view body,
                                    Results results, Response& response) {
  auto charge = kj::heap<net::BufferCharge>(client.accounts.responses);
  charge->set(results.totalSize().wordCount * sizeof(capnp::word));
  return client.context.pacing->polls.wait()
      .attach(kj::mv(charge))
      .then([&client, &method, body, results = kj::mv(results), &response]() mutable {
        return send_results(client, method, body, kj::mv(results), response);
      });
}

/// Reads the request's JSON and adds the token.
Result<void> read_params(std::string_view body, const std::string& token, DynamicStruct::Builder params) {
  if (auto read = read_json(body, params); !read) return read;
  if (!token.empty() && params.getSchema().findFieldByName("call") != nullptr) {
    call_of(params).setToken(as_text(token));
  }
  return {};
}

/// `body` outlives the promise.
kj::Promise<void> call_method(Client& client, const NativeMethod& method, std::string_view body,
                              const std::string& token, Response& response) {
  if (method.answer == NativeMethod::Answer::kStream) {
    return serve_stream(client, method, body, token, response);
  }
  // Without a size hint, the library allocates and clears 8 KiB for every request.
  const auto words =
      static_cast<unsigned>(std::min<std::size_t>(48 + body.size() / sizeof(capnp::word), 1024));
  if (method.answer == NativeMethod::Answer::kEvents) {
    return stream_events(client, method, body, token, response);
  }
  auto message = kj::heap<capnp::MallocMessageBuilder>(words);
  const auto params = message->initRoot<DynamicStruct>(method.method.getParamType());
  const Result<void> read = read_params(body, token, params);
  if (!read) return send_error(response, client.headers, read.error());
  client.is_polling = is_long_poll(params.asReader());
  if (client.is_polling || may_queue_for_lock(params.asReader())) {
    const Result<void> allowed = client.check_wait_limit();
    if (!allowed) return send_error(response, client.headers, allowed.error());
    client.start_waiting();
  }
  auto called = call_locally(*client.connection, method.method, kj::mv(message));
  return called.then(
      [&client, &method, body, &response](Results results) {
        if (method.answer == NativeMethod::Answer::kFile) return send_backup(client, results, response);
        if (client.is_polling) return send_poll_results(client, method, body, kj::mv(results), response);
        return send_results(client, method, body, kj::mv(results), response);
      },
      [&client, &response](const kj::Exception& exception) {
        return send_error(response, client.headers, error_of(exception));
      });
}

/// Requires: `path` starts with kNativeRoot.
const NativeMethod* find_native_method(std::string_view path) {
  const auto found = native_methods().find(path.substr(kNativeRoot.size()));
  return found == native_methods().end() ? nullptr : &found->second;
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
  auto body = kj::heap<std::string>();
  auto read = read_body(request.body, *body, max_body_bytes(client));
  return read
      .then([&client, &request, &response, &text = *body](bool is_complete) {
        if (!is_complete) return send_error(response, client.headers, body_too_large(max_body_bytes(client)));
        // A waiting request keeps its body, and the buffer of a chunked body is much larger than the body.
        if (text.size() < kBodyPieceBytes) text.shrink_to_fit();
        return token_of(client, request.credentials)
            .then([&client, &request, &response, &text](Result<std::string> token) {
              if (!token) return send_error(response, client.headers, token.error());
              return call_method(client, *find_native_method(request.path), text, *token, response);
            });
      })
      .attach(kj::mv(body));
}

kj::Promise<void> serve_native_document(Client& client, const HttpRequest& request, Response& response) {
  return native_documents().serve(request, response, kj::HttpHeaders(client.headers));
}

kj::Promise<void> reject_native_method(Client& client, const HttpRequest& request, Response& response) {
  const char* const hint =
      is_consul_path(request.path) ? "; Consul's API accepts GET, PUT and DELETE" : "; GET /v1/ lists them";
  return send_rejection(response, client.headers, ErrorFormat::kCoded, 404,
                        "there is no method at " + abbreviated(request.path) + hint);
}

}  // namespace holdfast::rpc::http
