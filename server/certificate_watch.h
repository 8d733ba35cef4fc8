#pragma once

#include <asio/signal_set.hpp>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/logging.h"
#include "net/alarm.h"
#include "net/event_loop.h"
#include "server/encryption.h"
#include "server/service_manager.h"

namespace holdfast::server {

struct EndingCertificate {
  std::int64_t days = 0;  ///< whole days that are left; negative if it has ended
  bool is_authority = false;
};

/// Of these, by name, the certificates that end within 30 days. `now`: Unix seconds.
std::map<std::string, EndingCertificate> ending_certificates(const std::vector<tls::Facts>& certificates,
                                                             std::int64_t now);

/// Reloads the certificates on SIGHUP, and warns once a day about those that expire soon. It also handles
/// SIGHUP without TLS, so that a reload never terminates a member. Thread: the loop's.
class CertificateWatch {
 public:
  /// Warns at once. `logging` and `manager` outlive it.
  CertificateWatch(net::EventLoop& loop, const PortEncryption& encryption, LogSink& logging,
                   ServiceManager& manager);

 private:
  void await_hangup();
  void warn();

  LogSink& logging_;
  ServiceManager& manager_;
  std::vector<std::shared_ptr<tls::Credentials>> credentials_;  // owners: this, and the ports
  asio::signal_set hangups_;
  net::Alarm next_day_;
};

}  // namespace holdfast::server
