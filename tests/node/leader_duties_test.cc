#include "node/leader/leader_duties.h"

#include <utility>

#include "tests/catch.h"

namespace holdfast::node {
namespace {

using state::AnnounceMember;
using state::RaiseFeatureLevel;
namespace level = state::level;

/// A leader in leadership whose log is decided when the test says so.
struct Office {
  Office() {
    machine.skip(Index(1));
    membership.voters = {member(1), member(2), member(3)};
    leases.start(machine.leases(), now);
    clock.start(machine.time(), now);
    duties.start_leading();
  }

  static raft::Member member(std::uint64_t id) {
    raft::Member member;
    member.id = MemberId(id);
    member.name = "n" + std::to_string(id);
    return member;
  }
  void reach(std::uint64_t id, std::uint16_t feature_level) {
    duties.member_reached(MemberId(id), "host:" + std::to_string(id), feature_level);
  }
  /// Applies all that was proposed, and what follows from that.
  void decide() {
    duties.run(now);
    while (!proposed.empty()) {
      for (auto& [operation, settled] : std::exchange(proposed, {})) {
        raises += std::holds_alternative<RaiseFeatureLevel>(operation) ? 1 : 0;
        const auto bytes = state::encode({{}, clock.at(now), operation});
        REQUIRE(bytes);
        REQUIRE_FALSE(machine.apply(machine.applied().next(), *bytes).not_understood);
        settled();
      }
      duties.run(now);
    }
  }

  /// Of a cluster of one, in which nothing else is due.
  void register_with_ttl(const std::string& id, milliseconds ttl) {
    membership.voters = {member(1)};
    reach(1, kOldestServedLevel);
    decide();
    state::RegisterInstance wish{"web", {}, {}, true};
    wish.instance.id = id;
    wish.instance.check = {.kind = registry::Check::Kind::kTtl, .interval = ttl, .remove_after = ttl};
    proposed.emplace_back(wish, [] {});
    decide();
  }

