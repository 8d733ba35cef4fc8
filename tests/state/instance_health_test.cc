#include <string>

#include "state/backup_rows.h"
#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {
namespace {

using registry::Health;

RegisterInstance without_lease(const std::string& id) {
  RegisterInstance wish{"web", {}, {}, true};
  wish.instance.id = id;
  wish.instance.address = "127.0.0.1";
  wish.instance.ports = {{"metrics", 9100}};
  wish.instance.zone = "eu-1";
  wish.instance.check = {
      .kind = registry::Check::Kind::kTtl, .interval = milliseconds(1000), .remove_after = milliseconds(500)};
  return wish;
}

/// Three instances that were registered at 100 ms.
struct WithChecks : ClusterOfOne {
  WithChecks() {
    apply(RaiseFeatureLevel{level::kHealth});
    now = ClusterTime(100);
    for (const char* id : {"a", "b", "c"}) REQUIRE(apply(without_lease(id)).reply);
  }
  Applied apply_at(std::int64_t time_ms, Operation operation) {
    now = ClusterTime(time_ms);
    return apply(std::move(operation));
  }
};

}  // namespace

TEST_CASE("marks, details and instances without a lease wait for their feature level") {
  ClusterOfOne cluster;
  cluster.apply(RaiseFeatureLevel{level::kLockModes});
  RegisterInstance plain{"web", {}};
  plain.instance.id = "a";
  plain.instance.lease = cluster.grant();
  std::vector<RegisterInstance> wishes(6, plain);
  wishes[0].instance.ports["metrics"] = 9100;
  wishes[1].instance.zone = "eu-1";
  wishes[2].instance.version = "2.0";
  wishes[3].instance.note = "starting";
  wishes[4].instance.check.remove_after = milliseconds(500);
  wishes[5].instance.lease = {};
  wishes[5].is_without_lease = true;
  std::vector<Operation> operations(wishes.begin(), wishes.end());
  operations.insert(operations.end(), {MarkInstance{"web", "a"}, ExpireChecks{}});

  REQUIRE(cluster.apply(plain).reply);
  for (const Operation& operation : operations) {
    CHECK(code_of(cluster.apply(operation)) == Errc::kNotEnabled);
    CHECK(decode(encode(Command{{}, {}, operation}).value(), level::kLockModes).error().code ==
          Errc::kNotEnabled);
  }
  cluster.apply(RaiseFeatureLevel{level::kHealth});
  for (const Operation& operation : operations) CHECK(cluster.apply(operation).reply);
}

TEST_CASE_METHOD(WithChecks, "strict health waits for level 10, and a checkpoint keeps what the level adds") {
  RegisterInstance strict = without_lease("strict");
  strict.instance.strict_health = true;
  strict.instance.health = Health::kCritical;
  CHECK(code_of(apply(strict)) == Errc::kNotEnabled);
  apply(RaiseFeatureLevel{level::kRouting});
  REQUIRE(apply(strict).reply);
  RegisterInstance leased = strict;
  leased.is_without_lease = false;
  leased.instance.id = "lost";
  leased.instance.lease = grant();
  REQUIRE(apply(leased).reply);
  apply(EndLeases{{leased.instance.lease}});

  CheckpointDisk disk;
  take_checkpoint(machine, disk, 100, [] {});
  Machine loaded;
  disk.load_into(loaded);
  check_equal(loaded, machine);
  CHECK(loaded.registry().find("web", "a")->has_passed);
  CHECK(loaded.registry().find("web", "strict")->strict_health);
  CHECK_FALSE(loaded.registry().find("web", "strict")->has_passed);
  CHECK_FALSE(loaded.registry().marks().departures().at({"web", "lost"}).has_passed);
}

TEST_CASE_METHOD(WithChecks,
                 "an address with a port is not proposed, but an entry of 0.3.0 with one is applied") {
  RegisterInstance odd = without_lease("odd");
  odd.instance.address = "127.0.0.3:81";
  CHECK(validate(odd).error().code == Errc::kInvalidArgument);
  CHECK(apply(odd).reply);
}

