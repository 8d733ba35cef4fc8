#include "rpc/protocol_context.h"

#include <utility>

#include "rpc/service_context.h"

namespace holdfast::rpc {

ProtocolContext::ProtocolContext(ServiceContext& service)
    : CallLayer(service),
      loop(service.loop),
      identity(service.identity),
      limits(service.limits),
      answers(service.answers),
      read_fence(service.read_fence),
      gate(service.gate),
      accounts(service.accounts),
      watch_budget(service.watch_budget),
      overload(service.overload),
      slow_calls(service.slow_calls),
      watches(service.watches),
      cluster_monitor(service.cluster_monitor),
      views(service.views),
      counters(service.counters),
      traffic(service.traffic),
      audit(service.audit),
      newest_changes(service.node),
      node_(service.node),
      server_(service.server) {}

BufferUse ProtocolContext::response_budget() const {
  if (server_.buffer_use) {
    for (BufferUse& use : server_.buffer_use()) {
      if (use.kind == "responses") return std::move(use);
    }
  }
  return {.kind = "responses", .limit_bytes = SIZE_MAX};
}

}  // namespace holdfast::rpc
