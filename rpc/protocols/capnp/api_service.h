#pragma once

#include <capnp/capability.h>

#include <cstdint>

#include "net/capnp/direct_calls.h"
#include "rpc/protocols/capnp/api_method.h"
#include "rpc/protocols/capnp/client_connection.h"
#include "schema/api.capnp.h"

namespace holdfast::rpc {

/// One interface of the API, Config say, for one connection: its methods are those of api_method.h.
class ApiService final : public capnp::Capability::Server {
 public:
  ApiService(kj::Own<ClientConnection> connection, std::uint64_t interface_id, Reach reach)
      : connection_(kj::mv(connection)), interface_id_(interface_id), reach_(reach) {}

  DispatchCallResult dispatchCall(std::uint64_t interface_id, std::uint16_t method,
                                  RawContext context) override;
  /// The same for a call that came past the RPC system.
  kj::Promise<void> dispatch_direct(std::uint64_t interface_id, std::uint16_t method, RawContext context,
                                    net::DirectCall& direct);

 private:
  kj::Promise<void> dispatch(std::uint64_t interface_id, std::uint16_t method, RawContext context,
                             net::DirectCall* direct);

  kj::Own<ClientConnection> connection_;
  const std::uint64_t interface_id_;
  const Reach reach_;
};

/// What a connection is offered: schema::Holdfast and its services.
net::Offer offer_api(kj::Own<ClientConnection> connection);

}  // namespace holdfast::rpc
