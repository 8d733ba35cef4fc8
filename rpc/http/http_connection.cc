#include "rpc/http/http_connection.h"

#include <kj/compat/http.h>
#include <kj/debug.h>

#include <optional>
#include <string>
#include <utility>

#include "node/lifetime.h"
#include "rpc/http/answer.h"
#include "rpc/http/client.h"
#include "rpc/http/gateway/etcd_paths.h"
#include "rpc/http/io_stream.h"
#include "rpc/http/route_table.h"
#include "rpc/http/url.h"

namespace holdfast::rpc::http {

/// A request and its answer, as the routes see them.
class Http1Requests::UnderWay final : public kj::AsyncInputStream, public kj::HttpService::Response {
 public:
  UnderWay(Http1Requests& requests, kj::StringPtr url, const kj::HttpHeaders& headers,
           kj::AsyncInputStream& body, Response& response)
      : requests_(requests),
        body_(body),
        response_(response),
        is_message_stream_(takes_stream(path_of(normal_address(url.cStr())))),
        is_held_back_(Routes::asks_to_continue(headers)) {
    requests_.stream_.release_request();
    requests_.is_answering_ = true;
  }
  ~UnderWay() noexcept(false) {
    requests_.is_answering_ = false;
    requests_.is_streaming_ = false;
    requests_.client_.is_polling = false;
    end_of_body();
    if (requests_.is_closing_) requests_.stream_.end_reading();
  }
  KJ_DISALLOW_COPY(UnderWay);

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t least, std::size_t most) override {
    if (std::exchange(is_held_back_, false)) requests_.stream_.write_now("HTTP/1.1 100 Continue\r\n\r\n");
    requests_.is_reading_body_ = !is_message_stream_;
    return body_.tryRead(buffer, least, most)
        .then(
            [this, least](std::size_t bytes) {
              if (bytes < least || is_message_stream_) end_of_body();
              return bytes;
            },
            [this](kj::Exception&& exception) -> std::size_t {
              requests_.is_body_malformed_ = exception.getType() == kj::Exception::Type::FAILED;
              kj::throwFatalException(kj::mv(exception));
            });
  }
  kj::Maybe<std::uint64_t> tryGetLength() override { return body_.tryGetLength(); }

  kj::Own<kj::AsyncOutputStream> send(unsigned status, kj::StringPtr text, const kj::HttpHeaders& headers,
                                      kj::Maybe<std::uint64_t> length) override {
    requests_.is_streaming_ = length == nullptr;
    requests_.is_reading_body_ = false;
    // Of a body that was not asked for nobody knows whether it comes.
    if (is_held_back_ || status == 413) requests_.is_closing_ = true;
    return response_.send(status, text, headers, length);
  }
  kj::Own<kj::WebSocket> acceptWebSocket(const kj::HttpHeaders& headers) override {
    requests_.is_closing_ = true;
    return response_.acceptWebSocket(headers);
  }

 private:
  void end_of_body() {
    requests_.is_reading_body_ = false;
    requests_.stream_.release_request();
  }

  Http1Requests& requests_;
  kj::AsyncInputStream& body_;
  Response& response_;
  const bool is_message_stream_;  // the service charges the incomplete message itself
  bool is_held_back_;             // the caller waits to be told that the body may come
};

void Http1Requests::close() {
  is_closing_ = true;
  if (!is_answering_) stream_.end_reading();
}

