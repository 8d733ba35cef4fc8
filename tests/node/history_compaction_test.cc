#include "node/history/history_compaction.h"

#include "tests/catch.h"
#include "tests/node/one_node.h"
#include "tests/state/cluster_of_one.h"

/// What a leader compacts of the history, and when.
namespace holdfast::node {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

struct History : state::ClusterOfOne {
  explicit History(std::uint16_t from = state::level::kFirst) {
    apply(state::RaiseFeatureLevel{from});
    apply(state::RaiseFeatureLevel{state::kSupportedLevel});
  }
  void put_at(ClusterTime time, std::size_t bytes = 10) {
    now = time;
    put("/" + std::to_string(machine.revision().value()), std::string(bytes, 'v'));  // it replaces nothing
  }
  void compact(const HistoryLimits& limits) {
    apply(state::CompactHistory{wanted_beginning(limits, machine, now)});
  }
  Revision first() const { return machine.first_watchable(); }
};

constexpr HistoryLimits by_age(milliseconds age) { return {age, 0}; }
constexpr HistoryLimits by_size(std::uint64_t bytes) { return {milliseconds(0), bytes}; }
constexpr std::size_t kMiB = 1 << 20;

}  // namespace

TEST_CASE("a new cluster's history is limited by default, and that of one of the first release if told to") {
  const HistoryLimits defaults{HistoryLimits::kDefaultAge, HistoryLimits::kDefaultBytes};
  const HistoryLimits none{milliseconds(0), 0};
  const auto is = [](const HistoryLimits& found, const HistoryLimits& expected) {
    return found.age == expected.age && found.bytes == expected.bytes;
  };
  const History created;
  CHECK(is(limits_of({}, created.machine), defaults));
  CHECK(
      is(limits_of({milliseconds(0), {}}, created.machine), {milliseconds(0), HistoryLimits::kDefaultBytes}));
  CHECK(is(limits_of(none, created.machine), none));

  const History upgraded(state::level::kFirstRelease);
  CHECK(is(limits_of({}, upgraded.machine), none));
  CHECK(is(limits_of({{}, 5}, upgraded.machine), {HistoryLimits::kDefaultAge, 5}));
  CHECK(is(limits_of({hours(1), {}}, upgraded.machine), {hours(1), HistoryLimits::kDefaultBytes}));
}

TEST_CASE("what is older than the limit goes, and nothing that is younger") {
  History history;
  const HistoryLimits limits = by_age(hours(1));
  CHECK_FALSE(compaction_due(limits, history.machine));
  for (int minute = 1; minute <= 100; ++minute) history.put_at(minutes(minute));
  const auto due = compaction_due(limits, history.machine);
  REQUIRE(due);
  CHECK(*due > hours(1));
  CHECK(*due < history.now);
  history.compact(limits);
  CHECK(history.first() > Revision(25));
  CHECK(history.first() <= Revision(41));
  CHECK(*compaction_due(limits, history.machine) > history.now);
}

TEST_CASE("at rest all goes that is old, to the last change, and then nothing is due") {
  History history;
  const HistoryLimits limits = by_age(seconds(64));
  for (int second = 0; second < 10; ++second) history.put_at(seconds(second));
  CHECK(compaction_due(limits, history.machine) == seconds(9 + 64 + 1));
  history.now = seconds(74);
  const Revision last = history.machine.revision();
  history.compact(limits);
  CHECK(history.first() == last.next());
  CHECK(history.machine.revision() == last.next());
  CHECK_FALSE(compaction_due(limits, history.machine));
  // Revisions go on without a change of the configuration.
  history.acquire("deploy", history.grant());
  CHECK_FALSE(compaction_due(limits, history.machine));
}

TEST_CASE("of too large a history a good piece goes at a time") {
  History history;
  const HistoryLimits limits = by_size(64 * kMiB);
  int compactions = 0;
  for (int i = 0; i < 200; ++i) {
    history.put_at(ClusterTime(i), kMiB);
    if (!compaction_due(limits, history.machine)) continue;
    ++compactions;
    const Revision before = history.first();
    history.compact(limits);
    CHECK(history.first().value() >= before.value() + 4);
  }
  CHECK(compactions > 10);
  CHECK(compactions < 40);
  CHECK(history.machine.revision().value() - history.first().value() > 55);
}

TEST_CASE("a limit below what is between two marks is kept too, by all that there is") {
  History history;
  const HistoryLimits limits = by_size(1000);
  for (int i = 0; i < 8; ++i) history.put_at(ClusterTime(i), 100);
  CHECK(compaction_due(limits, history.machine));
  history.compact(limits);
  CHECK(history.first() == Revision(10));
  history.put_at(ClusterTime(9));
  CHECK_FALSE(compaction_due(limits, history.machine));
}

TEST_CASE(
    "a history from before there were marks goes whole, when its end is old or what follows too large") {
  state::ClusterOfOne cluster;
  const auto put = [&](std::size_t bytes) { cluster.put("/a", std::string(bytes, 'v')); };
  for (int i = 0; i < 10; ++i) put(10 * kMiB / 100);
  cluster.now = hours(100);
  cluster.apply(state::RaiseFeatureLevel{state::kSupportedLevel});
  CHECK(compaction_due(by_age(hours(2)), cluster.machine) > hours(102));
  CHECK_FALSE(compaction_due(by_size(5 * kMiB), cluster.machine));
  SECTION("its age") {
    cluster.now = hours(103);
    CHECK(wanted_beginning(by_age(hours(2)), cluster.machine, cluster.now) == Revision(11));
  }
  SECTION("the size of what follows") {
    for (int i = 0; i < 6; ++i) put(kMiB);
    REQUIRE(compaction_due(by_size(5 * kMiB), cluster.machine));
    CHECK(wanted_beginning(by_size(5 * kMiB), cluster.machine, cluster.now) > Revision(11));
  }
}

namespace {

struct Leader : OneNode {
  static Options limited() {
    Options options = OneNode::options();
    options.history = {seconds(60), 10 * kMiB};
    return options;
  }
  Leader() {
    node.start();
    pass(node, seconds(4));
    REQUIRE(node.machine().feature_level() == state::kSupportedLevel);
  }
  void put(std::size_t bytes = 10) {
    const std::string key = "/" + std::to_string(node.machine().revision().value());
    node.propose(config::Put{key, Blob(std::string(bytes, 'v')), {}, {}}, {}, seconds(2),
                 [](const state::Reply& reply) { CHECK(reply); });
    settle();
  }
  Node node{limited(), ports(), alone(), std::make_unique<state::Machine>()};
};

}  // namespace

TEST_CASE_METHOD(Leader, "a leader compacts what is too old, once, and is at rest then") {
  for (int i = 0; i < 5; ++i) put();
  pass(node, seconds(50));
  CHECK(node.machine().first_watchable() == Revision(1));
  pass(node, seconds(15));
  CHECK(node.machine().first_watchable() == Revision(7));
  const Index applied = node.machine().applied();
  pass(node, seconds(200));
  CHECK(node.machine().applied() == applied);
}

TEST_CASE_METHOD(Leader, "a leader compacts what is too large, and not with each change") {
  const Index before = node.machine().applied();
  for (int i = 0; i < 100; ++i) {
    put(kMiB / 2);
    pass(node, milliseconds(200));
  }
  const Revision first = node.machine().first_watchable();
  CHECK(first > Revision(75));
  CHECK(first < Revision(90));
  CHECK(node.machine().applied().value() - before.value() < 100 + 25);
  CHECK(node.history_limits().age == seconds(60));
}

}  // namespace holdfast::node
