#pragma once

#include "rpc/protocols/http/handlers.h"

namespace holdfast::rpc::consul {

/// The entry point of this module, for http::Access::consul.
const http::ConsulApi& api();

}  // namespace holdfast::rpc::consul
