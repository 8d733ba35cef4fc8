#include <string>
#include <vector>

#include "base/limits.h"
#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {
namespace {

using std::chrono::seconds;

struct Cleanup : ClusterOfOne {
  Cleanup() { apply(RaiseFeatureLevel{level::kCleanup}); }

  std::uint64_t removed_by(Operation operation) {
    return std::get<Deleted>(apply(std::move(operation)).reply.value()).count;
  }
  bool is_live(LeaseId lease) const { return machine.leases().is_live(lease); }
  bool is_stopped(LeaseId lease) const { return machine.leases().find(lease)->is_unlocked; }
  lock::Acquire run_request(const std::string& name, const std::string& once, milliseconds keep = {}) {
    return {name, grant(), lock::Mode::kExclusive, "cron", true, {}, 1, {}, {.once = once, .keep = keep}};
  }
  /// Requests a run and releases the lock. Returns: whether the run was granted.
  bool run(const std::string& name, const std::string& once, milliseconds keep = {}) {
    const lock::Acquire request = run_request(name, once, keep);
    const Applied applied = apply(request);
    if (!applied.reply) CHECK(code_of(applied) == Errc::kLockHeld);
    apply(RevokeLease{request.lease});
    return applied.reply.has_value();
  }
  void restart() {
    CheckpointDisk disk;
    take_checkpoint(machine, disk, 100, [] {});
    Machine loaded;
    disk.load_into(loaded);
    check_equal(loaded, machine);
    machine.swap(loaded);
  }
};

}  // namespace

TEST_CASE_METHOD(Cleanup, "a bulk revocation ends only the leases that are empty when it is applied") {
  const bool force = GENERATE(false, true);
  const LeaseId empty = grant();
  LeaseId used = grant();
  SECTION("a key") { REQUIRE(put("key", "v", used).reply); }
  SECTION("an instance") { REQUIRE(register_instance("web", "1", used).reply); }
  SECTION("a lock") { REQUIRE(acquire("lock", used).reply); }
  SECTION("a waiting claim") {
    acquire("lock", grant());
    REQUIRE(acquire("lock", used).reply);
  }
  SECTION("a write session") { REQUIRE(put("key", "v", {}, {used, 1, 1}).reply); }
  SECTION("a key that a Consul session holds") {
    used = std::get<LeaseGranted>(apply(CreateSession{{.node = "n1"}, seconds(10), "10.0.0.1"}).reply.value())
               .lease;
    REQUIRE(apply(EditKeys{{{KeyEdit::Verb::kLock, "key", {}, 0, {}, used}}}).reply);
  }
  CHECK(removed_by(RevokeLeases{{empty, used, empty, LeaseId(999)}, force}) == 1);
  CHECK_FALSE(is_live(empty));
  REQUIRE(is_live(used));
  CHECK(is_stopped(used) == force);
}

TEST_CASE_METHOD(Cleanup, "a bulk revocation skips logins, also with force") {
  using Action = auth::Change::Action;
  REQUIRE(apply(auth::Change{Action::kAddUser, "ana", {}, {}, "hash"}).reply);
  REQUIRE(apply(auth::Change{Action::kGrantRoles, "ana", {"root"}}).reply);
  REQUIRE(apply(auth::Change{Action::kEnable}).reply);
  const LeaseId login =
      std::get<LeaseGranted>(apply(AddToken{"token", "ana", limits::kLoginTtl, "hash"}).reply.value()).lease;
  CHECK(removed_by(RevokeLeases{{login}, true}) == 0);
  REQUIRE(is_live(login));
  CHECK_FALSE(is_stopped(login));
  CHECK(machine.auth().tokens().contains("token"));
}

TEST_CASE_METHOD(Cleanup, "after a forced revocation, the locks stay held until the lease expires") {
  const LeaseId lease = grant();
  const LeaseId next = grant();
  REQUIRE(apply(lock::Acquire{"a", lease, lock::Mode::kExclusive, "", true, {}, 1, {"b"}}).reply);
  acquire("b", next);
  for (int i = 0; i < 2; ++i) CHECK(removed_by(RevokeLeases{{lease}, true}) == 0);
  if (GENERATE(false, true)) restart();
  CHECK(code_of(apply(RevokeLease{lease})) == Errc::kLeaseNotFound);
  CHECK_FALSE(machine.locks().claim_of("b", next)->holds);
  apply(EndLeases{{lease}});
  CHECK(machine.locks().claim_of("b", next)->holds);
}

TEST_CASE_METHOD(Cleanup, "a run is granted again when its retention is over") {
  REQUIRE(run("job", "short", seconds(5)));
  REQUIRE(run("job", "default"));
  if (GENERATE(false, true)) restart();
  now += seconds(5) - milliseconds(1);
  CHECK_FALSE(run("job", "short"));
  now += milliseconds(1);
  CHECK(run("job", "short"));
  CHECK_FALSE(run("job", "default", seconds(1)));
  now = lock::Runs::kKept;
  CHECK(run("job", "default"));
  CHECK_FALSE(run("job", "short"));
}

TEST_CASE_METHOD(Cleanup, "the retention of a waiter's run starts with the grant") {
  const LeaseId holder = grant();
  acquire("job", holder);
  REQUIRE(apply(run_request("job", "nightly", seconds(5))).reply);
  restart();
  now += seconds(60);
  apply(RevokeLease{holder});
  CHECK(machine.locks().runs().all().at({"job", "nightly"}).expires() == now + seconds(5));
}

TEST_CASE_METHOD(Cleanup, "a new run removes an expired run, although an older run is still recorded") {
  REQUIRE(run("job", "old"));
  now += seconds(1);
  REQUIRE(run("job", "short", seconds(1)));
  now += seconds(1);
  REQUIRE(run("job", "new"));
  CHECK(machine.locks().runs().all().size() == 2);
  CHECK_FALSE(run("job", "old"));
}

TEST_CASE_METHOD(Cleanup, "runs are forgotten by prefix and age") {
  for (const char* name : {"bank/job", "shop/job", "shop0"}) REQUIRE(run(name, "old"));
  now += seconds(1);
  REQUIRE(run("shop/job", "new"));
  now += seconds(9);
  CHECK(removed_by(ForgetRuns{"shop/", milliseconds::max()}) == 0);
  CHECK(removed_by(ForgetRuns{"shop/", seconds(10)}) == 1);
  restart();
  CHECK_FALSE(run("bank/job", "old"));
  CHECK_FALSE(run("shop0", "old"));
  CHECK_FALSE(run("shop/job", "new"));
  CHECK(run("shop/job", "old"));
  CHECK(removed_by(ForgetRuns{}) == 4);
  CHECK(machine.locks().runs().memory_bytes() == 0);
}

TEST_CASE_METHOD(Cleanup, "one command forgets a limited number of runs, and reports that more remain") {
  lock::Acquire request = run_request("job", "");
  for (std::size_t i = 0; i <= ForgetRuns::kMaxRuns; ++i) {
    request.terms.once = std::to_string(i);
    apply(ReleaseLock{"job", acquired_of(apply(request)).token});
  }
  const auto first = std::get<Deleted>(apply(ForgetRuns{}).reply.value());
  CHECK((first.count == ForgetRuns::kMaxRuns && first.more));
  const auto last = std::get<Deleted>(apply(ForgetRuns{}).reply.value());
  CHECK((last.count == 1 && !last.more));
}

}  // namespace holdfast::state
