#include <capnp/dynamic.h>
#include <capnp/message.h>

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "base/text.h"
#include "net/buffer_budget.h"
#include "rpc/capnp/api_call.h"
#include "rpc/http/answer.h"
#include "rpc/http/client.h"
#include "rpc/http/fair_encoding.h"
#include "rpc/http/login.h"
#include "rpc/http/v1/native_events.h"
#include "rpc/http/v1/native_json.h"
#include "rpc/http/v1/native_methods.h"
#include "rpc/response_budget.h"
#include "schema/error.h"

namespace holdfast::rpc::http {

namespace {

using capnp::DynamicCapability;
using capnp::DynamicStruct;
using Request = capnp::Request<DynamicStruct, DynamicStruct>;
using Results = capnp::Response<DynamicStruct>;

constexpr std::size_t kPieceBytes = std::size_t{16} << 10U;
// A response up to this size is encoded immediately, without waiting for a turn in the fair queue.
constexpr std::size_t kSmallResponseBytes = std::size_t{4} << 10U;

/// Returns: false if there is more than `most`.
kj::Promise<bool> read_all(kj::AsyncInputStream& in, std::string& out, std::size_t most) {
  const std::size_t before = out.size();
  // A watch keeps its request's buffer, so the buffer is no larger than needed.
  const std::size_t piece =
      std::min<std::uint64_t>(in.tryGetLength().orDefault(kPieceBytes), kPieceBytes - 1) + 1;
  out.resize(std::min(before + piece, most + 1));
  return in.tryRead(out.data() + before, 1, out.size() - before)
      .then([&in, &out, most, before](std::size_t read) -> kj::Promise<bool> {
        out.resize(before + read);
        if (read == 0) return true;
        if (out.size() > most) return false;
        return read_all(in, out, most);
      });
}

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

/// The outcome's `ok`; without an outcome, the results. Errors: the outcome's.
Result<DynamicStruct::Reader> ok_of(const Results& results) {
  KJ_IF_MAYBE (field, results.getSchema().findFieldByName("outcome")) {
    const auto outcome = results.get(*field).as<DynamicStruct>();
    if (outcome.has("error")) {
      return fail(read_error(outcome.get("error").as<DynamicStruct>().as<schema::Error>()));
    }
    return outcome.get("ok").as<DynamicStruct>();
  }
  return static_cast<const DynamicStruct::Reader&>(results);
}

/// Adds the request for what follows, if `ok` is not all that `body` asked for.
void add_next(const NativeMethod& method, std::string_view body, DynamicStruct::Reader ok,
              std::string& text) {
  if (!has_next_page(ok)) return;
  capnp::MallocMessageBuilder message;
  const auto request = message.initRoot<DynamicStruct>(method.method.getParamType());
  if (!read_json(body, request) || !turn_page(ok, request)) return;
  text.back() = ',';
  text += "\"next\":";
  write_json(request.asReader(), text);
  text += '}';
}

/// A response while it is being encoded.
struct ResponseText {
  ResponseText(const Client& client, DynamicStruct::Reader ok)
      : writer(ok), charge(client.accounts.responses) {}

  JsonWriter writer;
  std::string text;
  std::size_t result_bytes = 0;
  net::BufferCharge charge;  // for the results and the text
};

/// The memory that results and their text are expected to take once encoded.
std::size_t expected_bytes(const ResponseText& json) { return 3 * json.result_bytes; }

/// Responses that are encoded in turns are all in memory at the same time. When they would fill half of the
/// budget, further responses are encoded immediately, which holds back the reads that would add more.
bool may_encode_in_turns(const ServiceContext& context, const ResponseText& json) {
  const BufferUse budget = response_budget(context);
  return budget.used_bytes + expected_bytes(json) < budget.limit_bytes / 2;
}

kj::Promise<void> encode_rest(Client& client, ResponseText& json) {
  json.charge.set(std::max(expected_bytes(json), json.result_bytes + json.text.capacity()));
  return encode_in_turn(client, json.text,
                        [&json] { return json.writer.write(json.text, kBytesEncodedPerTurn); })
      .then([&client, &json](bool is_complete) -> kj::Promise<void> {
        if (is_complete) return kj::READY_NOW;
        return encode_rest(client, json);
      });
}

/// /v1/SERVICE/METHOD, by the schema. One connection's.
class NativeApi final : public kj::HttpService {
 public:
  explicit NativeApi(Client& client) : client_(client) {}

