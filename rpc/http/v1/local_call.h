#pragma once

#include <capnp/dynamic.h>
#include <capnp/message.h>

#include "rpc/capnp/client_connection.h"

namespace holdfast::rpc::http {

/// The method's service, such as Config, as a capability.
capnp::DynamicCapability::Client service_of(ClientConnection& connection,
                                            capnp::InterfaceSchema::Method method);

/// Calls a method of the Cap'n Proto API in this process. `connection` outlives the promise, and dropping the
/// promise cancels the call. Where possible, the call bypasses the capability, whose promises take more than
/// 3 KiB for as long as the call waits.
kj::Promise<capnp::Response<capnp::DynamicStruct>> call_locally(ClientConnection& connection,
                                                                capnp::InterfaceSchema::Method method,
                                                                kj::Own<capnp::MallocMessageBuilder> params);

}  // namespace holdfast::rpc::http
