#pragma once

#include "rpc/protocols/capnp/api_method.h"

namespace holdfast::rpc {

kj::Promise<void> answer_backup(ClientConnection& connection, RawContext context);

}  // namespace holdfast::rpc
