#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/state/checkpoint_disk.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {
namespace {

using lock::Mode;

lock::Acquire wish_for(const std::string& lock, LeaseId lease, Mode mode = Mode::kExclusive,
                       lock::Terms terms = {}, std::vector<std::string> also = {}) {
  return {lock, lease, mode, "me", true, {}, 1, std::move(also), std::move(terms)};
}

struct WithModes : ClusterOfOne {
  WithModes() { apply(RaiseFeatureLevel{level::kLockModes}); }

  Applied as(const std::string& user, Operation operation) {
    const Command command{{}, now, std::move(operation), {}, Author{machine.auth().id_of(user)}};
    return machine.apply(machine.applied().next(), encode(command).value());
  }
  bool is_held_with(const std::string& lock, std::uint64_t token) {
    const Compare compare{{lock, ""}, Compare::Target::kLockToken, Compare::Relation::kEqual, token, Blob()};
    return std::get<Transacted>(apply(Transaction{{compare}, {}, {}}).reply.value()).succeeded;
  }
};

}  // namespace

TEST_CASE("what an older member would misread waits for the level of lock modes") {
  ClusterOfOne cluster;
  cluster.apply(RaiseFeatureLevel{level::kUsers});
  const LeaseId lease = cluster.grant();
  for (const Operation& operation : std::vector<Operation>{
           wish_for("a", lease, Mode::kShared), wish_for("a", lease, Mode::kExclusive, {}, {"b"}),
           wish_for("a", lease, Mode::kExclusive, {.delay = milliseconds(1)}),
           wish_for("a", lease, Mode::kExclusive, {.once = "x"}),
           wish_for("a", lease, Mode::kExclusive, {.around = {lease}}), ReleaseLock{"a", Token(1), "next"},
           Proclaim{"a", Token(1), ""}, AskToResign{"a", {}, ""}, lock::Unlock{"a", {}}}) {
    CHECK(decode(encode(Command{{}, {}, operation}).value(), level::kUsers).error().code ==
          Errc::kNotEnabled);
    CHECK(code_of(cluster.apply(operation)) == Errc::kNotEnabled);
  }
  CHECK(acquired_of(cluster.apply(wish_for("a", lease))).token);
}

TEST_CASE("terms that do not fit together, or are too large, are refused with the reason") {
  const LeaseId lease(1);
  const auto why = [](const lock::Acquire& wish) { return validate(wish).error().message; };
  CHECK_THAT(why(wish_for("a", lease, Mode::kPermit)), Catch::Contains("permits"));
  CHECK_THAT(why(wish_for("a", lease, Mode::kShared, {.permits = 2})), Catch::Contains("permits"));
  CHECK_THAT(why(wish_for("a", lease, Mode::kShared, {.value = "v"})), Catch::Contains("candidate"));
  CHECK_THAT(why(wish_for("a", lease, Mode::kCandidate, {}, {"b"})),
             Catch::Contains("cannot request further locks"));
  CHECK_THAT(why(wish_for("a", lease, Mode::kCandidate, {.value = std::string(4097, 'x')})),
             Catch::Contains("4096"));
  CHECK_THAT(why(wish_for("a", lease, Mode::kExclusive, {}, {"b", "a"})), Catch::Contains("twice"));
  CHECK_THAT(why(wish_for("a", lease, Mode::kExclusive, {}, {""})), Catch::Contains("empty"));
  CHECK_THAT(why(wish_for("a", lease, Mode::kExclusive, {}, std::vector<std::string>(64, "b"))),
             Catch::Contains("64"));
  CHECK_THAT(why(wish_for("a", lease, Mode::kExclusive, {.delay = std::chrono::hours(25)})),
             Catch::Contains("at most"));
}

