#include <algorithm>
#include <cstdint>
#include <vector>

#include "node/leader/epoch_start.h"
#include "node/node.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"
#include "tests/state/cluster_of_one.h"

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

  /// An earlier term has started the cluster, so this leader has nothing to announce.
  static raft::Restored started() {
    const Options own = options();
    raft::Restored restored = alone();
    restored.hard_state.term = Term(1);
    const state::AnnounceMember self{own.raft.self, restored.membership.voters.front().name,
                                     own.client_endpoint, state::kSupportedLevel};
    for (const state::Operation& operation :
         {state::Operation(self), state::Operation(state::RaiseFeatureLevel{state::kSupportedLevel})}) {
      restored.entries.push_back({Term(1), Index(restored.entries.size() + 1), raft::EntryKind::kCommand,
                                  state::encode({{}, {}, operation}).value()});
    }
    return restored;
  }

  Node node{options(), ports(), started(), std::make_unique<state::Machine>()};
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

TEST_CASE("every leader assigns lease IDs and an epoch that JSON encodes as strings") {
  state::ClusterOfOne cluster;
  cluster.apply(state::RaiseFeatureLevel{state::kSupportedLevel});
  std::uint64_t smallest = UINT64_MAX;
  // One random epoch in 1,024 would lead to small lease IDs.
  for (std::uint64_t seed = 0; seed < 10'000; ++seed) {
    Proposals proposals([](const std::vector<LeaseId>&) {});
    EpochStart first(proposals, seed);
    first.start_leading();
    first.queued(state::GrantLease{milliseconds(1000)});
    first.add(ClusterTime(0), WallTime(0));
    const auto begin = std::get<state::BeginEpoch>(state::decode(proposals.take_waiting().at(0))->operation);
    cluster.apply(begin);
    smallest = std::min({smallest, begin.epoch, cluster.grant(milliseconds(1000)).value()});
  }
  CHECK(smallest >= std::uint64_t{1} << 53);
}

}  // namespace
}  // namespace holdfast::node
