#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "net/capnp/rpc_connection.h"
#include "net/connect.h"
#include "net/kj_time.h"
#include "schema/error.h"

namespace holdfast::server {

/// A starting member's connection to the client port of another member. The constructor and the calls run the
/// loop until they are done, and throw kj::Exception if the connection fails or a response is late.
class BlockingClient {
 public:
  /// `timeout` limits the connection attempt, and the time that the other member spends on each call.
  BlockingClient(net::EventLoop& loop, const Endpoint& endpoint, const net::Encryption& encryption,
                 milliseconds timeout, milliseconds response_timeout)
      : loop_(loop),
        timeout_(timeout),
        response_timeout_(response_timeout),
        connection_(loop.run_until(net::connect(loop, endpoint, timeout, encryption))) {}

  schema::Holdfast::Client& api() { return api_; }
  void set_token(std::string token) { token_ = std::move(token); }

  /// For a method without an outcome.
  template <typename Params, typename Results>
  capnp::Response<Results> send(capnp::Request<Params, Results> request) {
    kj::Promise<capnp::Response<Results>> response = request.send();
    return loop_.run_until(loop_.timer().timeoutAfter(net::to_kj(response_timeout_), kj::mv(response)));
  }

  /// Returns: the other member's error, or the value that `read` copies from the successful outcome.
  template <typename Request, typename Read>
  auto call(Request request, Read read) {
    auto header = request.initCall();
    header.setTimeoutMs(static_cast<std::uint32_t>(timeout_.count()));
    header.setToken(token_.c_str());
    const auto response = send(kj::mv(request));
    const auto outcome = response.getOutcome();
    using Copied = Result<decltype(read(outcome.getOk()))>;
    return outcome.isError() ? Copied(fail(read_error(outcome.getError()))) : Copied(read(outcome.getOk()));
  }

 private:
  net::EventLoop& loop_;
  const milliseconds timeout_;
  const milliseconds response_timeout_;
  net::RpcConnection connection_;
  schema::Holdfast::Client api_ = connection_.bootstrap().castAs<schema::Holdfast>();
  std::string token_;
};

}  // namespace holdfast::server