TEST_CASE_METHOD(WithModes,
                 "a transaction takes the token of each who shares a lock, and none that was lost") {
  const LeaseId first = grant();
  apply(wish_for("a", first, Mode::kShared, {.delay = milliseconds(100)}));
  const LeaseId second = grant();
  apply(wish_for("a", second, Mode::kShared));
  CHECK((is_held_with("a", 1) && is_held_with("a", 2) && !is_held_with("a", 3) && !is_held_with("a", 0)));
  apply(RevokeLease{first});
  CHECK((!is_held_with("a", 1) && is_held_with("a", 2)));
  apply(RevokeLease{second});
  CHECK(is_held_with("a", 0));
}

TEST_CASE_METHOD(WithModes, "an unlocked lease cannot be revoked while it holds the lock") {
  const LeaseId lease = grant();
  acquire("a", lease);
  REQUIRE(apply(lock::Unlock{"a", {}}).reply);
  CHECK(machine.leases().find(lease)->is_unlocked);
  CHECK(machine.locks().find_holder("a", Token(1))->eviction.by == "an operator");
  CHECK(code_of(apply(RevokeLease{lease})) == Errc::kLeaseNotFound);
  CHECK(is_held_with("a", 1));
  SECTION("it runs out") { apply(EndLeases{{lease}}); }
  SECTION("or is revoked once it holds nothing") {
    apply(lock::Unlock{"a", {}, true});
    CHECK(apply(RevokeLease{lease}).reply);
  }
  CHECK((is_held_with("a", 0) && machine.leases().all().empty()));
}

TEST_CASE_METHOD(WithModes, "claims on several locks, delays and runs go on from a checkpoint") {
  const LeaseId lost = grant();
  const LeaseId holder = grant();
  const LeaseId waiter = grant();
  apply(wish_for("c", lost, Mode::kExclusive, {.delay = milliseconds(100), .once = "monday"}));
  apply(wish_for("a", holder, Mode::kExclusive, {}, {"b"}));
  apply(wish_for("b", waiter, Mode::kExclusive, {.around = {lost, holder}}, {"c"}));
  apply(RevokeLease{lost});
  CheckpointDisk disk;
  take_checkpoint(machine, disk, 2, [] {});
  ClusterOfOne loaded;
  disk.load_into(loaded.machine);
  check_equal(machine, loaded.machine);
  CHECK(code_of(loaded.apply(wish_for("c", holder, Mode::kExclusive, {.once = "monday"}))) ==
        Errc::kLockHeld);
  loaded.apply(ReleaseLock{"a", Token(2)});
  CHECK(loaded.machine.locks().held() == 0);
  loaded.now = milliseconds(100);
  loaded.apply(TimeOutWaiters{loaded.machine.locks().overdue(loaded.now, 10)});
  CHECK((loaded.machine.locks().find_holder("b", Token(3)) &&
         loaded.machine.locks().find_holder("c", Token(3))));
}

TEST_CASE_METHOD(WithModes,
                 "a reader that loses its right is not granted by the writer before it that loses its own") {
  using enum auth::Change::Action;
  apply(auth::Change{kAddUser, "ana", {}, {}, "hash"});
  apply(auth::Change{kGrantRoles, "ana", {"root"}});
  for (const Mode mode : {Mode::kShared, Mode::kExclusive, Mode::kShared})
    apply(wish_for("a", grant(), mode));
  const Applied enabled = as("ana", auth::Change{kEnable});
  REQUIRE(enabled.reply);
  CHECK(enabled.events.size() == 2);
  CHECK(machine.locks().last_token() == Token(1));
  REQUIRE(as("ana", lock::Unlock{"a", {}, false, {"desk", "why"}}).reply);
  CHECK(machine.locks().find_holder("a", Token(1))->eviction.by == "user ana (desk)");
}

