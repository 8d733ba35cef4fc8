#include "node/node.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"

/// A leader's own mark on the history, in front of all that it adds. docs/internals/design.md#epochs
namespace holdfast::node {
namespace {

struct Fixture : OneNode {
  Fixture() {
    node.start();
    pass(node, std::chrono::seconds(4));
    REQUIRE(node.machine().feature_level() == state::kSupportedLevel);
  }
  void put() {
    node.propose(config::Put{"/a", Blob("v"), {}, {}}, {}, std::chrono::seconds(2),
                 [](const state::Reply& reply) { CHECK(reply); });
  }

  Node node{options(), ports(), alone(), std::make_unique<state::Machine>()};
};

TEST_CASE_METHOD(Fixture, "a leader that adds nothing begins no epoch") {
  const Index before = node.machine().applied();
  pass(node, std::chrono::seconds(20));
  CHECK(node.machine().epochs().all().empty());
  CHECK(node.machine().applied() == before);
}

TEST_CASE_METHOD(Fixture, "a leader begins one epoch, in front of the first that it adds") {
  const Index before = node.machine().applied();
  put();
  put();
  settle();
  put();
  settle();
  CHECK(node.machine().applied() == before + 4);
  CHECK(node.machine().epochs().all().size() == 1);
  CHECK(node.machine().epochs().at(Revision(2)) != 0);
}

}  // namespace
}  // namespace holdfast::node
