#include "rpc/protocols/http/transport/http2_connection.h"

#include <utility>

namespace holdfast::rpc::http {

/// Owns a request while its stream is open.
class Http2Connection::Exchange final : public net::Http2Exchange {
 public:
  Exchange(kj::Own<Http2Request> request, kj::TaskSet& abandoned)
      : request_(kj::mv(request)), abandoned_(abandoned) {}
  ~Exchange() noexcept override {
    auto rest = request_->leave();
    KJ_IF_MAYBE (promise, rest) abandoned_.add(promise->attach(kj::mv(request_)));
  }

 private:
  void received(std::string_view bytes) override { request_->received(bytes); }
  void request_ended() override { request_->request_ended(); }
  std::size_t fill(std::span<char> room, bool& ended) override { return request_->fill(room, ended); }
  void refuse() override { request_->refuse(); }
  bool lasts() const override { return request_->is_streaming(); }
  void stop() override { request_->stop(); }

  kj::Own<Http2Request> request_;
  kj::TaskSet& abandoned_;
};

Http2Connection::Http2Connection(net::EventLoop& loop, net::Socket socket, std::unique_ptr<Service> service,
                                 CreateGrpc create_grpc, std::size_t max_message_bytes,
                                 Callback<void()> closed)
    : loop_(loop), closed_(std::move(closed)), service_(std::move(service)), accounts_(socket.accounts()) {
  net::Http2Service& http = *this;
  grpc_ = create_grpc(http);
  connection_.emplace(
      std::move(socket), *grpc_, max_message_bytes,
      [this] { loop_.post(lifetime_.guard([this] { ended(); })); }, &http);
}

std::unique_ptr<net::Http2Exchange> Http2Connection::open(net::Http2Stream& stream,
                                                          const net::HttpHead& head) {
  auto request = kj::heap<Http2Request>(*service_, loop_.timer(), accounts_, turns_, stream, head);
  return std::make_unique<Exchange>(kj::mv(request), abandoned_);
}

void Http2Connection::stop() {
  if (connection_) connection_->stop();
}

void Http2Connection::ended() {
  received_ = connection_->received();
  connection_.reset();
  const auto close = [this] { std::exchange(closed_, {})(); };
  done_ = abandoned_.onEmpty()
              .then([this, close] { loop_.post(lifetime_.guard(close)); })
              .eagerlyEvaluate(nullptr);
}

}  // namespace holdfast::rpc::http