kj::Promise<void> Http1Requests::request(kj::HttpMethod verb, kj::StringPtr url,
                                         const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                                         Response& response) {
  if (is_closing_) return KJ_EXCEPTION(DISCONNECTED, "a request after the last one");
  is_closing_ = says(headers, kj::HttpHeaderId::CONNECTION, "close") || stream_.is_http_1_0();
  is_routed_ = true;
  auto under_way = kj::heap<UnderWay>(*this, url, headers, body, response);
  // Two lengths: another server on the way may have gone by the other one.
  if (headers.get(kj::HttpHeaderId::TRANSFER_ENCODING) != nullptr &&
      headers.get(kj::HttpHeaderId::CONTENT_LENGTH) != nullptr) {
    is_closing_ = true;
    auto refused = send_rejection(*under_way, client_.headers, error_format_of(url.cStr()), 400,
                                  "both Content-Length and Transfer-Encoding are given");
    return refused.attach(kj::mv(under_way));
  }
  if (has_client_ended_) start_grace_period();
  auto answered = routes_.request(verb, url, headers, *under_way, *under_way);
  return answered
      .then([this] {
        is_routed_ = false;
        stream_.finish_request();
      })
      .attach(kj::mv(under_way));
}

unsigned Http1Requests::status_of(const kj::Exception& exception) const {
  // KJ rejects an invalid Content-Length or Transfer-Encoding before it calls request().
  return !is_routed_ || is_body_malformed_ ? 400 : routes_.status_of(exception);
}

void Http1Requests::client_ended() {
  if (!std::exchange(has_client_ended_, true) && is_answering_) start_grace_period();
}

void Http1Requests::start_grace_period() {
  grace_period_ = client_.timer.afterDelay(kPollAfterEnd)
                      .then([this]() -> kj::Promise<void> {
                        if (client_.is_polling) return kj::READY_NOW;
                        return client_.timer.afterDelay(kAfterEnd - kPollAfterEnd);
                      })
                      .then([this] {
                        if (is_answering_) abandon_();
                      })
                      .eagerlyEvaluate(nullptr);
}

namespace {

// A client that closes an idle connection itself, as most do after a minute or two, never meets a server that
// does so while a request is on its way.
constexpr kj::Duration kIdleTime = 10 * kj::MINUTES;
constexpr kj::Duration kHeaderTime = 15 * kj::SECONDS;

/// By hand, for what the server does not see as a request: one in plaintext where TLS is required, or with
/// headers that it does not read to their end.
std::string raw_rejection(ErrorFormat format, unsigned status, std::string_view why) {
  const std::string body = rejection_body(format, status, why);
  return "HTTP/1.1 " + std::to_string(status) + " " + reason_phrase(status).cStr() +
         "\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: " +
         std::to_string(body.size()) + "\r\n\r\n" + body;
}

}  // namespace

