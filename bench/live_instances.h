#pragma once

#include <kj/async.h>
#include <kj/function.h>

#include <cstdint>
#include <vector>

#include "bench/calls.h"
#include "bench/connections.h"
#include "bench/load.h"
#include "net/event_loop.h"

namespace holdfast::bench {

/// Of the live instances' services, before their numbers.
constexpr kj::StringPtr kServicePrefix = "bench-live-"_kj;

/// `load.instances` registered instances, each with its own lease, which is renewed every third of its TTL.
/// Each call renews `load.leases_per_call` leases.
class LiveInstances {
 public:
  /// Called after each call that renews leases: when it was due, and for how many leases.
  using OnRenewed = kj::Function<void(Instant due, std::uint64_t leases, const Failure& failure)>;

  /// `connections` and `load` must outlive it.
  LiveInstances(net::EventLoop& loop, Connections& connections, const Load& load);

  /// Registers all instances. Their leases are renewed from then on. Errors: one could not be registered.
  kj::Promise<void> register_all();
  void on_renewed(OnRenewed on_renewed) { on_renewed_ = kj::mv(on_renewed); }
  /// Returns: how many of them the cluster lists.
  kj::Promise<std::uint64_t> count();
  /// Ends the renewal and revokes all leases, which deregisters the instances.
  kj::Promise<void> remove_all();

 private:
  using Leases = std::vector<std::uint64_t>;

  kj::Promise<void> register_next();
  kj::Promise<void> keep_renewing(std::size_t group, Instant due);
  kj::Promise<void> revoke_next();

  net::EventLoop& loop_;
  Connections& connections_;
  const Load& load_;
  const Duration interval_;
  std::vector<Leases> groups_;  // those of a group are renewed by the same call
  std::uint64_t next_ = 0;      // to be registered
  OnRenewed on_renewed_ = [](Instant, std::uint64_t, const Failure&) {};
  std::vector<kj::Promise<void>> renewals_;  // of each group
};

}  // namespace holdfast::bench
