#include "tests/catch.h"
#include "tests/node/one_node.h"

/// How a new cluster begins to take writes.
namespace holdfast::node {
namespace {

constexpr WallTime kTime{1'800'000'000'123};

struct Fresh : OneNode {
  static Options with_clock() {
    Options options = OneNode::options();
    options.wall_clock = [] { return kTime; };
    return options;
  }
  void put(const std::string& key) {
    node.propose(config::Put{key, Blob("v"), {}, {}}, {}, std::chrono::seconds(5),
                 [this](state::Reply reply) { replies.push_back(std::move(reply)); });
  }
  bool has_written() const { return !replies.empty() && replies.back(); }

  std::vector<state::Reply> replies;
  Node node{with_clock(), ports(), alone(), std::make_unique<state::Machine>()};
};

}  // namespace

TEST_CASE_METHOD(Fresh, "the first write has revision 2, however early it is asked for") {
  node.start();
  for (int i = 0; i < 1000 && !has_written(); ++i) {
    put("/a");
    loop.run();
    if (!log.waiting.empty()) log.sync();
    loop.run();
    loop.pass(milliseconds(10));
    node.on_alarm();
  }
  REQUIRE(has_written());
  for (const state::Reply& refused : replies) {
    if (!refused) CHECK(is_safe_to_retry(refused.error().code));
  }
  CHECK(node.machine().config().find("/a")->create_revision() == Revision(2));
}

TEST_CASE_METHOD(Fresh, "a key has the time of the leader's wall clock") {
  node.start();
  pass(node, std::chrono::seconds(4));
  put("/a");
  settle();
  REQUIRE(has_written());
  CHECK(node.machine().config().find("/a")->time() == kTime);
  CHECK(node.machine().wall_time() == kTime);
}

}  // namespace holdfast::node
