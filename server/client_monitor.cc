#include "server/client_monitor.h"

#include <algorithm>

#include "state/memory_use.h"

namespace holdfast::server {

namespace {

constexpr std::chrono::seconds kAccountUpdateInterval{1};
constexpr std::chrono::seconds kClosedLogInterval{10};

}  // namespace

void ClientMonitor::check(Instant now) {
  const std::size_t previous_limit = count_.capacity();
  divide_pool();
  if (context_.overload.excess_connections() > 0) make_room(previous_limit, now);
  if (now >= next_update_) {
    next_update_ = now + kAccountUpdateInterval;
    connections_.settle();
    context_.limit_warnings.update(context_.member, now, logging_);
    context_.traffic.sample(now, context_.counters, context_.node.status().commit.value());
  }
  context_.accounts.advance(now);
}

MemoryInUse ClientMonitor::memory_in_use() const {
  return {state::full_memory_bytes(context_.node.machine().tables()), connections_.size(),
          connections_.memory_bytes(), context_.watch_budget.used_bytes()};
}

void ClientMonitor::divide_pool() {
  const ClientLimits current = client_limits(plan_, memory_in_use());
  count_.set_capacity(current.connections);
  context_.overload.set_connection_limit(current.connections);
  context_.watch_budget.set_limit(current.watch_bytes);
  buffers_.requests.set_limit(current.request_bytes);
  buffers_.responses.set_limit(current.response_bytes);
}

void ClientMonitor::make_room(std::size_t previous_limit, Instant now) {
  rpc::Overload& overload = context_.overload;
  const auto closed = connections_.close_idle(overload.excess_connections(), now);
  // A falling limit must leave a few free connections, or established clients would lock the operator out.
  const std::size_t limit = count_.capacity();
  if (const std::size_t kept = limit - limit / 50; limit < previous_limit && connections_.size() > kept)
    log_closed(Cause::kMemory, connections_.shed(connections_.size() - kept), now);
  std::size_t largest = 0;
  for (const auto& [key, account] : context_.accounts.accounts())
    largest = std::max(largest, account->held.connections);
  overload.set_largest_account(largest);
  for (const auto& [account, count] : closed) closed_.add(count);
  log_closed(Cause::kIdle, closed, now);
}

void ClientMonitor::log_closed(Cause cause, const std::map<const rpc::Account*, std::size_t>& closed,
                               Instant now) {
  Instant& next_line = next_log_lines_.try_emplace(cause, now).first->second;
  if (closed.empty() || now < next_line) return;
  next_line = now + kClosedLogInterval;
  const auto& [account, count] =
      *std::ranges::max_element(closed, {}, [](const auto& one) { return one.second; });
  logging_.write(LogLevel::kWarn, cause == Cause::kIdle ? "idle_connections_closed" : "connections_shed",
                 {{"account", rpc::shortened(context_.accounts.name_of_account(*account))},
                  {"closed", count},
                  {"connections", account->held.connections},
                  {"limit", context_.overload.connection_limit()}});
}

}  // namespace holdfast::server
