#pragma once

#include <map>

#include "base/counters.h"
#include "base/logging.h"
#include "net/listener.h"
#include "rpc/service_context.h"
#include "server/client_connections.h"
#include "server/memory_plan.h"

namespace holdfast::server {

/// The periodic work for the accounts: divides the clients' memory pool, closes connections near the limit,
/// and updates the rates, the warnings and the traffic history. Thread: the loop's.
class ClientMonitor {
 public:
  /// The arguments must outlive this object.
  ClientMonitor(rpc::ServiceContext& context, ClientConnections& connections, net::ConnectionCount& count,
                BufferBudgets& buffers, const MemoryPlan& plan, LogSink& logging)
      : context_(context),
        connections_(connections),
        count_(count),
        buffers_(buffers),
        plan_(plan),
        logging_(logging) {}

  /// Call this several times per second, outside of any connection's code.
  void check(Instant now);

  MemoryInUse memory_in_use() const;
  const Counter& closed_connections() const { return closed_; }

 private:
  enum class Cause { kIdle, kMemory };

  void divide_pool();
  void make_room(std::size_t previous_limit, Instant now);
  void log_closed(Cause cause, const std::map<const rpc::Account*, std::size_t>& closed, Instant now);

  rpc::ServiceContext& context_;
  ClientConnections& connections_;
  net::ConnectionCount& count_;
  BufferBudgets& buffers_;
  const MemoryPlan& plan_;
  LogSink& logging_;
  Instant next_update_ = Instant::min();
  std::map<Cause, Instant> next_log_lines_;
  Counter closed_;
};

}  // namespace holdfast::server
