#include "bench/workload.h"

#include <string>
#include <vector>

#include "base/check.h"

namespace holdfast::bench {
namespace {

/// Each worker has some leases for the whole run.
class LeasedWorkload : public Workload {
 public:
  LeasedWorkload(const Load& load, std::size_t leases_per_worker)
      : load_(load), leases_per_worker_(leases_per_worker), leases_(load.in_flight) {}

  kj::Promise<void> prepare(std::size_t worker, Services& services) override {
    if (leases_[worker].size() == leases_per_worker_) return kj::READY_NOW;
    return grant(load_, services, kLongTtl).then([this, worker, &services](std::uint64_t lease) {
      leases_[worker].push_back(lease);
      return LeasedWorkload::prepare(worker, services);
    });
  }
  kj::Promise<void> finish(std::size_t worker, Services& services) override {
    if (leases_[worker].empty()) return kj::READY_NOW;
    const std::uint64_t lease = leases_[worker].back();
    leases_[worker].pop_back();
    return revoke(load_, services, lease).then([this, worker, &services](Failure) {
      return finish(worker, services);
    });
  }

 protected:
  const std::vector<std::uint64_t>& leases_of(std::size_t worker) const { return leases_[worker]; }

  const Load& load_;

 private:
  const std::size_t leases_per_worker_;
  std::vector<std::vector<std::uint64_t>> leases_;
};

/// Acquires and releases a lock: each worker its own, or all the same one, waiting in its queue.
class LockWorkload final : public LeasedWorkload {
 public:
  explicit LockWorkload(const Load& load) : LeasedWorkload(load, 1) {}

  kj::Promise<void> prepare(std::size_t worker, Services& services) override {
    return LeasedWorkload::prepare(worker, services).then([this, worker, &services] {
      return hold_others(worker, services);
    });
  }

  kj::Promise<Failure> once(std::size_t worker, Services& services) override {
    const std::string name = load_.op == Op::kContended ? "bench" : "bench-" + std::to_string(worker);
    return acquire(worker, services, name)
        .then([this, name, &services](auto&& response) -> kj::Promise<Failure> {
          auto outcome = response.getOutcome();
          if (outcome.isError()) return failure_of(response);
          auto release = services.locks.releaseRequest(kSmall);
          fill_call(load_, release.initCall());
          release.setLock(name.c_str());
          release.setToken(outcome.getOk().getToken());
          return release.send().then([](auto&& released) { return failure_of(released); });
        });
  }

 private:
  capnp::RemotePromise<schema::Locks::AcquireResults> acquire(std::size_t worker, Services& services,
                                                              const std::string& name) {
    auto request = services.locks.acquireRequest(kSmall);
    fill_call(load_, request.initCall());
    auto wish = request.initAcquire();
    wish.setLock(name.c_str());
    wish.setLease(leases_of(worker).front());
    wish.setQueue(load_.op == Op::kContended);
    wish.setAttempt(++attempts_);
    wish.setPermits(load_.permits);
    if (load_.permits != 0) wish.setMode(schema::Locks::Mode::PERMIT);
    return request.send();
  }

  /// They end with the workers' leases.
  kj::Promise<void> hold_others(std::size_t worker, Services& services) {
    if (held_ == load_.held) return kj::READY_NOW;
    return acquire(worker, services, "bench-held-" + std::to_string(held_++))
        .then([this, worker, &services](auto&& response) {
          KJ_REQUIRE(response.getOutcome().isOk(), "a lock was not granted",
                     response.getOutcome().getError().getMessage());
          return hold_others(worker, services);
        });
  }

  std::uint64_t held_ = 0;
  std::uint64_t attempts_ = 0;
};

/// Grants and revokes a lease.
class LeaseWorkload final : public Workload {
 public:
  explicit LeaseWorkload(const Load& load) : load_(load) {}

  kj::Promise<Failure> once(std::size_t, Services& services) override {
    return grant(load_, services, kLongTtl).then([this, &services](std::uint64_t lease) {
      return revoke(load_, services, lease);
    });
  }

 private:
  const Load& load_;
};

/// Renews leases, many with each call; each counts.
class KeepAliveWorkload final : public LeasedWorkload {
 public:
  explicit KeepAliveWorkload(const Load& load) : LeasedWorkload(load, load.leases_per_call) {}

  kj::Promise<Failure> once(std::size_t worker, Services& services) override {
    return keep_alive(load_, services, leases_of(worker));
  }
  std::uint64_t weight() const override { return load_.leases_per_call; }
};

/// Registers and deregisters an instance.
class ChurnWorkload final : public LeasedWorkload {
 public:
  explicit ChurnWorkload(const Load& load) : LeasedWorkload(load, 1) {}

  kj::Promise<Failure> once(std::size_t worker, Services& services) override {
    constexpr std::size_t kWorkersPerService = 10;
    auto service = kj::str("bench-churn-", worker / kWorkersPerService);
    auto id = kj::str("instance-", worker);
    const std::uint64_t lease = leases_of(worker).front();
    auto registered = register_instance(load_, services, service, id, lease);
    return registered.then([this, &services, service = kj::mv(service), id = kj::mv(id),
                            lease](Failure failure) -> kj::Promise<Failure> {
      if (failure != nullptr) return kj::mv(failure);
      return deregister_instance(load_, services, service, id, lease);
    });
  }
};

}  // namespace

std::unique_ptr<Workload> make_workload(const Load& load) {
  switch (load.op) {
    case Op::kLock:
    case Op::kContended:
      return std::make_unique<LockWorkload>(load);
    case Op::kLease:
      return std::make_unique<LeaseWorkload>(load);
    case Op::kKeepAlive:
      return std::make_unique<KeepAliveWorkload>(load);
    case Op::kChurn:
      return std::make_unique<ChurnWorkload>(load);
    case Op::kPut:
    case Op::kGet:
    case Op::kMixed:
    case Op::kWatch:
    case Op::kDiscovery:
    case Op::kFleet:
    case Op::kConnect:
    case Op::kFailover:
      break;
  }
  INVARIANT(false, "the operation has a run of its own");
  return nullptr;
}

}  // namespace holdfast::bench
