#include "node/migration/migration.h"

#include "tests/catch.h"
#include "tests/node/one_node.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::node {
namespace {

std::vector<raft::Entry> log_at_level(std::uint16_t level) {
  const state::Command raise{{}, {}, state::RaiseFeatureLevel{level}};
  return {{Term(1), Index(1), raft::EntryKind::kCommand, state::encode(raise).value()}};
}

/// A single member whose log ends with a rise to `level`.
struct StoredAtLevel : OneNode {
  explicit StoredAtLevel(std::uint16_t level, bool holds = false)
      : node(with_hold(holds), ports(), restored(level), std::make_unique<state::Machine>()) {
    node.start();
    pass(node, std::chrono::seconds(4));
  }
  static Options with_hold(bool holds) {
    Options options = OneNode::options();
    options.hold_feature_level = holds;
    options.checkpoint_interval = std::chrono::hours(1);
    return options;
  }
  static raft::Restored restored(std::uint16_t level) {
    raft::Restored restored = alone();
    restored.hard_state.term = Term(1);
    restored.entries = log_at_level(level);
    return restored;
  }
  std::uint16_t level() const { return node.machine().feature_level(); }

  Node node;
};

}  // namespace

TEST_CASE("the level of a new cluster rises to what its members support, unless a member holds it") {
  CHECK(StoredAtLevel(state::level::kFirst).level() == state::kSupportedLevel);
  CHECK(StoredAtLevel(state::level::kFirst, true).level() == kOldestServedLevel);
  CHECK(StoredAtLevel(state::kSupportedLevel, true).level() == state::kSupportedLevel);
}

TEST_CASE("the first command on the data of an older release is the rise, which a checkpoint follows") {
  const StoredAtLevel member(GENERATE(as<std::uint16_t>(), 4, 5, 9, 10, 11, 12, 13));
  const auto first = std::ranges::find(member.log.written, raft::EntryKind::kCommand, &raft::Entry::kind);
  REQUIRE(first != member.log.written.end());
  const state::Operation operation = state::decode(first->payload).value().operation;
  CHECK(std::get<state::RaiseFeatureLevel>(operation).level == kOldestServedLevel);
  CHECK_FALSE(member.checkpoints.commits.empty());
}

TEST_CASE("the level cannot be held for the data of an older release, even if only the log shows its level") {
  const std::uint16_t level = GENERATE(as<std::uint16_t>(), 4, 13);
  const state::Machine empty;
  CHECK(check_can_hold_level(empty, {}));
  CHECK(check_can_hold_level(empty, log_at_level(kOldestServedLevel)));
  CHECK_FALSE(check_can_hold_level(empty, log_at_level(level)));
  state::ClusterOfOne old;
  old.apply(state::RaiseFeatureLevel{level});
  CHECK_FALSE(check_can_hold_level(old.machine, {}));
  CHECK(check_can_hold_level(old.machine, log_at_level(kOldestServedLevel)));
}

}  // namespace holdfast::node
