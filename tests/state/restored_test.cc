#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

/// A machine that is the state of a backup: docs/internals/formats/backup.md.
namespace holdfast::state {
namespace {

constexpr std::uint64_t kMade = 1'700'000'000;

struct Backup {
  Backup() {
    original.apply(RaiseFeatureLevel{kSupportedLevel});
    lease = original.grant();
    for (int i = 0; i < 5; ++i) original.put("/a", std::to_string(i), lease);
    original.acquire("deploy", lease);
    take_checkpoint(original.machine, disk, 100, [] {});
    disk.packs.clear();
    disk.write({{kMetaTable, false, {std::string("backup_made"), static_cast<std::int64_t>(kMade)}}});
    disk.load_into(restored.machine);
  }
  void check_checkpoint() {
    take_checkpoint(restored.machine, disk, 100, [] {});
    Machine loaded;
    disk.load_into(loaded);
    check_equal(loaded, restored.machine);
  }
  ClusterOfOne original;
  CheckpointDisk disk;  // the backup's, then the restored cluster's
  ClusterOfOne restored;
  LeaseId lease;
};

}  // namespace

TEST_CASE_METHOD(Backup, "a backup's state is told by when it was made, and has no history") {
  const Machine& machine = restored.machine;
  CHECK(machine.backup_made() == kMade);
  CHECK(machine.first_watchable() == machine.revision().next());
  CHECK(machine.history_needed() == machine.revision().next());
  CHECK(machine.config().find("/a")->value() == "4");
}

TEST_CASE_METHOD(Backup, "the numbers of a restored cluster go on far above those it may have handed out") {
  const Machine& machine = restored.machine;
  const Revision revision = machine.revision();
  const Token token = machine.locks().last_token();
  const std::uint64_t floor = GENERATE(std::uint64_t{0}, kMade << 20);
  CHECK(restored.apply(BeginRestored{floor}).reply);
  const std::uint64_t far = std::uint64_t{1} << 32;
  CHECK(machine.backup_made() == 0);
  CHECK(machine.revision() == Revision(std::max(floor, revision.value() + far)));
  CHECK(machine.locks().last_token() == Token(std::max(floor, token.value() + far)));
  CHECK(machine.first_watchable() == machine.revision().next());

  // What was there is there; what comes goes on from the new numbers.
  CHECK(machine.leases().is_live(lease));
  CHECK(machine.locks().find("deploy")->holders.begin()->first == token);
  const Revision begun = machine.revision();
  CHECK(revision_of(restored.put("/a", "5")) == begun.next());
  CHECK(machine.config().find("/a")->version() == 6);
  const LeaseId other = restored.grant();
  CHECK(acquired_of(restored.acquire("other", other)).token > Token(std::max(floor, far)));
}

TEST_CASE_METHOD(Backup, "a cluster begins once, and one that is of no backup never") {
  restored.apply(BeginRestored{0});
  const Revision begun = restored.machine.revision();
  restored.apply(BeginRestored{0});
  CHECK(restored.machine.revision() == begun);
  const Revision before = original.machine.revision();
  original.apply(BeginRestored{kMade << 20});
  CHECK(original.machine.revision() == before);
}

TEST_CASE_METHOD(Backup, "checkpoints hold what becomes of a backup, before and after its cluster begins") {
  restored.machine.skip(restored.machine.applied().next());
  check_checkpoint();
  CHECK(restored.machine.backup_made() == kMade);
  restored.apply(BeginRestored{kMade << 20});
  check_checkpoint();
  restored.put("/b", "1");
  check_checkpoint();
  restored.apply(CompactHistory{Revision(restored.machine.revision().next())});
  check_checkpoint();
  CHECK(disk.packs.empty());
}

}  // namespace holdfast::state
