#pragma once

#include <functional>

#include "net/alarm.h"
#include "net/event_loop.h"
#include "node/membership/membership_manager.h"
#include "peer/transport.h"
#include "server/options/options.h"
#include "server/start/member_count.h"
#include "server/start/option_warnings.h"

namespace holdfast::server {

/// Connects a node::MembershipManager to the event loop, the peer transport and the member count file.
class MembershipRunner {
 public:
  /// The references must outlive the runner. `leave` is MembershipManager::Ports::leave.
  MembershipRunner(const Options& options, node::MemberReport self, net::EventLoop& loop, node::Node& node,
                   peer::Transport& transport, LogSink& logging, std::function<void()> leave);

  node::MembershipManager& manager() { return manager_; }

 private:
  void schedule_tick(net::EventLoop& loop, const node::Node& node, bool is_automatic);

  MemberCount count_;
  OptionWarnings warnings_;
  node::MembershipManager manager_;
  net::Alarm alarm_;
};

}  // namespace holdfast::server
