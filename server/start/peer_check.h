#pragma once

#include <string>

#include "base/logging.h"
#include "rpc/methods/member_status.h"
#include "server/encryption.h"

namespace holdfast::server {

/// Decides whether the peer port accepts only members, and decides again when certificates are reloaded. Logs
/// event=shared_ca if the peer port trusts certificates of the client port. Thread: the loop's.
class PeerCheck {
 public:
  /// `encryption` and `logging` outlive the check.
  PeerCheck(const Options& options, const PortEncryption& encryption, LogSink& logging);
  ~PeerCheck();
  PeerCheck(const PeerCheck&) = delete;
  PeerCheck& operator=(const PeerCheck&) = delete;

  /// Reloads changed certificate files first, as the next connection would.
  rpc::PeerAuthentication result(Instant now);

 private:
  void compare_certificates();

  const PortEncryption& encryption_;
  LogSink& logging_;
  const bool requires_secret_;
  const bool has_peer_ca_;
  std::string shared_ca_;
};

}  // namespace holdfast::server
