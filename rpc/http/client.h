#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>
#include <kj/timer.h>

#include <memory>

#include "net/socket.h"
#include "rpc/call_options.h"
#include "rpc/http/origin.h"
#include "rpc/service_context.h"
#include "schema/api.capnp.h"

/// HTTP on the clients' port.
namespace holdfast::rpc::http {

/// Who asks, as the services behind the paths see it: a connection in HTTP/1.1, or a request in HTTP/2.
/// Thread: the loop's.
struct Client {
  ServiceContext& context;
  kj::Timer& timer;
  const kj::HttpHeaderTable& headers;
  std::shared_ptr<const Caller> caller;  ///< owners: its connection and its calls
  schema::Holdfast::Client api;          ///< Holdfast's own, as a Cap'n Proto client would have it
  kj::ForkedPromise<void> gone;  ///< done when the caller has gone, or this member stops: streams end then
  Access access = {};
  net::BufferAccounts accounts = {};  ///< of its connection
  bool is_stopping = false;           ///< this member

  /// Of calls that are made for it.
  CallOptions options() const {
    CallOptions options;
    options.caller = caller;
    options.protocol = Protocol::kHttp;
    return options;
  }
};

// What answers under the paths of each. The client outlives them. Only kj::Own destroys all of such a
// service.
kj::Own<kj::HttpService> etcd_gateway(Client& client);  ///< /v3/..., /v3beta/...
kj::Own<kj::HttpService> native_api(Client& client);    ///< /v1/...
kj::Own<kj::HttpService> health_pages(Client& client);  ///< /version, /health, /livez, /readyz
kj::Own<kj::HttpService> metrics_page(Client& client);  ///< /metrics
kj::Own<kj::HttpService> targets_page(Client& client);  ///< /prometheus/sd

}  // namespace holdfast::rpc::http
