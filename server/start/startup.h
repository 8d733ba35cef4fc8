#pragma once

#include "server/start/boot.h"
#include "server/start/lobby.h"

namespace holdfast::server {

/// The event loop's side of the stores.
struct DiskPorts {
  storage::Poster post;
  storage::FatalHandler fatal;
  storage::RunnerFactory log_runner;
};

/// Decides which member this process is, and opens its data directory. Depending on the options, this joins a
/// cluster, forces a new cluster, or waits for the other members, and it runs the event loop meanwhile.
/// Errors: those of the other files in this folder.
Result<Disk> start_up(const Options& options, const Restart& restart, const PortEncryption& encryption,
                      net::EventLoop& loop, DiskPorts ports, ServiceManager& manager, LogSink& logging);

/// Whether other members reach this member through DNS.
bool advertises_host_name(const Options& options);

}  // namespace holdfast::server
