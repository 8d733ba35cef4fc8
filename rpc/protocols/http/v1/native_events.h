#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>

#include <string>
#include <string_view>

#include "rpc/protocols/http/client.h"
#include "rpc/protocols/http/v1/native_methods.h"

namespace holdfast::rpc::http {

/// Serves config/watch or registry/watch. The method's results become the event `started`, and the other
/// events are named after the methods of its watcher. `body` and `token` are read before the function
/// returns.
kj::Promise<void> stream_events(Client& client, const NativeMethod& method, std::string_view body,
                                const std::string& token, Response& response);

}  // namespace holdfast::rpc::http
