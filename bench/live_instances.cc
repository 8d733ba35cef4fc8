#include "bench/live_instances.h"

#include <kj/debug.h>
#include <kj/string.h>
#include <kj/time.h>

#include <algorithm>

#include "bench/workers.h"
#include "net/kj_time.h"

namespace holdfast::bench {
namespace {

constexpr std::uint64_t kInstancesPerService = 100;

}  // namespace

LiveInstances::LiveInstances(net::EventLoop& loop, Connections& connections, const Load& load)
    : loop_(loop),
      connections_(connections),
      load_(load),
      interval_(std::chrono::duration_cast<Duration>(load.ttl) / 3),
      groups_((load.instances + load.leases_per_call - 1) / load.leases_per_call) {}

kj::Promise<void> LiveInstances::register_all() {
  return for_each_worker(load_.in_flight, [this](std::size_t) { return register_next(); });
}

kj::Promise<void> LiveInstances::register_next() {
  if (next_ == load_.instances) return kj::READY_NOW;
  const std::uint64_t number = next_++;
  const std::size_t group = number / load_.leases_per_call;
  if (number % load_.leases_per_call == 0) {
    // Renewal begins with the first lease, since registering many takes longer than a TTL. The groups take
    // turns within the interval.
    const auto place = static_cast<Duration::rep>(group + 1);
    const Instant due = loop_.now() + interval_ * place / static_cast<Duration::rep>(groups_.size());
    renewals_.push_back(keep_renewing(group, due).eagerlyEvaluate(nullptr));
  }
  return grant(load_, connections_.of(group), load_.ttl).then([this, number, group](std::uint64_t lease) {
    groups_[group].push_back(lease);
    return register_instance(load_, connections_.of(group),
                             kj::str(kServicePrefix, number / kInstancesPerService),
                             kj::str("instance-", number), lease)
        .then([this](Failure failure) {
          KJ_IF_MAYBE (text, failure) KJ_FAIL_REQUIRE("an instance was not registered", *text);
          return register_next();
        });
  });
}

kj::Promise<void> LiveInstances::keep_renewing(std::size_t group, Instant due) {
  const Duration delay = std::max(due - loop_.now(), Duration(0));
  return loop_.timer().afterDelay(net::to_kj(delay)).then([this, group, due]() -> kj::Promise<void> {
    const std::uint64_t leases = groups_[group].size();
    if (leases == 0) return keep_renewing(group, due + interval_);  // the first one is being granted
    return catch_failure(keep_alive(load_, connections_.of(group), groups_[group]))
        .then([this, group, due, leases](Failure failure) {
          on_renewed_(due, leases, failure);
          return keep_renewing(group, due + interval_);
        });
  });
}

kj::Promise<std::uint64_t> LiveInstances::count() {
  auto request = connections_.of(0).registry.servicesRequest(kSmall);
  fill_call(load_, request.initCall());
  return request.send().then([](auto&& response) {
    auto outcome = response.getOutcome();
    KJ_REQUIRE(outcome.isOk(), "the services cannot be listed", outcome.getError().getMessage());
    std::uint64_t instances = 0;
    for (const auto service : outcome.getOk().getServices()) {
      if (service.getName().startsWith(kServicePrefix)) instances += service.getInstances();
    }
    return instances;
  });
}

kj::Promise<void> LiveInstances::remove_all() {
  renewals_.clear();
  return for_each_worker(load_.in_flight, [this](std::size_t) { return revoke_next(); });
}

kj::Promise<void> LiveInstances::revoke_next() {
  while (!groups_.empty() && groups_.back().empty()) groups_.pop_back();
  if (groups_.empty()) return kj::READY_NOW;
  const std::uint64_t lease = groups_.back().back();
  groups_.back().pop_back();
  return revoke(load_, connections_.of(groups_.back().size()), lease).then([this](Failure) {
    return revoke_next();
  });
}

}  // namespace holdfast::bench
