#include "server/client_monitor.h"

#include <algorithm>

namespace holdfast::server {

namespace {

constexpr std::chrono::seconds kAccountUpdateInterval{1};
constexpr std::chrono::seconds kClosedLogInterval{10};

}  // namespace

void ClientMonitor::check(Instant now) {
  if (context_.overload.excess_connections() > 0) make_room(now);
  if (now >= next_update_) {
    next_update_ = now + kAccountUpdateInterval;
    connections_.settle();
    context_.limit_warnings.update(context_.member, now, logging_);
    context_.traffic.sample(now, context_.counters, context_.node.status().commit.value());
  }
  context_.accounts.advance(now);
}

void ClientMonitor::make_room(Instant now) {
  rpc::Overload& overload = context_.overload;
  const auto closed = connections_.close_idle(overload.excess_connections(), now);
  std::size_t largest = 0;
  for (const auto& [key, account] : context_.accounts.accounts())
    largest = std::max(largest, account->held.connections);
  overload.set_largest_account(largest);
  if (closed.empty()) return;
  for (const auto& [account, count] : closed) closed_.add(count);
  if (now < next_log_line_) return;
  next_log_line_ = now + kClosedLogInterval;
  const auto& [account, count] =
      *std::ranges::max_element(closed, {}, [](const auto& one) { return one.second; });
  logging_.write(LogLevel::kWarn, "idle_connections_closed",
                 {{"account", rpc::shortened(context_.accounts.name_of_account(*account))},
                  {"closed", count},
                  {"connections", account->held.connections},
                  {"limit", overload.connection_limit()}});
}

}  // namespace holdfast::server
