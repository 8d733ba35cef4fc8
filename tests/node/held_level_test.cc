#include "tests/catch.h"
#include "tests/node/one_node.h"

namespace holdfast::node {
namespace {

/// A single member whose log ends with a raise to `found`.
struct Holding : OneNode {
  explicit Holding(std::uint16_t found, bool holds)
      : node(told_to(holds), ports(), restored(found), std::make_unique<state::Machine>()) {
    node.start();
    pass(node, std::chrono::seconds(4));
  }
  static Options told_to(bool hold) {
    Options options = OneNode::options();
    options.hold_feature_level = hold;
    return options;
  }
  static raft::Restored restored(std::uint16_t level) {
    raft::Restored restored = alone();
    restored.hard_state.term = Term(1);
    raft::Entry entry;
    entry.term = Term(1);
    entry.index = Index(1);
    entry.payload = state::encode({{}, {}, state::RaiseFeatureLevel{level}}).value();
    restored.entries.push_back(std::move(entry));
    return restored;
  }
  std::uint16_t level() const { return node.machine().feature_level(); }

  Node node;
};

}  // namespace

TEST_CASE("the feature level rises to what the members support, unless one of them holds it") {
  CHECK(Holding(state::level::kFirst, false).level() == state::kSupportedLevel);
  CHECK(Holding(state::level::kFirst, true).level() == state::level::kFirstRelease);
  CHECK(Holding(state::level::kFirstRelease, true).level() == state::level::kFirstRelease);
}

TEST_CASE("a member that is told to hold a level that has risen already does not bring it down") {
  CHECK(Holding(state::kSupportedLevel, true).level() == state::kSupportedLevel);
}

}  // namespace holdfast::node
