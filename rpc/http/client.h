#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>
#include <kj/timer.h>

#include <cstdint>
#include <memory>

#include "base/result.h"
#include "net/socket.h"
#include "rpc/call_options.h"
#include "rpc/capnp/api_method.h"
#include "rpc/capnp/client_connection.h"
#include "rpc/http/origin.h"
#include "rpc/service_context.h"
#include "schema/api.capnp.h"

/// HTTP on the clients' port.
namespace holdfast::rpc::http {

class IoStream;

/// A kj::ForkedPromise and its fulfiller, which take 1 KiB and are therefore created only when needed.
class LazySignal {
 public:
  kj::Promise<void> addBranch() {
    if (has_fired_) return kj::READY_NOW;
    if (!fulfiller_) {
      auto pair = kj::newPromiseAndFulfiller<void>();
      fulfiller_ = kj::mv(pair.fulfiller);
      fired_ = pair.promise.fork();
    }
    return fired_.addBranch();
  }
  void fire() {
    has_fired_ = true;
    if (fulfiller_) fulfiller_->fulfill();
  }

 private:
  bool has_fired_ = false;
  kj::Own<kj::PromiseFulfiller<void>> fulfiller_;
  kj::ForkedPromise<void> fired_ = nullptr;
};

/// Implemented by a transport that limits how many requests of a connection are processed at a time.
class WaitingRequest {
 public:
  /// Errors: kOverloaded if the connection has reached its limit on waiting requests.
  virtual Result<void> check_wait_limit() const = 0;
  /// Gives the request's turn to another request. Idempotent.
  virtual void start_waiting() = 0;

 protected:
  ~WaitingRequest() = default;
};

/// The client of a request, as handlers see it. HTTP/1.1 has one per connection, and HTTP/2 has one per
/// request. Thread: the loop's.
struct Client {
  ServiceContext& context;
  kj::Timer& timer;
  const kj::HttpHeaderTable& headers;
  std::shared_ptr<const Caller> caller;  ///< owners: its connection and its calls
  kj::Own<ClientConnection> connection;  ///< for calls of the Cap'n Proto API
  Access access = {};
  net::BufferAccounts accounts = {};  ///< of its connection
  WaitingRequest* waiting = nullptr;  ///< null in HTTP/1.1
  LazySignal gone = {};               ///< fires when the client disconnects or this member stops
  bool is_stopping = false;           ///< this member
  bool is_polling = false;  ///< the request only waits for a change, so it is cancelled early on disconnect
  bool is_shed = false;     ///< the request was rejected for overload, so an HTTP/1.1 connection closes
  std::uint32_t max_heartbeat_ms = 0;  ///< from the header of a request for a stream; zero: absent
  IoStream* http1_stream = nullptr;    ///< for the upgrade to a WebSocket; null in HTTP/2

  /// The options of calls that are made for this client.
  CallOptions options() const {
    CallOptions options;
    options.caller = caller;
    options.protocol = Protocol::kHttp;
    return options;
  }

  /// The same for a call of Holdfast's own API, which can carry a token.
  CallOptions options(schema::Call::Reader call) const {
    CallOptions options = read_options(call);
    options.caller = call.hasToken() ? context.gate.with_token(caller, call.getToken().cStr()) : caller;
    options.protocol = Protocol::kHttp;
    return options;
  }

  /// Errors: kOverloaded if the connection or the member has no capacity for another waiting request.
  Result<void> check_wait_limit() {
    return waiting ? waiting->check_wait_limit() : admit_stream(/*has_watches=*/false);
  }
  /// Errors: kOverloaded if the member has no capacity for another stream.
  Result<void> admit_stream(bool has_watches) {
    Result<void> admitted = http1_stream ? context.overload.admit_waiting_request() : Result<void>();
    if (admitted && has_watches) admitted = context.overload.admit_watches(context.loop.now());
    is_shed = !admitted;
    return admitted;
  }
  /// Marks the request as waiting for an event, so that it does not delay other requests of its connection.
  void start_waiting() {
    if (waiting) waiting->start_waiting();
  }
};

}  // namespace holdfast::rpc::http
