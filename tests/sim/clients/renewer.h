#pragma once

#include <functional>
#include <map>
#include <memory>

#include "client/cpp/session/lease.h"
#include "tests/sim/clients/line.h"

namespace holdfast::sim {

/// Grants, renews and revokes the leases of one client, as session::Lease decides.
class Renewer {
 public:
  using Lease = std::shared_ptr<session::Lease>;  // owners: this class, open attempts, and the lease's user
  struct User {
    std::function<void()> on_lost = {};
    std::function<void(const session::Renewed&)> on_renewed = {};
  };

  explicit Renewer(Line& line) : line_(line) {}

  /// Retries until a lease is granted.
  void grant(milliseconds ttl, std::function<void(Lease)> done);
  /// Starts to renew the lease, or replaces its user.
  void keep(Lease lease, User user);
  /// Call after the lease has started to guard a lock.
  void watch_for_lapse(LeaseId lease) { arm(lease); }
  void drop(LeaseId lease) { kept_.erase(lease); }
  void revoke(LeaseId lease, milliseconds ttl);

 private:
  struct Kept {
    Lease lease;
    User user;
    Instant armed = kNever;
  };

  void arm(LeaseId id);
  void tick(LeaseId id);
  void renew(const Lease& lease);
  void answered(session::Lease& lease, const session::Renewal& sent, const rpc::KeptAlive& kept);

  Line& line_;
  std::map<LeaseId, Kept> kept_;
};

}  // namespace holdfast::sim