class HttpConnection::Impl final : private kj::HttpServerErrorHandler,
                                   private kj::HttpServerCallbacks,
                                   private kj::TaskSet::ErrorHandler {
 public:
  Impl(net::EventLoop& loop, ServiceContext& context, net::Socket socket, const Access& access,
       const std::shared_ptr<const Caller>& caller, Callback<void()> closed)
      : loop_(loop),
        closed_(std::move(closed)),
        stream_(std::move(socket), [this](const std::optional<Error>& why) { ended(why); }),
        client_{context,
                loop.timer(),
                Routes::headers(),
                caller,
                kj::refcounted<ClientConnection>(context, caller, Protocol::kHttp),
                access,
                stream_.accounts()},
        requests_(client_, stream_, [this] { abort(); }),
        server_(loop.timer(), Routes::headers(), requests_, settings()) {
    client_.http1_stream = &stream_;
    serving_->add(server_.listenHttpCleanDrain(stream_).then([this](bool) { finish(); },
                                                             [this](kj::Exception&&) { finish(); }));
  }

  std::uint64_t received() const { return stream_.reads(); }
  bool owes_answers() const { return requests_.owes_answer() || stream_.unsent() > 0; }
  void stop() {
    client_.is_stopping = true;
    client_.gone.fire();
    requests_.close();
  }
  bool reject_partial_request() {
    if (!requests_.is_reading_body()) return false;
    abort_with(503, kTooManyPartialRequests);
    return true;
  }

 private:
  kj::HttpServerSettings settings() {
    kj::HttpServerSettings settings;
    settings.headerTimeout = kHeaderTime;
    settings.pipelineTimeout = kIdleTime;
    settings.errorHandler = *this;
    settings.callbacks = *this;
    return settings;
  }

  ErrorFormat error_format() const { return error_format_of(stream_.oldest_target()); }

  kj::Promise<void> reject(kj::HttpService::Response& response, unsigned status, kj::StringPtr why) {
    // KJ 1.x parses CONNECT, and fails in ways that depend on the headers. No route supports that method.
    if (stream_.oldest_request_line().starts_with("CONNECT")) {
      return send_rejection(response, client_.headers, error_format(), 501, "Unrecognized request method.");
    }
    return send_rejection(response, client_.headers, error_format(), status, why.cStr());
  }

  void ended(const std::optional<Error>& why) {
    requests_.client_ended();
    client_.gone.fire();
    if (why && stream_.was_refused()) return abort_with(400, "this port requires TLS; use https://");
    if (why) close_later();
  }

  /// Cancels the current request and closes the connection.
  void abort() {
    serving_.reset();
    stream_.end_reading();
    finish();
  }

  void finish() {
    stream_.finish([this] { close_later(); });
  }

  void abort_with(unsigned status, std::string_view why) {
    stream_.write_now(raw_rejection(error_format(), status, why));
    abort();
  }

  /// Not inside a call of the stream or a promise of the server.
  void close_later() {
    loop_.post(lifetime_.guard([this] {
      if (closed_) std::exchange(closed_, {})();
    }));
  }

  // --- kj::HttpServerErrorHandler, kj::HttpServerCallbacks, kj::TaskSet::ErrorHandler
  kj::Promise<void> handleClientProtocolError(kj::HttpHeaders::ProtocolError error,
                                              kj::HttpService::Response& response) override {
    return reject(response, error.statusCode, error.description);
  }
  kj::Promise<void> handleApplicationError(kj::Exception exception,
                                           kj::Maybe<kj::HttpService::Response&> response) override {
    if (exception.getType() == kj::Exception::Type::DISCONNECTED) return kj::READY_NOW;
    KJ_IF_MAYBE (answer, response) {
      return reject(*answer, requests_.status_of(exception), exception.getDescription());
    }
    // KJ offers no response until it has read the headers, and only their size can make that read fail.
    if (!requests_.is_routed() && !stream_.oldest_request_line().empty()) {
      stream_.write_now(raw_rejection(error_format(), kLargeHeaders, kHeadersTooLarge));
    }
    return kj::READY_NOW;  // an answer that was begun breaks off
  }
  kj::Promise<void> handleNoResponse(kj::HttpService::Response& response) override {
    return send_rejection(response, client_.headers, error_format(), 500, "the request produced no response");
  }
  void taskFailed(kj::Exception&&) override { close_later(); }
  bool shouldClose() override { return requests_.is_closing(); }

  net::EventLoop& loop_;
  Callback<void()> closed_;
  IoStream stream_;
  Client client_;
  Http1Requests requests_;
  kj::HttpServer server_;
  // A task takes a quarter of the memory of an eagerly evaluated promise.
  std::optional<kj::TaskSet> serving_{std::in_place, static_cast<kj::TaskSet::ErrorHandler&>(*this)};
  node::Lifetime lifetime_;
};

HttpConnection::HttpConnection(net::EventLoop& loop, ServiceContext& context, net::Socket socket,
                               const Access& access, const std::shared_ptr<const Caller>& caller,
                               Callback<void()> closed)
    : impl_(std::make_unique<Impl>(loop, context, std::move(socket), access, caller, std::move(closed))) {}
HttpConnection::~HttpConnection() = default;

std::uint64_t HttpConnection::received() const { return impl_->received(); }
bool HttpConnection::owes_answers() const { return impl_->owes_answers(); }
void HttpConnection::stop() { impl_->stop(); }
bool HttpConnection::reject_partial_requests(std::size_t /*bytes*/) {
  return impl_->reject_partial_request();
}

}  // namespace holdfast::rpc::http
