#include "rpc/protocols/http/v1/native_call.h"

#include <capnp/message.h>

#include <utility>

#include "base/limits.h"
#include "net/buffer_budget.h"
#include "rpc/call.h"
#include "rpc/protocols/capnp/api_call.h"
#include "rpc/protocols/capnp/pacing_queue.h"
#include "rpc/protocols/http/large_response.h"
#include "rpc/protocols/http/transport/response.h"
#include "rpc/protocols/http/v1/native_backup.h"
#include "rpc/protocols/http/v1/native_json.h"
#include "schema/fields.h"

namespace holdfast::rpc::http {
namespace {

// The parameters of most requests fit in this much of the stack.
constexpr std::size_t kStackParamsWords = 128;
// A response up to this size is encoded immediately, without waiting for a turn in the fair queue.
constexpr std::size_t kSmallResponseBytes = 4 * limits::kKiB;
constexpr std::size_t kTypicalResponseBytes = 640;

/// Encodes the answer of a successful call as the body of the response.
class AnswerEncoder {
 public:
  AnswerEncoder(const NativeMethod& method, std::string_view request_body, const Result<Answer>& answer,
                capnp::MessageSize size)
      : method_(method),
        request_body_(request_body),
        message_(static_cast<unsigned>(size.wordCount + 1)),
        ok_(fill(answer)),
        writer_(ok_, *method.ok_layout) {}

  std::size_t message_bytes() const { return ok_.totalSize().wordCount * sizeof(capnp::word); }

  /// Appends at least `bytes`, or the rest. Returns true if the body is complete.
  bool write(std::string& out, std::size_t bytes) {
    if (!writer_.write(out, bytes)) return false;
    if (method_.has_next_page(ok_)) add_next_request(out);
    out += '\n';
    return true;
  }

 private:
  capnp::AnyStruct::Reader fill(const Result<Answer>& answer) {
    auto results = message_.getRoot<capnp::AnyPointer>();
    method_.api->fill(answer, results);
    return method_.ok_in(results.asReader().getAs<capnp::AnyStruct>());
  }

  /// Adds the member "next" to the object that `out` ends with.
  void add_next_request(std::string& out) const {
    const StructLayout& layout = *method_.params_layout;
    capnp::MallocMessageBuilder message;
    const auto params = layout.init(message.getRoot<capnp::AnyPointer>());
    if (!read_json(request_body_, layout, params) || !method_.turn_page(ok_, params)) return;
    out.back() = ',';
    out += "\"next\":";
    JsonWriter(params.asReader(), layout).write(out);
    out += '}';
  }

  const NativeMethod& method_;
  const std::string_view request_body_;
  capnp::MallocMessageBuilder message_;
  const capnp::AnyStruct::Reader ok_;
  JsonWriter writer_;
};

/// Sends the response to one request. Its promises hold copies of it, so they may outlive the call.
struct NativeResponder {
  Client& client;
  const NativeMethod& method;
  std::string_view request_body;
  Response& response;

  kj::Promise<void> respond(Result<Answer>&& answer) const {
    if (!answer) {
      // A method without an outcome reports its errors as it does to a Cap'n Proto client.
      if (method.outcome == nullptr) return send_exception(exception_of(answer.error()));
      return send_error(response, answer.error());
    }
    const capnp::MessageSize size = method.api->answer_size(*answer);
    // In a task of the fair queue, the encoding is part of the account's turn, and holds back further reads.
    const bool may_encode = client.context.answers.is_running() && !is_eviction_due();
    return !may_encode && is_worth_delaying(*answer, size) ? encode_when_idle(std::move(answer), size)
                                                           : encode(answer, size);
  }

  kj::Promise<void> send_exception(const kj::Exception& exception) const {
    return send_error(response, error_of(exception));
  }

 private:
  bool is_eviction_due() const {
    const BufferUse budget = client.context.response_budget();
    return budget.used_bytes > budget.limit_bytes;
  }

  /// The response budget evicts connections only when the loop polls for I/O, and many answers get their turn
  /// between two polls. An answer therefore rejoins the queue while an eviction is due.
  kj::Promise<void> encode_when_idle(Result<Answer>&& answer, capnp::MessageSize size) const {
    return client.context.pacing->large_results.wait().then(
        [*this, answer = std::move(answer), size]() mutable {
          if (is_eviction_due()) return encode_when_idle(std::move(answer), size);
          return encode(answer, size);
        });
  }

