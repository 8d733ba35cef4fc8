#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "base/logging.h"
#include "net/alarm.h"
#include "net/event_loop.h"
#include "peer/transport.h"
#include "server/encryption.h"
#include "server/listening.h"
#include "server/options/options.h"
#include "server/service_manager.h"
#include "server/start/wait_reminder.h"

namespace holdfast::server {

/// The ports of a process that does not run a member yet. The peer port only exchanges inquiries, and the
/// pages port reports that the process is alive but not ready. The client port stays closed, so that clients
/// go elsewhere. Its functions run the event loop, so they must not be called from a handler.
class Lobby {
 public:
  /// The arguments must outlive the lobby. The ports stay closed until open().
  Lobby(const Options& options, const PortEncryption& encryption, net::EventLoop& loop,
        ServiceManager& manager, LogSink& logging)
      : options_(options), encryption_(encryption), loop_(loop), manager_(manager), logging_(logging) {}
  ~Lobby() { close(); }
  Lobby(const Lobby&) = delete;
  Lobby& operator=(const Lobby&) = delete;

  /// Opens the ports if they are closed. From now on, the lobby describes this process with `self`.
  /// Errors: kUnavailable if a port cannot be bound.
  Result<void> open(node::MemberReport self);
  void close();

  /// Requires: the lobby is open.
  node::MemberReports ask(const std::vector<std::string>& addresses);
  /// Pauses before the next attempt, and reports `reason` in the log, to probes and to the service manager.
  void wait(const std::string& reason);
  Instant now() const { return loop_.now(); }

 private:
  struct ProbeConnection;
  void serve_probe(net::Socket socket);

  const Options& options_;
  const PortEncryption& encryption_;
  net::EventLoop& loop_;
  ServiceManager& manager_;
  LogSink& logging_;

  node::MemberReport self_;
  std::string reason_ = "this member is starting";
  WaitReminder reminder_;
  net::Alarm ready_{loop_};
  std::unique_ptr<peer::Transport> transport_;
  Listeners page_listeners_;
  std::deque<std::shared_ptr<ProbeConnection>> probes_;  // shared with their asio handlers
};

}  // namespace holdfast::server