TEST_CASE_METHOD(WithChecks, "a mark that changes nothing makes no revision, and is in the next checkpoint") {
  CheckpointDisk disk;
  take_checkpoint(machine, disk, 100, [] {});
  const Revision before = machine.revision();
  CHECK(revision_of(apply_at(900, MarkInstance{"web", "a"})) == before);
  CHECK(revision_of(apply_at(1099, ExpireChecks{})) == before);
  take_checkpoint(machine, disk, 100, [] {});
  Machine loaded;
  disk.load_into(loaded);
  check_equal(loaded, machine);

  const Applied expired = apply_at(1100, ExpireChecks{});
  CHECK(expired.events.size() == 2);
  CHECK(revision_of(expired) == before.next());
  CHECK(machine.registry().find("web", "a")->health == Health::kPassing);
}

TEST_CASE_METHOD(WithChecks, "a mark counts if it is in the log before the expiry, however late") {
  apply_at(5000, MarkInstance{"web", "a"});
  apply_at(4000, ExpireChecks{});
  CHECK(machine.registry().find("web", "a")->health == Health::kPassing);
  CHECK(machine.registry().find("web", "b")->health == Health::kCritical);
}

TEST_CASE_METHOD(WithChecks,
                 "an owner does not come back by itself in place of an instance without a lease") {
  RegisterInstance back = without_lease("a");
  back.is_without_lease = false;
  back.instance.lease = grant();
  back.registered_at = Revision(1);
  CHECK(code_of(apply(back)) == Errc::kNotHolder);
  back.registered_at = {};
  CHECK(apply(back).reply);
}

TEST_CASE_METHOD(WithChecks, "a checkpoint and a backup keep who is removed or lost, and every deadline") {
  const LeaseId lease = grant();
  register_instance("mail", "m", lease);
  apply(EndLeases{{lease}});
  apply_at(200, MarkInstance{"web", "a", Health::kCritical, "refused"});
  apply_at(700, ExpireChecks{});
  apply_at(800, MarkInstance{"web", "b", Health::kCritical});
  apply_at(900, MarkInstance{"web", "c"});
  CheckpointDisk disk;
  take_checkpoint(machine, disk, 1, [] {});
  const bool is_backup = GENERATE(false, true);
  if (is_backup) {
    BackupRows backup(1);
    std::erase_if(disk.rows,
                  [&](const auto& row) { return !backup.take(row.first.first, row.second).value(); });
    disk.write(backup.finish().value());
  }
  ClusterOfOne later;
  disk.load_into(later.machine);
  if (is_backup) later.apply(BeginRestored{1});

  const registry::RegistryTable& table = later.machine.registry();
  CHECK(table.all() == machine.registry().all());
  CHECK(table.services().at("web") == 2);
  CHECK(table.lost("mail") == std::vector<std::string>{"m"});
  CHECK(table.next_deadline(false) == ClusterTime(1300));
  later.now = ClusterTime(1300);
  CHECK(later.apply(ExpireChecks{}).events.size() == 1);
  CHECK(table.next_deadline(false) == ClusterTime(1900));
  apply_at(1300, ExpireChecks{});
  if (!is_backup) check_equal(later.machine, machine);
}

TEST_CASE_METHOD(ClusterOfOne, "a checkpoint keeps the deregistration of a lost instance") {
  apply(RaiseFeatureLevel{level::kRouting});
  const LeaseId lease = grant();
  for (const char* id : {"a", "b"}) register_instance("web", id, lease);
  apply(EndLeases{{lease}});
  CheckpointDisk disk;
  take_checkpoint(machine, disk, 1, [] {});
  REQUIRE(apply(DeregisterInstance{"web", "a", {}}).reply);
  take_checkpoint(machine, disk, 1, [] {});
  Machine later;
  disk.load_into(later);
  CHECK(later.registry().marks().departures() == machine.registry().marks().departures());
  CHECK(later.registry().lost("web") == std::vector<std::string>{"b"});
}

}  // namespace holdfast::state
