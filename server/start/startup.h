#pragma once

#include "server/start/boot.h"
#include "server/start/lobby.h"

namespace holdfast::server {

/// Performs the actions of a Planner until it has chosen a member, and runs the event loop meanwhile.
/// Returns: the open data directory, for begin(). Errors: the planner's refusal, or that of a failed action.
Result<Disk> start_up(const Options& options, const Restart& restart, const PortEncryption& encryption,
                      net::EventLoop& loop, DiskPorts ports, ServiceManager& manager, LogSink& logging);

}  // namespace holdfast::server
