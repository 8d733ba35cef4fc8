#pragma once

#include <kj/async.h>

#include <string>
#include <string_view>

#include "rpc/protocols/http/client.h"
#include "rpc/protocols/http/errors.h"
#include "rpc/protocols/http/v1/native_methods.h"

namespace holdfast::rpc::http {

/// Serves a method whose response is one JSON object or a file. A `token` that is not empty replaces the
/// token in the body. All other arguments outlive the promise. Dropping the promise cancels the call.
kj::Promise<void> serve_call(Client& client, const NativeMethod& method, std::string_view body,
                             const std::string& token, Response& response);

}  // namespace holdfast::rpc::http
