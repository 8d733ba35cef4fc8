#include <string>
#include <vector>

#include "registry/shares.h"
#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {
namespace {

using registry::Health;

RegisterInstance shared_registration(LeaseId lease, Health health = Health::kPassing) {
  RegisterInstance request{.service = "web", .instance = {}, .is_shared = true};
  request.instance.id = "web-1";
  request.instance.address = "127.0.0.1";
  request.instance.port = 8080;
  request.instance.lease = lease;
  request.instance.health = health;
  return request;
}

struct TwoWorkers : ClusterOfOne {
  TwoWorkers() {
    apply(RaiseFeatureLevel{level::kSharedInstances});
    first = join();
    second = join();
  }
  LeaseId join(Health health = Health::kPassing) {
    const LeaseId lease = grant();
    REQUIRE(apply(shared_registration(lease, health)).reply);
    return lease;
  }
  Applied rejoin(LeaseId lease) {
    RegisterInstance request = shared_registration(lease);
    request.registered_at = Revision(1);
    return apply(request);
  }
  void report(LeaseId lease, Health health, const std::string& note = "") {
    REQUIRE(apply(MarkInstance{"web", "web-1", health, note, lease}).reply);
  }
  bool is_listed() const { return machine.registry().find("web", "web-1") != nullptr; }
  const registry::Instance& instance() const {
    REQUIRE(is_listed());
    return *machine.registry().find("web", "web-1");
  }

  LeaseId first;
  LeaseId second;
};

}  // namespace

TEST_CASE("a shared registration needs feature level 11 and a lease") {
  ClusterOfOne cluster;
  cluster.apply(RaiseFeatureLevel{level::kRouting});
  CHECK(code_of(cluster.apply(shared_registration(cluster.grant()))) == Errc::kNotEnabled);
  RegisterInstance permanent = shared_registration({});
  permanent.is_without_lease = true;
  CHECK(validate(permanent).error().code == Errc::kInvalidArgument);
}

TEST_CASE_METHOD(TwoWorkers, "a shared instance stays until its last worker leaves") {
  const LeaseId third = join();
  REQUIRE(apply(DeregisterInstance{"web", "web-1", first}).reply);
  CHECK(code_of(apply(DeregisterInstance{"web", "web-1", first})) == Errc::kNotHolder);
  CHECK(machine.registry().attached_to(first) == nullptr);
  CHECK(instance().workers == 2);
  apply(EndLeases{{second}});
  CHECK(instance().lease == third);
  apply(EndLeases{{third}});
  CHECK_FALSE(is_listed());
  CHECK(machine.registry().lost("web") == std::vector<std::string>{"web-1"});
  CHECK(machine.registry().by_lease().empty());
}

TEST_CASE_METHOD(TwoWorkers, "the worst report of the workers counts until its worker leaves") {
  report(second, Health::kCritical, "no database");
  report(first, Health::kWarning, "slow");
  join();
  CHECK(instance().health == Health::kCritical);
  CHECK(instance().note == "no database");
  apply(EndLeases{{second}});
  CHECK(instance().health == Health::kWarning);
  CHECK(instance().note == "slow");
}

TEST_CASE_METHOD(TwoWorkers, "a starting worker does not make a shared instance critical") {
  const LeaseId starting = join(Health::kCritical);
  report(starting, Health::kCritical);
  CHECK(instance().health == Health::kPassing);
  report(starting, Health::kPassing);
  report(starting, Health::kCritical);
  CHECK(instance().health == Health::kCritical);
}

TEST_CASE_METHOD(TwoWorkers, "an operator's mark of a shared instance lasts until the next report") {
  report({}, Health::kCritical);
  apply(EndLeases{{first}});
  CHECK(instance().health == Health::kCritical);
  report(second, Health::kPassing);
  CHECK(instance().health == Health::kPassing);
}

TEST_CASE_METHOD(TwoWorkers,
                 "a worker returns after a lost lease but not after an operator's deregistration") {
  apply(EndLeases{{first}});
  REQUIRE(rejoin(grant()).reply);
  CHECK(instance().workers == 2);
  REQUIRE(apply(DeregisterInstance{"web", "web-1", {}}).reply);
  CHECK(machine.registry().by_lease().empty());
  CHECK(code_of(rejoin(second)) == Errc::kInstanceNotFound);
}

TEST_CASE_METHOD(TwoWorkers, "a registration that differs from the workers replaces them all") {
  RegisterInstance other = shared_registration(grant());
  SECTION("not shared") { other.is_shared = false; }
  SECTION("another address") { other.instance.address = "127.0.0.2"; }
  SECTION("another port") { other.instance.port = 8081; }
  REQUIRE(apply(other).reply);
  CHECK(registry::leases_of(instance()) == std::vector{other.instance.lease});
  CHECK(machine.registry().by_lease().size() == 1);
  CHECK(code_of(rejoin(second)) == Errc::kNotHolder);
}

TEST_CASE("workers of different users do not share an instance") {
  Tables tables;
  tables.feature_level = level::kSharedInstances;
  const auto workers_after = [&tables](LeaseId lease, UserId user) {
    tables.leases.grant(lease, milliseconds(1000), false, user);
    RegisterInstance request = shared_registration(lease);
    REQUIRE(OperationTraits<RegisterInstance>::apply(request, tables));
    return tables.registry.find("web", "web-1")->workers;
  };
  CHECK(workers_after(LeaseId(1), UserId(5)) == 1);
  CHECK(workers_after(LeaseId(2), UserId(5)) == 2);
  CHECK(workers_after(LeaseId(3), UserId(6)) == 1);
}

TEST_CASE_METHOD(TwoWorkers,
                 "the number of workers is limited, and a repeated registration changes nothing") {
  for (std::size_t i = 2; i < registry::kMaxWorkers; ++i) join();
  const Revision before = machine.revision();
  CHECK(code_of(apply(shared_registration(grant()))) == Errc::kLimitExceeded);
  CHECK(apply(shared_registration(second)).reply);
  CHECK(machine.revision() == before);
  apply(EndLeases{registry::leases_of(instance())});
  CHECK_FALSE(is_listed());
}

TEST_CASE_METHOD(TwoWorkers, "a checkpoint keeps the workers and their reports") {
  join(Health::kCritical);
  report(first, Health::kCritical);
  CheckpointDisk disk;
  take_checkpoint(machine, disk, 100, [] {});
  report(second, Health::kWarning, "hidden by the other report");
  take_checkpoint(machine, disk, 100, [] {});
  Machine loaded;
  disk.load_into(loaded);
  check_equal(loaded, machine);
  CHECK(loaded.registry().find("web", "web-1")->shares == instance().shares);
  CHECK(loaded.registry().by_lease() == machine.registry().by_lease());
}

}  // namespace holdfast::state
