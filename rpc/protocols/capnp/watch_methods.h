#pragma once

#include "rpc/protocols/capnp/api_method.h"

namespace holdfast::rpc {

kj::Promise<void> watch_config(ClientConnection& connection, RawContext context);
kj::Promise<void> watch_registry(ClientConnection& connection, RawContext context);

}  // namespace holdfast::rpc
