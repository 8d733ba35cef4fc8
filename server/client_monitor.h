#pragma once

#include "base/counters.h"
#include "base/logging.h"
#include "rpc/service_context.h"
#include "server/client_connections.h"

namespace holdfast::server {

/// The periodic work for the accounts: closes idle connections near the limit, and updates the rates, the
/// warnings and the traffic history. Thread: the loop's.
class ClientMonitor {
 public:
  /// The arguments must outlive this object.
  ClientMonitor(rpc::ServiceContext& context, ClientConnections& connections, LogSink& logging)
      : context_(context), connections_(connections), logging_(logging) {}

  /// Call this several times per second, outside of any connection's code.
  void check(Instant now);

  const Counter& closed_connections() const { return closed_; }

 private:
  void make_room(Instant now);

  rpc::ServiceContext& context_;
  ClientConnections& connections_;
  LogSink& logging_;
  Instant next_update_ = Instant::min();
  Instant next_log_line_ = Instant::min();
  Counter closed_;
};

}  // namespace holdfast::server
