#pragma once

#include <sys/types.h>

#include <asio/steady_timer.hpp>
#include <filesystem>
#include <memory>

#include "base/result.h"
#include "net/event_loop.h"

/// The process of `holdfastd --dev`.
namespace holdfast::server {

class Server;

/// Ends this process when its parent process has exited.
void exit_with_parent();

/// A temporary data directory. A child process removes it as soon as this object or this process is gone, so
/// even SIGKILL leaves nothing behind.
class DevDirectory {
 public:
  /// Requires: the process has no other thread. Errors: kStorage.
  static Result<std::unique_ptr<DevDirectory>> create();
  DevDirectory(const DevDirectory&) = delete;
  DevDirectory& operator=(const DevDirectory&) = delete;
  /// Returns when the directory has been removed.
  ~DevDirectory();

  const std::filesystem::path& path() const { return path_; }

 private:
  DevDirectory(std::filesystem::path path, pid_t remover, int pipe)
      : path_(std::move(path)), remover_(remover), pipe_(pipe) {}

  const std::filesystem::path path_;
  const pid_t remover_;
  const int pipe_;  // The remover waits until this end is closed.
};

/// Prints the member's endpoint on standard output, once the member serves all features.
class EndpointReport {
 public:
  EndpointReport(net::EventLoop& loop, Server& server) : server_(server), timer_(loop.io()) { check(); }

 private:
  void check();

  Server& server_;
  asio::steady_timer timer_;
};

}  // namespace holdfast::server