  kj::Promise<void> request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body, Response& response) override;

 private:
  kj::Promise<void> refuse(Response& response, const Error& error) {
    return send_error(response, client_.headers, error);
  }
  /// `body` is there until it is answered.
  kj::Promise<void> call(const NativeMethod& method, std::string_view body, const std::string& token,
                         Response& response);
  kj::Promise<void> answer(const NativeMethod& method, std::string_view body, Results results,
                           Response& response);
  kj::Promise<void> stream(Request request, const NativeMethod& method, Response& response);
  kj::Promise<void> download(const Results& results, Response& response);

  /// Sends the request; `use` gets the results, or the caller what was thrown.
  template <typename Use>
  kj::Promise<void> send(Request request, Response& response, Use use) {
    return request.send().then(kj::mv(use), [this, &response](const kj::Exception& exception) {
      return refuse(response, error_of(exception));
    });
  }

  DynamicCapability::Client& service(const NativeMethod& method);
  /// JSON may need three bytes where a message has one: for text that Python's json module wrote, say.
  std::size_t most_bytes() const { return 3 * client_.context.limits.frame_bytes(); }

  Client& client_;
  std::map<unsigned, DynamicCapability::Client> services_;  // by the method that returns each
};

kj::Promise<void> NativeApi::request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                                     kj::AsyncInputStream& body, Response& response) {
  constexpr std::string_view kRoot = "/v1/";
  const std::string_view path = path_of(url);
  const std::string_view name = path.substr(std::min(path.size(), kRoot.size()));
  const bool reads = verb == kj::HttpMethod::GET || verb == kj::HttpMethod::HEAD;
  if (reads && (name.empty() || name == "openapi.json")) {
    return send_answer(response, client_.headers, 200, "application/json",
                       name.empty() ? method_list() : openapi_document());
  }
  const auto found = native_methods().find(name);
  if (found == native_methods().end()) {
    return send_error(
        response, client_.headers,
        {Errc::kInvalidArgument, "there is no method at " + abbreviated(path) + "; GET /v1/ lists them"},
        404);
  }
  if (verb != kj::HttpMethod::POST) {
    return send_error(response, client_.headers,
                      {Errc::kInvalidArgument, std::string(path) + " accepts only POST"}, 405);
  }
  const std::size_t most = most_bytes();
  const Error too_large{Errc::kLimitExceeded,
                        "the request exceeds the limit of " + std::to_string(most) + " bytes"};
  if (body.tryGetLength().orDefault(0) > most) return refuse(response, too_large);
  auto text = kj::heap<std::string>();
  auto read = read_all(body, *text, most);
  return read
      .then([this, &method = found->second, &text = *text, &response, too_large,
             shown = Authorization(headers)](bool whole) {
        if (!whole) return refuse(response, too_large);
        return token_of(client_, shown).then([this, &method, &text, &response](Result<std::string> token) {
          return token ? call(method, text, *token, response) : refuse(response, token.error());
        });
      })
      .attach(kj::mv(text));
}

kj::Promise<void> NativeApi::call(const NativeMethod& method, std::string_view body, const std::string& token,
                                  Response& response) {
  Request request = service(method).newRequest(method.method);
  if (auto read = read_json(body, request); !read) return refuse(response, read.error());
  if (!token.empty() && request.getSchema().findFieldByName("call") != nullptr) {
    request.get("call").as<DynamicStruct>().as<schema::Call>().setToken(as_text(token));
  }
  switch (method.answer) {
    case NativeMethod::Answer::kEvents:
      return stream(kj::mv(request), method, response);
    case NativeMethod::Answer::kFile:
      return send(kj::mv(request), response,
                  [this, &response](const Results& results) { return download(results, response); });
    case NativeMethod::Answer::kResults:
      break;
  }
  return send(kj::mv(request), response, [this, &method, body, &response](Results results) {
    return answer(method, body, kj::mv(results), response);
  });
}

