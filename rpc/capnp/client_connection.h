#pragma once

#include <kj/refcount.h>

#include <cstddef>
#include <memory>
#include <utility>

#include "rpc/service_context.h"
#include "rpc/write_order.h"

namespace holdfast::rpc {

/// One connection, as its calls see it.
struct ClientConnection final : public kj::Refcounted {
  ClientConnection(ServiceContext& context_in, std::shared_ptr<const Caller> caller_in, Protocol protocol_in)
      : context(context_in), caller(std::move(caller_in)), protocol(protocol_in), writes(context_in.loop) {}

  ServiceContext& context;
  const std::shared_ptr<const Caller> caller;
  const Protocol protocol;  ///< kHttp for /v1/, which calls this API
  WriteOrder writes;
  std::size_t indirect_watches = 0;  ///< open ones that go through the RPC system
};

}  // namespace holdfast::rpc
