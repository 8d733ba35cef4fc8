#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

/// Leases whose ids clients choose.
namespace holdfast::state {
namespace {

constexpr milliseconds kTtl{10'000};

struct NewCluster : ClusterOfOne {
  NewCluster() { apply(RaiseFeatureLevel{kSupportedLevel}); }
  /// The id that the next grant without one draws, if it is free.
  LeaseId next() const { return machine.epochs().lease_granted_at(machine.applied().next()); }
};

}  // namespace

TEST_CASE_METHOD(NewCluster, "a lease has the id that its client chose, unless that is taken") {
  const Applied granted = apply(GrantLease{kTtl, LeaseId(7)});
  REQUIRE(granted.reply);
  CHECK(std::get<LeaseGranted>(*granted.reply) == LeaseGranted{LeaseId(7), kTtl, kSupportedLevel});
  const Applied again = apply(GrantLease{kTtl, LeaseId(7)});
  CHECK(code_of(again) == Errc::kLeaseExists);
  CHECK(again.reply.error().message.find("0000000000000007") != std::string::npos);
  REQUIRE(apply(RevokeLease{LeaseId(7)}).reply);
  CHECK(apply(GrantLease{kTtl, LeaseId(7)}).reply);
}

TEST_CASE_METHOD(NewCluster, "the cluster gives no id that a client has, and none twice") {
  // Clients choose what the cluster would give next: five ids in a row, and more of the same.
  for (std::uint64_t i = 0; i < 5; ++i) {
    REQUIRE(apply(GrantLease{kTtl, LeaseId(next().value() + 6)}).reply);
  }
  std::set<LeaseId> given;
  for (int i = 0; i < 20; ++i) {
    const LeaseId lease = grant();
    CHECK(given.insert(lease).second);
    // What it was given instead is free again, and no later grant comes to it.
    REQUIRE(apply(RevokeLease{lease}).reply);
  }
}

TEST_CASE_METHOD(NewCluster, "a lease with a chosen id is no session, also after it was loaded") {
  REQUIRE(apply(GrantLease{kTtl, LeaseId(7)}).reply);
  CHECK(code_of(put("/a", "1", {}, {LeaseId(7), 1, 1})) == Errc::kInvalidArgument);
  CHECK(machine.config().all().empty());
  CHECK(put("/a", "1", LeaseId(7)).reply);
  CHECK(put("/b", "1", {}, {grant(), 1, 1}).reply);

  CheckpointDisk disk;
  take_checkpoint(machine, disk, 100, [] {});
  ClusterOfOne loaded;
  disk.load_into(loaded.machine);
  check_equal(machine, loaded.machine);
  CHECK(code_of(loaded.put("/a", "2", {}, {LeaseId(7), 1, 1})) == Errc::kInvalidArgument);
}

TEST_CASE("members of the first release get no chosen ids, and no TTL above a year") {
  constexpr milliseconds kYear = std::chrono::hours(24 * 365);
  CHECK(level_of(GrantLease{kYear}) == level::kFirst);
  CHECK(level_of(GrantLease{kYear + milliseconds(1)}) == level::kSecondRelease);
  CHECK(level_of(GrantLease{kTtl, LeaseId(7)}) == level::kSecondRelease);
  ClusterOfOne old;
  CHECK(code_of(old.apply(GrantLease{kTtl, LeaseId(7)})) == Errc::kNotEnabled);
}

}  // namespace holdfast::state
