#pragma once

#include <cstdint>
#include <string>

#include "client/cpp/session/registration.h"
#include "tests/sim/clients/line.h"
#include "tests/sim/clients/renewer.h"

namespace holdfast::sim {

/// Keeps an instance registered and reports its changing health, as session::Registration decides.
class InstanceClient {
 public:
  static constexpr const char* kService = "web";

  /// All clients with `is_shared` are workers of one instance.
  InstanceClient(Line& line, Random random, std::uint64_t number, milliseconds ttl, bool is_shared);

  void start();
  /// The health stays as it is from now on.
  void settle() { is_settled_ = true; }
  /// Deregisters, and revokes the lease.
  void finish();

  const Line& line() const { return line_; }
  const std::string& id() const { return id_; }
  LeaseId lease() const { return registration_.lease_id(); }
  /// As the application reported it last.
  registry::Health health() const { return health_; }
  std::uint64_t lost_leases() const { return lost_leases_; }

 private:
  using Write = session::Registration::Write;

  void change_health_later();
  void send_due();
  void use(const Renewer::Lease& lease);
  void send(const session::Registration::Request& request);

  Line& line_;
  Renewer renewer_{line_};
  Random random_;
  const std::string id_;
  const milliseconds ttl_;
  const bool is_shared_;
  session::Registration registration_{true};
  registry::Health health_ = registry::Health::kPassing;
  bool is_sending_ = false;
  bool is_settled_ = false;
  std::uint64_t lost_leases_ = 0;
};

}  // namespace holdfast::sim
