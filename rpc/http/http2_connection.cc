#include "rpc/http/http2_connection.h"

#include <utility>

#include "rpc/http/routes.h"

namespace holdfast::rpc::http {

/// A request as long as its stream is open.
class Http2Requests::Exchange final : public net::Http2Exchange {
 public:
  Exchange(Http2Requests& requests, kj::Own<Http2Request> request)
      : requests_(requests), request_(kj::mv(request)) {}
  ~Exchange() noexcept override { requests_.let_go(kj::mv(request_)); }

 private:
  void received(std::string_view bytes) override { request_->received(bytes); }
  void request_ended() override { request_->request_ended(); }
  std::size_t fill(std::span<char> room, bool& ended) override { return request_->fill(room, ended); }
  void refuse() override { request_->refuse(); }
  bool lasts() const override { return request_->is_streaming(); }
  void stop() override { request_->stop(); }

  Http2Requests& requests_;
  kj::Own<Http2Request> request_;
};

std::unique_ptr<net::Http2Exchange> Http2Requests::open(net::Http2Stream& stream, const net::HttpHead& head) {
  if (!client_) {
    client_.emplace(Client{context_, timer_, Routes::headers(), caller_,
                           kj::refcounted<ClientConnection>(context_, caller_, Protocol::kHttp), access_,
                           accounts_});
  }
  return std::make_unique<Exchange>(*this, kj::heap<Http2Request>(*client_, turns_, stream, head));
}

void Http2Requests::let_go(kj::Own<Http2Request> request) {
  auto rest = request->leave();
  KJ_IF_MAYBE (promise, rest) {
    left_.add(promise->attach(kj::mv(request)));
  }
}

Http2Connection::Http2Connection(net::EventLoop& loop, ServiceContext& context, net::Socket socket,
                                 const Access& access, const std::shared_ptr<const Caller>& caller,
                                 Callback<void()> closed)
    : loop_(loop),
      closed_(std::move(closed)),
      requests_(context, loop.timer(), caller, access, socket.accounts()),
      grpc_(context, caller, access.is_encrypted, &requests_, socket.accounts()) {
  connection_.emplace(
      std::move(socket), grpc_, etcd::max_message_bytes(context.limits),
      [this] { loop_.post(lifetime_.guard([this] { ended(); })); }, &requests_);
}

void Http2Connection::stop() {
  if (connection_) connection_->stop();
}

void Http2Connection::ended() {
  received_ = connection_->received();
  connection_.reset();
  const auto close = [this] { std::exchange(closed_, {})(); };
  done_ = requests_.when_done()
              .then([this, close] { loop_.post(lifetime_.guard(close)); })
              .eagerlyEvaluate(nullptr);
}

}  // namespace holdfast::rpc::http