kj::Promise<void> NativeApi::answer(const NativeMethod& method, std::string_view body, Results results,
                                    Response& response) {
  const auto ok = ok_of(results);
  if (!ok) return refuse(response, ok.error());
  auto json = kj::heap<ResponseText>(client_, *ok);
  auto send_text = [this, &method, body, &response, ok = *ok, &text = json->text] {
    add_next(method, body, ok, text);
    return send_answer(response, client_.headers, 200, "application/json", std::move(text) + "\n");
  };
  if (json->writer.write(json->text, kSmallResponseBytes)) return send_text();
  json->result_bytes = results.totalSize().wordCount * sizeof(capnp::word);
  if (!may_encode_in_turns(client_.context, *json)) {
    json->writer.write(json->text);
    json->charge.set(json->text.capacity());
    auto sent = send_text();
    return sent.attach(kj::mv(json));
  }
  auto sent = encode_rest(client_, *json).then(kj::mv(send_text));
  return sent.attach(kj::mv(json), kj::mv(results));
}

/// The first event has the results. The watch lasts as long as they do: they hold its handle.
kj::Promise<void> NativeApi::stream(Request request, const NativeMethod& method, Response& response) {
  auto events = kj::refcounted<EventStream>(client_);
  for (const auto field : method.method.getParamType().getFields()) {
    if (!field.getType().isInterface()) continue;
    capnp::Capability::Client watcher(kj::Own<capnp::ClientHook>(kj::addRef(*events)));
    request.set(field, watcher.castAs<DynamicCapability>(field.getType().asInterface()));
  }
  return send(kj::mv(request), response, [this, &response, events = kj::mv(events)](Results results) mutable {
    const auto ok = ok_of(results);
    if (!ok) return refuse(response, ok.error());
    kj::HttpHeaders headers(client_.headers);
    headers.set(kj::HttpHeaderId::CONTENT_TYPE, "text/event-stream");
    headers.add("Cache-Control", "no-store");
    auto out = response.send(200, "OK", headers);
    events->begin(*ok);
    auto written = events->write_to(*out, client_.timer).exclusiveJoin(client_.gone.addBranch());
    return written.attach(kj::mv(events), kj::mv(out), kj::mv(results));
  });
}

/// The length is said before the first byte, so a caller knows a file that broke off.
kj::Promise<void> NativeApi::download(const Results& results, Response& response) {
  const auto ok = ok_of(results);
  if (!ok) return refuse(response, ok.error());
  const auto made = ok->as<schema::Cluster::Backup>();
  kj::HttpHeaders headers(client_.headers);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, "application/octet-stream");
  headers.add("Content-Disposition",
              kj::str("attachment; filename=\"holdfast-", made.getRevision(), ".backup\""));
  auto out = response.send(200, "OK", headers, made.getSize());
  auto copied = copy(made.getFile(), 0, made.getSize(), *out);
  return copied.attach(kj::mv(out));
}

DynamicCapability::Client& NativeApi::service(const NativeMethod& method) {
  const auto known = services_.find(method.service.getIndex());
  if (known != services_.end()) return known->second;
  schema::Holdfast::Client api = client_.api;  // a copy, as its conversion takes even what it is not given
  auto asked = DynamicCapability::Client(kj::mv(api)).newRequest(method.service).send();
  const auto field = method.service.getResultType().getFields()[0];
  auto offered = asked.get(field).releaseAs<DynamicCapability>();
  return services_.emplace(method.service.getIndex(), kj::mv(offered)).first->second;
}

}  // namespace

kj::Own<kj::HttpService> native_api(Client& client) { return kj::heap<NativeApi>(client); }

}  // namespace holdfast::rpc::http
