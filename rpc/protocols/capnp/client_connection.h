#pragma once

#include <kj/refcount.h>

#include <cstddef>
#include <memory>
#include <utility>

#include "rpc/protocol_context.h"
#include "rpc/write_order.h"

namespace holdfast::rpc {

/// One connection, as its calls see it.
struct ClientConnection final : public kj::Refcounted {
  ClientConnection(ProtocolContext& context_in, std::shared_ptr<const Caller> caller_in)
      : context(context_in), caller(std::move(caller_in)), writes(context_in.loop) {}

  ProtocolContext& context;
  const std::shared_ptr<const Caller> caller;
  WriteOrder writes;
  std::size_t indirect_watches = 0;  ///< open ones that go through the RPC system
};

}  // namespace holdfast::rpc