  kj::Promise<void> encode(const Result<Answer>& answer, capnp::MessageSize size) const {
    kj::Own<AnswerEncoder> encoder;
    const auto failure = kj::runCatchingExceptions(
        [&] { encoder = kj::heap<AnswerEncoder>(method, request_body, answer, size); });
    KJ_IF_MAYBE (exception, failure) return send_exception(*exception);
    if (!client.channel.is_polling) return send(kj::mv(encoder));
    auto charge = kj::heap<net::BufferCharge>(client.channel.accounts.responses);
    charge->set(encoder->message_bytes());
    auto turn = client.context.pacing->polls.wait().attach(kj::mv(charge));
    return turn.then([*this, encoder = kj::mv(encoder)]() mutable { return send(kj::mv(encoder)); });
  }

  kj::Promise<void> send(kj::Own<AnswerEncoder> encoder) const {
    std::string text;
    text.reserve(kTypicalResponseBytes);
    if (encoder->write(text, kSmallResponseBytes)) {
      return send_answer(response, 200, "application/json", std::move(text));
    }
    kj::HttpHeaders headers = content_headers("application/json");
    LargeBody body{.start = std::move(text), .source_bytes = encoder->message_bytes(), .is_buffered = true};
    body.rest = [encoder = kj::mv(encoder)](std::string& out) mutable {
      return encoder->write(out, kOutputSliceBytes);
    };
    return send_large_response(client, response, kj::mv(headers), std::move(body));
  }
};

/// A promise adapter that runs a call. It resolves to the promise that sends the response.
class NativeCall final : public Call {
 public:
  NativeCall(kj::PromiseFulfiller<kj::Promise<void>>& fulfiller, const NativeResponder& responder,
             Request&& request, const CallOptions& options)
      : Call(responder.client.context, std::move(request), options, &responder.client.writes),
        fulfiller_(fulfiller),
        responder_(responder) {
    // In KJ 1.x, an exception that leaves an adapter's constructor aborts the process.
    const auto failure = kj::runCatchingExceptions([this] { start(); });
    KJ_IF_MAYBE (exception, failure) resolve([&] { return responder_.send_exception(*exception); });
  }

 private:
  void answered(Result<Answer> answer) override {
    resolve([&] { return responder_.respond(std::move(answer)); });
  }

  template <typename Send>
  void resolve(Send send) {
    if (fulfiller_.isWaiting()) fulfiller_.fulfill(kj::evalNow(send));
  }

  kj::PromiseFulfiller<kj::Promise<void>>& fulfiller_;
  const NativeResponder responder_;
};

}  // namespace

kj::Promise<void> serve_call(Client& client, const NativeMethod& method, std::string_view body,
                             const std::string& token, Response& response) {
  capnp::word first_segment[kStackParamsWords] = {};
  capnp::MallocMessageBuilder message(kj::arrayPtr(first_segment, kStackParamsWords));
  auto root = message.getRoot<capnp::AnyPointer>();
  auto params = method.params_layout->init(root);
  if (const auto read = read_json(body, *method.params_layout, params); !read) {
    return send_error(response, read.error());
  }
  if (!token.empty() && method.call != nullptr)
    method.call->in(params).getAs<schema::Call>().setToken(as_text(token));

  if (method.answer == NativeMethod::Answer::kFile) {
    return serve_backup(client, params.asReader().as<schema::Cluster::BackupParams>(), response);
  }

  const NativeResponder responder{client, method, body, response};
  try {
    Result<Request> request = method.api->read(root.asReader());
    if (!request) return responder.respond(fail(std::move(request.error())));
    const CallOptions options = client.options(method.api->read_call(root.asReader()));
    const rpc::Route route = route_of(*request);
    client.channel.is_polling = options.wait || route.has(rpc::Route::kWaitsForChange);
    if (client.channel.is_polling || route.has(rpc::Route::kWaitsForLock)) {
      const Result<void> allowed = client.check_wait_limit();
      if (!allowed) return send_error(response, allowed.error());
      client.channel.start_waiting();
    }
    return kj::newAdaptedPromise<kj::Promise<void>, NativeCall>(responder, *std::move(request), options);
  } catch (const kj::Exception& exception) {
    return responder.send_exception(exception);
  }
}

}  // namespace holdfast::rpc::http
