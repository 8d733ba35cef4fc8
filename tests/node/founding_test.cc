#include "tests/catch.h"
#include "tests/node/one_node.h"

/// What a member says while its cluster has not begun, or its data is outdated.
namespace holdfast::node {
namespace {

using std::chrono::seconds;

/// Member 1 of three.
struct Founder : OneNode {
  explicit Founder(const raft::PeerInfo& info = {"data-1"}, const std::string& on_record = "") {
    Options self = options();
    self.raft.info = info;
    raft::Restored restored;
    for (std::uint64_t id : {1, 2, 3}) {
      const std::string number = std::to_string(id);
      const std::string data = on_record.empty() ? "" : on_record + number;
      restored.membership.voters.push_back({MemberId(id), "n" + number, "peer:" + number, data});
    }
    node = std::make_unique<Node>(self, ports(), std::move(restored), std::make_unique<state::Machine>());
    node->start();
  }
  /// Returns: null if it has no such condition.
  const Condition* find(const std::string& name) {
    conditions = node->conditions();
    const auto found = std::find_if(conditions.begin(), conditions.end(),
                                    [&](const Condition& condition) { return condition.name == name; });
    return found == conditions.end() ? nullptr : &*found;
  }

  std::unique_ptr<Node> node;
  std::vector<Condition> conditions;
};

TEST_CASE("a founder names those who have not said that they are new") {
  Founder founder;
  REQUIRE(founder.find("waits_for_founders"));
  CHECK(founder.find("waits_for_founders")->reason.find("n2, n3") != std::string::npos);
  founder.node->peer_connected(MemberId(2), "host:2", {"data-2", raft::Founding::kNew});
  CHECK(founder.node->awaited_founders() == std::vector<std::string>{"n3"});
  founder.node->peer_connected(MemberId(3), "host:3", {"data-3", raft::Founding::kNew});
  CHECK(founder.find("waits_for_founders") == nullptr);

  // One of them was wiped, and the other one shows that the cluster exists.
  founder.node->peer_connected(MemberId(3), "host:3", {"data-3", raft::Founding::kFounded});
  CHECK(founder.node->awaited_founders() == std::vector<std::string>{"n3"});
}

TEST_CASE("a member whose data is an older copy says so until it has caught up") {
  const raft::PeerInfo own{"data-1", raft::Founding::kFounded, {raft::RunId(1), raft::RunId(3)}};
  Founder member(own, "data-");
  CHECK(member.find("older_copy") == nullptr);
  raft::PeerInfo two{"data-2", raft::Founding::kFounded, {raft::RunId(8)}};
  two.recorded_run = raft::RunId(2);  // a start that this data does not remember
  member.node->peer_connected(MemberId(2), "host:2", two);
  CHECK(member.find("older_copy"));
}

TEST_CASE("a lone voter that has led an older copy ends as soon as another member says so") {
  OneNode alone;
  Options self = alone.options();
  self.raft.info = {"data-1", raft::Founding::kFounded, {raft::RunId(1), raft::RunId(3)}};
  int ended = 0;
  self.diverged = [&](const Error&) { ++ended; };
  Node node(self, alone.ports(), OneNode::alone(), std::make_unique<state::Machine>());
  node.start();
  alone.pass(node, milliseconds(10));
  REQUIRE(node.is_leader());
  raft::PeerInfo two{"data-2", raft::Founding::kFounded, {raft::RunId(8)}};
  two.recorded_run = raft::RunId(3);
  node.peer_greeted(two);
  CHECK(ended == 0);
  two.recorded_run = raft::RunId(2);
  node.peer_greeted(two);
  CHECK(ended == 1);
}

}  // namespace
}  // namespace holdfast::node
