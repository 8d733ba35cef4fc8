#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>

#include <string>
#include <string_view>

#include "rpc/http/client.h"
#include "rpc/http/v1/native_methods.h"

namespace holdfast::rpc::http {

/// Serves a method that has a watcher parameter. The results become the event `started`, and each call of the
/// watcher becomes an event with the name of the watcher's method.
kj::Promise<void> stream_events(Client& client, const NativeMethod& method, std::string_view body,
                                const std::string& token, kj::HttpService::Response& response);

}  // namespace holdfast::rpc::http
