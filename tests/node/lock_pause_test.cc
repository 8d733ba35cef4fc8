#include "node/migration/lock_pause.h"

#include "node/watch/claim_watchers.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

/// The time after a restore in which no lock is granted.
namespace holdfast::node {
namespace {

using std::chrono::seconds;

/// A state machine that can be replaced by its own backup.
struct PausedCluster : state::ClusterOfOne {
  explicit PausedCluster(std::uint16_t level = state::kSupportedLevel) {
    apply(state::RaiseFeatureLevel{level});
    options.min_lock_pause = seconds(10);
    options.max_lock_pause = seconds(60);
  }
  void load_backup(std::int64_t made = 1'700'000'000) {
    take_checkpoint(machine, disk, 100, [] {});
    disk.write({{state::kMetaTable, false, {std::string("backup_made"), made}}});
    state::Machine loaded;
    disk.load_into(loaded);
    machine.swap(loaded);
  }
  /// Returns: the pause that the leader has chosen.
  milliseconds restore() {
    load_backup();
    const milliseconds chosen = decide_lock_pause(options, machine, logging);
    REQUIRE(apply(state::BeginRestored{0, chosen}).reply);
    return chosen;
  }
  void use_lock(milliseconds ttl, milliseconds delay = {}) {
    lock::Acquire request = try_of("used", grant(ttl));
    request.terms.delay = delay;
    apply(state::ReleaseLock{"used", acquired_of(apply(request)).token});
  }
  state::Applied pass(milliseconds time) {
    now += time;
    return apply(state::TimeOutWaiters{machine.locks().overdue(now, 100)});
  }
  static lock::Acquire try_of(const std::string& name, LeaseId lease) {
    return {name, lease, lock::Mode::kExclusive, "", false, {}};
  }

  Options options = OneNode::options();
  NullLogSink logging;
  state::CheckpointDisk disk;
};

}  // namespace

TEST_CASE_METHOD(PausedCluster, "the lock pause is the longest recent TTL plus lock delay, within limits") {
  grant(std::chrono::hours(1));  // not for a lock
  use_lock(seconds(2));
  SECTION("short locks") { CHECK(restore() == seconds(10)); }
  SECTION("a very long lock") {
    use_lock(seconds(600));
    CHECK(restore() == seconds(60));
  }
  SECTION("a released lock counts for a day or two") {
    use_lock(seconds(27), seconds(5));
    const int days = GENERATE(0, 1, 2);
    for (int day = 0; day < days; ++day) {
      now += std::chrono::hours(24);
      use_lock(seconds(15));
    }
    CHECK(restore() == seconds(days < 2 ? 32 : 15));
  }
  SECTION("a snapshot of etcd") {
    load_backup(state::kEtcdSnapshotTime);
    CHECK(decide_lock_pause(options, machine, logging) == milliseconds(0));
    options.max_lock_pause = options.min_lock_pause;
    CHECK(decide_lock_pause(options, machine, logging) == seconds(10));
  }
}

TEST_CASE("an older backup is paused for its live claims by its first command") {
  PausedCluster cluster(state::level::kClocks);
  cluster.acquire("held", cluster.grant(seconds(20)));
  cluster.acquire("held", cluster.grant(seconds(27)));
  CHECK(code_of(cluster.apply(state::BeginRestored{0, seconds(1)})) == Errc::kNotEnabled);
  CHECK(cluster.restore() == seconds(27));
  CHECK(cluster.machine.feature_level() == state::level::kLockPause);
  CHECK(code_of(cluster.acquire("free", cluster.grant(), false)) == Errc::kUnavailable);
}

TEST_CASE_METHOD(PausedCluster, "a backup from a lock pause keeps the rest, unless the pause is disabled") {
  load_backup();
  apply(state::BeginRestored{0, seconds(50)});
  pass(seconds(5));
  CHECK(restore() == seconds(45));
  options.min_lock_pause = options.max_lock_pause = {};
  restore();
  pass(milliseconds(1));
  CHECK(acquired_of(acquire("free", grant(), false)).token);
}

TEST_CASE_METHOD(PausedCluster,
                 "a try during the lock pause is unavailable, and the same request succeeds later") {
  const LeaseId holder = grant();
  acquire("held", holder);
  restore();
  CHECK(code_of(acquire("held", grant(), false)) == Errc::kUnavailable);
  CHECK(code_of(acquire("held", holder)) == Errc::kUnavailable);
  lock::Acquire request = try_of("free", grant());
  request.sequence = 1;
  const state::Stamp stamp{grant(), 1, 0};
  const state::Applied rejected = apply(request, stamp);
  CHECK(code_of(rejected) == Errc::kUnavailable);
  CHECK(rejected.reply.error().reason == Reason::kLocksPaused);
  pass(seconds(10));
  CHECK(acquired_of(apply(request, stamp)).token);
}

TEST_CASE_METHOD(PausedCluster, "a handover waits for the end of the lock pause") {
  const auto campaign = [this](const char* owner) {
    return acquired_of(apply(lock::Acquire{"leader", grant(), lock::Mode::kCandidate, owner, true, {}}));
  };
  const Token token = campaign("first").token;
  campaign("second");
  restore();
  CHECK(apply(state::ReleaseLock{"leader", token, "second"}).reply);
  pass(milliseconds(9999));
  CHECK(machine.locks().held() == 0);
  pass(milliseconds(1));
  CHECK(machine.locks().held() == 1);
}

TEST_CASE_METHOD(PausedCluster, "a wait that ends during the lock pause names the pause") {
  restore();
  apply(lock::Acquire{"free", grant(), lock::Mode::kExclusive, "", true, seconds(1)});
  const auto outcome = outcome_of_wait(pass(seconds(1)).events.claims.at(0));
  REQUIRE_FALSE(outcome);
  CHECK(outcome.error().code == Errc::kWaitTimedOut);
  CHECK(outcome.error().reason == Reason::kLocksPaused);
}

TEST_CASE_METHOD(PausedCluster, "a watch of claims delivers no restored grant during the lock pause") {
  acquire("held", grant(), true, (std::uint64_t{1} << 32) + 1);
  restore();
  ClaimWatchers watchers(machine, options.bounds, [](WatchId) {});
  watchers.open(WatchId(1), 1);
  CHECK(watchers.take(WatchId(1)).claims.empty());
  pass(seconds(10));
  watchers.open(WatchId(2), 1);
  CHECK(watchers.take(WatchId(2)).claims.size() == 1);
}

}  // namespace holdfast::node
