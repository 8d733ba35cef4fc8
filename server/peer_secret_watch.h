#pragma once

#include <string>

#include "base/logging.h"
#include "net/alarm.h"
#include "net/event_loop.h"
#include "peer/keyring.h"
#include "server/options/options.h"

namespace holdfast::server {

/// With --peer-extra-secret-file, keeps the keyring equal to the secret files. A member that restarts during
/// a rotation then has the same secrets as the members that keep running. Thread: the loop's.
class PeerSecretWatch {
 public:
  /// `logging` must outlive this object.
  PeerSecretWatch(net::EventLoop& loop, const Options& options, LogSink& logging);

 private:
  void reread_later();
  /// Keeps the current secrets while a file is invalid.
  void reread();
  void log_secrets();

  const PeerSecretFiles files_;
  LogSink& logging_;
  peer::Keyring keyring_;
  std::string logged_error_;
  net::Alarm alarm_;
};

}  // namespace holdfast::server
