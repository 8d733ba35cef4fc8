#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/result.h"
#include "rpc/call_options.h"
#include "rpc/protocol_context.h"
#include "rpc/protocols/capnp/api_method.h"
#include "rpc/protocols/http/origin.h"
#include "rpc/protocols/http/transport/channel.h"
#include "rpc/protocols/http/transport/request.h"
#include "rpc/write_order.h"
#include "schema/api.capnp.h"

/// HTTP on the clients' port.
namespace holdfast::rpc::http {

/// The credentials in a request's Authorization header.
struct Authorization {
  bool is_basic = false;
  std::string text = {};  ///< "USER:PASSWORD" for Basic, and otherwise a token
};

/// A handler's view of the client of one request. Thread: the loop's.
struct Client {
  ProtocolContext& context;
  Channel& channel;
  const Access& access;
  WriteOrder& writes;                    ///< of the connection
  std::shared_ptr<const Caller> caller;  ///< owners: its connection and its calls
  Authorization credentials;             ///< empty unless the route's login policy accepts them
  const char* allowed_origin;            ///< the result of allowed_origin(), for gateway_headers()
  std::uint32_t max_heartbeat_ms = 0;    ///< from the header of a request for a stream; zero: absent
  bool is_queued = false;                ///< the watches of the stream must wait for Overload::when_turn()
  std::shared_ptr<ReadTrace> trace = std::make_shared<ReadTrace>();  ///< see CallOptions
  std::string name = {};  ///< from the header of a request for a stream, for the list of watchers
  std::string host = {};  ///< the Host header, if the request concerns etcd's list of members

  /// The options of calls that are made for this client.
  CallOptions options() const {
    CallOptions options;
    options.caller = caller;
    options.protocol = Protocol::kHttp;
    options.trace = trace;
    return options;
  }

  /// The same for a call of Holdfast's own API, which can carry a token.
  CallOptions options(schema::Call::Reader call) const {
    CallOptions options = read_options(call);
    options.caller = call.hasToken() ? context.gate.with_token(caller, call.getToken().cStr()) : caller;
    options.protocol = Protocol::kHttp;
    options.trace = trace;
    return options;
  }

  /// The number of connections of the client's account, for the decisions of Overload. A Basic password is
  /// not verified here, because a request with a wrong password cannot keep its connection.
  std::size_t account_connections() const {
    if (context.overload.excess_connections() == 0) return SIZE_MAX;
    const std::string& text = credentials.text;
    const UserId user = credentials.is_basic ? context.gate.table().id_of(text.substr(0, text.find(':')))
                                             : context.gate.user_of(*context.gate.with_token(caller, text));
    return context.accounts.connections_of(user, *caller);
  }

  /// Errors: kOverloaded if the connection or the member has no capacity for another waiting request.
  Result<void> check_wait_limit() { return channel.is_http1() ? admit_stream() : channel.check_wait_limit(); }
  /// `can_wait`: the stream has watches, and supports is_queued.
  /// Errors: kOverloaded if the member has no capacity for another stream.
  Result<void> admit_stream(bool can_wait = false) {
    Result<void> admitted =
        channel.is_http1() ? context.overload.admit_waiting_request(account_connections()) : Result<void>();
    if (admitted && can_wait) {
      const auto turn = context.overload.admit_watches();
      is_queued = turn && *turn == Overload::Turn::kLater;
      if (!turn) admitted = fail(turn.error());
    }
    if (!admitted) channel.close_after_response();
    return admitted;
  }
};

}  // namespace holdfast::rpc::http
