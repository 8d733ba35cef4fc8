#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <unordered_map>

#include "base/counters.h"

namespace holdfast::rpc {

namespace etcd {
struct Method;
}

/// The calls of one method that this member received from clients.
struct CallCounters {
  Counter succeeded;
  Counter failed;   ///< rejected, or failed without effect
  Counter unknown;  ///< may have taken effect
  Counter slow;     ///< see SlowCalls
  Durations durations;
};

/// The calls of one gRPC method, counted like gRPC's usual interceptors do. See
/// rpc/protocols/etcd/counted_call.h.
struct GrpcCounters {
  Counter started;
  Counter messages_received, messages_sent;
  std::array<Counter, 17> handled;  ///< by gRPC status code
  Durations durations;
};

/// The request metrics of a member. Thread: only the loop's thread updates them.
struct Counters {
  static constexpr std::size_t kMostMethods = 96;

  std::array<CallCounters, kMostMethods> calls;  ///< by the index of the alternative in rpc::Request
  Counter calls_of_members;                      ///< forwarded to this member

  /// The message of the last write that this leader rejected for a full disk or quota. Its reader clears it.
  std::string last_rejection;

  Counter healthy, unhealthy;  ///< responses to GET /health

  std::unordered_map<const etcd::Method*, GrpcCounters> grpc;
  Counter grpc_bytes_received, grpc_bytes_sent;  ///< of messages, including their length prefixes
};

}  // namespace holdfast::rpc