TEST_CASE_METHOD(WithModes, "nesting, the minimum hold time and downgrade wait for their feature level") {
  apply(RaiseFeatureLevel{level::kHealth});
  const LeaseId lease = grant();
  const std::vector<Operation> operations{
      wish_for("a", lease, Mode::kExclusive, {.inside = {lease}}),
      wish_for("b", lease, Mode::kExclusive, {.at_least = milliseconds(1)}),
      lock::Downgrade{"a", lease, Token(1)}};
  for (const Operation& operation : operations) CHECK(code_of(apply(operation)) == Errc::kNotEnabled);
  apply(RaiseFeatureLevel{level::kLockNesting});
  for (const Operation& operation : operations) CHECK(acquired_of(apply(operation)).token);
  CHECK((!is_held_with("a", 1) && is_held_with("a", 3)));
}

TEST_CASE_METHOD(WithModes, "a request is nested only in the leases of its own user") {
  using enum auth::Change::Action;
  apply(RaiseFeatureLevel{level::kLockNesting});
  for (const char* user : {"ana", "bo"}) {
    apply(auth::Change{kAddUser, user, {}, {}, "hash"});
    apply(auth::Change{kGrantRoles, user, {"root"}});
  }
  REQUIRE(as("ana", auth::Change{kEnable}).reply);
  const auto lease_of = [&](const std::string& user) {
    return std::get<LeaseGranted>(as(user, GrantLease{milliseconds(10'000)}).reply.value()).lease;
  };
  const LeaseId outer = lease_of("ana");
  as("ana", wish_for("a", outer));
  as("bo", wish_for("a", lease_of("bo"), Mode::kExclusive, {}, {"b"}));
  const std::string user = GENERATE("ana", "bo");
  const Applied reader = as(user, wish_for("a", lease_of(user), Mode::kShared, {.inside = {outer}}));
  CHECK(acquired_of(reader).outer_lease == (user == "ana" ? outer : LeaseId()));
  CHECK(std::get<LockAnswer>(decode_reply(encode(reader.reply)).value().value()).acquired ==
        acquired_of(reader));
  const Applied writer = as(user, wish_for("b", lease_of(user), Mode::kExclusive, {.inside = {outer}}));
  CHECK(bool(acquired_of(writer).token) == (user == "ana"));
}

TEST_CASE_METHOD(WithModes, "deferred runs and the maximum hold time wait for their feature level") {
  apply(RaiseFeatureLevel{level::kLeaseOrder});
  const LeaseId lease = grant();
  const std::vector<Operation> operations{
      wish_for("a", lease, Mode::kExclusive, {.once = "monday", .defers_run = true}),
      wish_for("b", lease, Mode::kExclusive, {.at_most = milliseconds(1)}), lock::StartRun{"a", Token(1)}};
  for (const Operation& operation : operations) CHECK(code_of(apply(operation)) == Errc::kNotEnabled);
  apply(RaiseFeatureLevel{level::kDeferredRuns});
  for (const Operation& operation : operations) CHECK(apply(operation).reply);
}

TEST_CASE_METHOD(WithModes, "a repeated proclamation replaces only an older value") {
  apply(wish_for("e", grant(), Mode::kCandidate));
  const auto proclaim = [this](const char* value, Revision revision = {}) {
    return apply(Proclaim{"e", Token(1), value, revision});
  };
  const auto leader = [this] { return *machine.locks().find_holder("e", Token(1)); };
  REQUIRE(proclaim("saved").reply);
  CHECK(leader().value_revision == Revision());
  const Revision lost = revision_of(put("/a", "1"));
  CHECK(code_of(proclaim("lost", lost)) == Errc::kNotEnabled);

  apply(RaiseFeatureLevel{level::kValueRevisions});
  CHECK(code_of(proclaim("lost", machine.revision().next())) == Errc::kFutureRevision);
  REQUIRE(proclaim("lost", lost).reply);
  CHECK(leader().terms.value == "lost");
  CHECK(leader().value_revision == lost);

  REQUIRE(proclaim("newer").reply);
  REQUIRE(proclaim("lost", lost).reply);
  CHECK(leader().terms.value == "newer");
  CHECK(leader().value_revision == machine.revision());

  CheckpointDisk disk;
  take_checkpoint(machine, disk, 100, [] {});
  Machine loaded;
  disk.load_into(loaded);
  CHECK(loaded.locks().find_holder("e", Token(1))->value_revision == machine.revision());
}

TEST_CASE("an invalid maximum hold time or deferred run is rejected with the reason") {
  const auto why = [](Mode mode, const lock::Terms& terms) {
    const Result<void> valid = validate(wish_for("a", LeaseId(1), mode, terms));
    return valid ? std::string() : valid.error().message;
  };
  const milliseconds second(1000);
  CHECK_THAT(why(Mode::kExclusive, {.defers_run = true}), Catch::Contains("names a run"));
  CHECK_THAT(why(Mode::kCandidate, {.at_most = second}), Catch::Contains("candidate"));
  for (const milliseconds time : {milliseconds(-1), milliseconds::max()})
    CHECK_THAT(why(Mode::kExclusive, {.at_most = time}), Catch::Contains("between 1ms and"));
  CHECK_THAT(why(Mode::kExclusive, {.at_least = 2 * second, .at_most = second}),
             Catch::Contains("1s is shorter than the minimum hold time of 2s"));
  CHECK(why(Mode::kExclusive, {.at_least = second, .at_most = second}).empty());
}

TEST_CASE_METHOD(WithModes, "deferred runs and maximum hold times continue from a checkpoint") {
  apply(RaiseFeatureLevel{level::kDeferredRuns});
  const lock::Terms terms{
      .once = "monday", .keep = milliseconds(5000), .defers_run = true, .at_most = milliseconds(100)};
  const LeaseId holder = grant();
  acquire("a", grant());
  apply(wish_for("a", holder, Mode::kExclusive, terms, {"b"}));
  apply(wish_for("a", grant(), Mode::kExclusive, terms));
  apply(ReleaseLock{"a", Token(1)});
  CheckpointDisk disk;
  const auto apply_to_both = [&](const Operation& operation) {
    take_checkpoint(machine, disk, 2, [] {});
    ClusterOfOne loaded;
    disk.load_into(loaded.machine);
    check_equal(machine, loaded.machine);
    loaded.now = now;
    REQUIRE(apply(operation).reply);
    REQUIRE(loaded.apply(operation).reply);
    CHECK(machine.digest() == loaded.machine.digest());
  };
  CHECK(machine.locks().runs().all().empty());
  apply_to_both(lock::StartRun{"a", Token(2)});
  CHECK(machine.locks().runs().all().size() == 1);
  now = terms.at_most;
  apply_to_both(TimeOutWaiters{machine.locks().overdue(now, 10)});
  CHECK(code_of(apply(RevokeLease{holder})) == Errc::kLeaseNotFound);
  apply_to_both(EndLeases{{holder}});
  CHECK(machine.locks().all().empty());
}

TEST_CASE_METHOD(WithModes, "the timeline names the maximum hold time as the only cause of the loss") {
  apply(RaiseFeatureLevel{level::kMaximumHold});
  const LeaseId lease = grant();
  apply(wish_for("a", lease, Mode::kExclusive, {.at_most = milliseconds(2000)}));
  const std::size_t before = machine.tables().timeline.rows().events.all().size();
  now = milliseconds(2000);
  apply(TimeOutWaiters{machine.locks().overdue(now, 10)});
  apply(EndLeases{{lease}});
  REQUIRE(machine.tables().timeline.rows().events.all().size() == before + 1);
  const timeline::Event& event = machine.tables().timeline.rows().events.all().rbegin()->second;
  CHECK(event.type == timeline::Type::kLockUnlocked);
  CHECK(event.cause == timeline::Cause::kMaxHoldTime);
  CHECK((event.subject == "a" && event.detail == "after 2s"));
}

}  // namespace holdfast::state
