#include "base/limits.h"
#include "state/removal_room.h"
#include "tests/catch.h"
#include "tests/state/cluster_of_one.h"

/// Many keys that go at once, in a cluster whose members all know level::kSecondRelease.
namespace holdfast::state {
namespace {

constexpr std::size_t kKeys = 3 * limits::kLeaseEndBatch;

struct ManyKeys : ClusterOfOne {
  ManyKeys() { apply(RaiseFeatureLevel{kSupportedLevel}); }
  void put_keys(const std::string& prefix, LeaseId lease = {}) {
    for (std::size_t i = 0; i < kKeys; ++i) put(prefix + std::to_string(i), "x", lease);
  }
  /// Checks that all events are of the newest revision, and the keys in order.
  void check_one_revision(const Applied& applied) const {
    std::string last;
    for (const config::Change& change : applied.events.keys) {
      REQUIRE(change.revision() == machine.revision());
      REQUIRE(change.key() > last);
      last = change.key();
    }
  }
};

}  // namespace

TEST_CASE_METHOD(ManyKeys, "a range of keys is deleted at one revision") {
  put_keys("a/");
  put_keys("b/");
  const Revision before = machine.revision();
  const Applied applied = apply(config::Delete{config::KeyRange::prefix("a/"), {}});
  REQUIRE(applied.reply);
  CHECK(std::get<Deleted>(*applied.reply) == Deleted{before.next(), kKeys, false});
  CHECK(applied.events.size() == kKeys);
  check_one_revision(applied);
  CHECK(machine.config().all().size() == kKeys);
}

TEST_CASE_METHOD(ManyKeys, "all that is attached to leases goes at one revision") {
  const LeaseId one = grant();
  const LeaseId two = grant();
  put_keys("a/", one);
  put_keys("b/", two);
  register_instance("web", "1", one);
  acquire("deploy", two);
  const Revision before = machine.revision();
  const Applied applied = apply(EndLeases{{one, two}});
  CHECK(applied.events.size() == 2 * kKeys + 2);
  CHECK(machine.revision() == before.next());
  check_one_revision(applied);
  CHECK(machine.leases().all().empty());
}

TEST_CASE("what one command removes fits a row of the checkpoint") {
  const auto fitting = [](const std::string& key) {
    RemovalRoom room;
    std::size_t keys = 0;
    while (room.take(key)) ++keys;
    return keys;
  };
  CHECK(fitting("a") == limits::kRemovedAtOnce);
  const std::size_t longest = fitting(std::string(limits::kMaxKeyBytes, 'k'));
  CHECK(longest > 2000);
  CHECK(longest * limits::kMaxKeyBytes <= 256 * limits::kMiB);
}

}  // namespace holdfast::state