  Instant now{std::chrono::seconds(1)};
  state::Machine machine;
  raft::Membership membership;
  LeaseClock leases;
  ClusterClock clock;
  std::vector<std::pair<state::Operation, Callback<void()>>> proposed;
  int raises = 0;
  LeaderDuties duties{machine, leases, clock, [this]() -> const raft::Membership& { return membership; },
                      [this](state::Operation operation, Callback<void()> settled) {
                        proposed.emplace_back(std::move(operation), std::move(settled));
                      }};
};

}  // namespace

TEST_CASE_METHOD(Office, "the level rises once every member has announced that it supports more") {
  reach(1, level::kBoundedDeletes);
  reach(2, level::kBoundedDeletes);
  decide();
  CHECK(machine.feature_level() == level::kFirst);  // nobody knows what the third can do
  reach(3, level::kBoundedDeletes);
  decide();
  CHECK(machine.feature_level() == level::kBoundedDeletes);
  CHECK(raises == 1);
  decide();
  CHECK(raises == 1);
}

TEST_CASE_METHOD(Office, "a member of the version before keeps the level down until it is upgraded") {
  reach(1, level::kBoundedDeletes);
  reach(2, level::kBoundedDeletes);
  reach(3, level::kFirst);
  decide();
  CHECK(machine.feature_level() == level::kFirst);
  CHECK(machine.level_of(MemberId(1)) == level::kBoundedDeletes);
  CHECK(machine.level_of(MemberId(3)) == level::kFirst);

  duties.member_lost(MemberId(3));  // it is stopped, and comes back as the new version
  decide();
  CHECK(machine.feature_level() == level::kFirst);
  reach(3, level::kBoundedDeletes);
  decide();
  CHECK(machine.feature_level() == level::kBoundedDeletes);
}

TEST_CASE_METHOD(Office, "a learner counts, and a member that was removed does not") {
  membership.voters = {member(1), member(2)};
  membership.learners = {member(3)};
  reach(1, level::kBoundedDeletes);
  reach(2, level::kBoundedDeletes);
  reach(3, level::kFirst);
  decide();
  CHECK(machine.feature_level() == level::kFirst);
  membership.learners.clear();
  duties.membership_changed();
  CHECK(duties.due() == Instant::min());
  decide();
  CHECK(machine.feature_level() == level::kBoundedDeletes);
}

TEST_CASE_METHOD(Office, "what was refused is not due again before the pause is over") {
  reach(1, level::kFirst);
  duties.pause_until(now + milliseconds(10));
  CHECK(duties.due() == now + milliseconds(10));
  duties.run(now);
  CHECK(proposed.empty());
  now += milliseconds(10);
  duties.run(now);
  CHECK_FALSE(proposed.empty());
}

TEST_CASE_METHOD(Office, "a voter on its way out is announced by its name") {
  membership.voters = {member(2), member(3)};
  membership.outgoing_voters = {member(1), member(2), member(3)};
  reach(1, level::kFirst);
  decide();
  REQUIRE(machine.members().contains(MemberId(1)));
  CHECK(machine.members().at(MemberId(1)).name == "n1");
}

TEST_CASE_METHOD(Office, "states are compared when there is news, and not more often than that") {
  int comparisons = 0;
  const auto count = [&] {
    duties.run(now);
    for (auto& [operation, settled] : std::exchange(proposed, {})) {
      comparisons += std::holds_alternative<state::CompareStates>(operation) ? 1 : 0;
      machine.apply(machine.applied().next(), state::encode({{}, {}, operation}).value());
      settled();
    }
    return comparisons;
  };
  machine.apply(Index(2), state::encode({{}, {}, RaiseFeatureLevel{kOldestServedLevel}}).value());
  for (std::uint64_t id : {1, 2, 3}) reach(id, kOldestServedLevel);
  decide();
  CHECK(duties.due() == kNever);
  machine.skip(machine.applied().next());
  CHECK(count() == 0);
  CHECK(duties.due() == now + LeaderDuties::kBetweenComparisons);
  now += LeaderDuties::kBetweenComparisons;
  CHECK(count() == 1);
  now += LeaderDuties::kBetweenComparisons;
  CHECK(count() == 1);
  reach(3, kOldestServedLevel);  // it was away, and may have come back with another state
  CHECK(count() == 2);
}

// Whoever claims to know a later membership may connect: a stranger could fill the log, and with names of its
// choice.
TEST_CASE_METHOD(Office, "who connects and is in no membership is announced only once it comes into it") {
  reach(4, level::kFirst);
  decide();
  CHECK_FALSE(machine.members().contains(MemberId(4)));
  membership.learners = {member(4)};
  duties.membership_changed();
  decide();
  REQUIRE(machine.members().contains(MemberId(4)));
  CHECK(machine.members().at(MemberId(4)).name == "n4");
}

TEST_CASE_METHOD(Office, "a new leader raises what its predecessor left undone") {
  for (std::uint64_t id : {1, 2, 3}) reach(id, level::kBoundedDeletes);
  duties.run(now);
  duties.stop_leading();
  for (auto& [operation, settled] : std::exchange(proposed, {})) {
    machine.apply(machine.applied().next(), state::encode({{}, {}, operation}).value());
    settled();
  }
  CHECK(machine.feature_level() == level::kFirst);
  duties.start_leading();
  decide();
  CHECK(machine.feature_level() == level::kBoundedDeletes);
}

TEST_CASE_METHOD(Office, "a leader wakes when a mark is overdue, and rests when none may be removed") {
  const Instant begun = now;
  register_with_ttl("a", milliseconds(500));
  register_with_ttl("b", milliseconds(503));
  CHECK(duties.due() == begun + milliseconds(500));
  now = begun + milliseconds(499);
  duties.run(now);
  CHECK(proposed.empty());
  now = begun + milliseconds(500);
  duties.run(now);
  CHECK(proposed.size() == 1);
  CHECK(duties.due() == kNever);  // until that is decided
  decide();
  CHECK(duties.due() == begun + milliseconds(510));  // close deadlines share a command
  now = duties.due();
  decide();
  CHECK(machine.registry().find("web", "b")->health == registry::Health::kCritical);
  CHECK(duties.due() == kNever);
}

TEST_CASE_METHOD(Office, "an expiry of checks that came to nothing is proposed again, after a pause") {
  register_with_ttl("a", milliseconds(500));
  now += milliseconds(500);
  duties.run(now);
  REQUIRE(proposed.size() == 1);
  SECTION("it was refused") { proposed.front().second(); }
  SECTION("leadership was lost and won") {
    duties.stop_leading();
    duties.start_leading();
  }
  proposed.clear();
  duties.run(now);
  CHECK(proposed.empty());
  now = duties.due();
  decide();
  CHECK(machine.registry().find("web", "a")->health == registry::Health::kCritical);
}

}  // namespace holdfast::node
