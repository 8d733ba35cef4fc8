#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/calls.h"

namespace holdfast::test {

namespace {

constexpr std::size_t kPuts = 3'000;

/// What became of puts of 0, 1, 2, ... to one key, that one connection sends without waiting for answers.
struct Outcome {
  std::vector<std::uint64_t> revisions;  // zero: it was not acknowledged
  std::size_t last_value = 0;
};

void hand_over(Cluster& cluster) {
  Member& leader = cluster.leader();
  Member& next = cluster.follower();
  leader.node->transfer_leadership(next.id, milliseconds(2000), [](Result<void>) {});
}

Outcome put_while_leadership_moves(Cluster& cluster, Member& through) {
  auto config = cluster.connect(through).configRequest().send().getConfig();
  std::vector<kj::Promise<std::uint64_t>> answers;
  for (std::size_t i = 0; i < kPuts; ++i) {
    auto request = put_request(config, "key", std::to_string(i));
    request.initCall().setTimeoutMs(30'000);
    answers.push_back(request.send().then([](auto&& results) -> std::uint64_t {
      const auto outcome = results.getOutcome();
      return outcome.isError() ? 0 : outcome.getOk().getRevision();
    }));
    // Some are on their way, some have been answered, some wait.
    if (i % 500 == 250) {
      cluster.run_for(milliseconds(3));
      hand_over(cluster);
    }
  }
  Outcome outcome;
  for (auto& answer : answers) {
    outcome.revisions.push_back(
        cluster.loop.run_until(cluster.loop.timer().timeoutAfter(60 * kj::SECONDS, kj::mv(answer))));
  }
  auto reader = cluster.connect(cluster.leader()).configRequest().send().getConfig();
  auto results = cluster.call(get_request(reader, "key", "key2"));
  REQUIRE(error_of(results));
  outcome.last_value = std::stoul(string_of(results.getOutcome().getOk().getEntries()[0].getValue()));
  return outcome;
}

void check_order(const Outcome& outcome) {
  std::uint64_t last_revision = 0;
  std::size_t last_acknowledged = 0;
  for (std::size_t i = 0; i < outcome.revisions.size(); ++i) {
    if (outcome.revisions[i] == 0) continue;
    if (outcome.revisions[i] <= last_revision) FAIL("put " << i << " was overtaken");
    last_revision = outcome.revisions[i];
    last_acknowledged = i;
  }
  CHECK(last_revision > 0);
  CHECK(outcome.last_value >= last_acknowledged);
}

}  // namespace

TEST_CASE("writes that one connection sends without waiting keep their order while leadership moves") {
  Cluster cluster(3);
  check_order(put_while_leadership_moves(cluster, cluster.follower()));
  check_order(put_while_leadership_moves(cluster, cluster.leader()));
}

}  // namespace holdfast::test
