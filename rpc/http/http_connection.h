#pragma once

#include <kj/compat/http.h>

#include <cstdint>
#include <memory>

#include "base/callback.h"
#include "net/event_loop.h"
#include "net/served_connection.h"
#include "net/socket.h"
#include "rpc/http/client.h"
#include "rpc/http/io_stream.h"
#include "rpc/http/origin.h"
#include "rpc/http/routes.h"
#include "rpc/service_context.h"

namespace holdfast::rpc::http {

/// The requests of one connection in HTTP/1.1, one at a time, on their way to the routes: when the connection
/// ends, and what becomes of a request whose caller goes.
class Http1Requests final : public kj::HttpService {
 public:
  /// `abandon` cancels the current request and closes the connection.
  Http1Requests(Client& client, IoStream& stream, Callback<void()> abandon)
      : client_(client), stream_(stream), abandon_(std::move(abandon)), routes_(client) {}

  kj::Promise<void> request(kj::HttpMethod verb, kj::StringPtr url, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body, Response& response) override;

  /// The client has closed its side. Each remaining request gets a short time to finish.
  void client_ended();
  /// The connection ends with the request under way, at once if there is none.
  void close();
  bool is_closing() const { return is_closing_; }
  /// Of requests that have an end of their own.
  bool owes_answer() const { return is_answering_ && !is_streaming_; }
  /// The current request has had no effect and no response, because its body is still arriving.
  bool is_reading_body() const { return is_reading_body_; }
  /// The routes have received the current request, and have not completed it successfully.
  bool is_routed() const { return is_routed_; }
  /// The response status for the current request, which has failed with `exception`.
  unsigned status_of(const kj::Exception& exception) const;

 private:
  class UnderWay;

  void start_grace_period();

  Client& client_;
  IoStream& stream_;
  Callback<void()> abandon_;
  Routes routes_;
  kj::Promise<void> grace_period_ = nullptr;

  bool has_client_ended_ = false;
  bool is_closing_ = false;
  bool is_answering_ = false;
  bool is_routed_ = false;
  bool is_body_malformed_ = false;
  bool is_reading_body_ = false;
  bool is_streaming_ = false;  // the answer under way has no length
};

/// A connection that speaks HTTP/1.1: etcd's JSON gateway, Holdfast's own methods, health and metrics, each
/// under its paths.
class HttpConnection final : public net::ServedConnection {
 public:
  /// `closed` runs once, when the connection is over;
  /// it may destroy this. `context` and `loop` outlive the connection.
  HttpConnection(net::EventLoop& loop, ServiceContext& context, net::Socket socket, const Access& access,
                 const std::shared_ptr<const Caller>& caller, Callback<void()> closed);
  ~HttpConnection() override;

  std::uint64_t received() const override;
  bool owes_answers() const override;
  /// Requests under way are answered, with `Connection: close`; streams end.
  void stop() override;
  /// Responds with status 503 and closes the connection.
  bool reject_partial_requests(std::size_t bytes) override;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::rpc::http
