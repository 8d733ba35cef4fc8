#include "state/feature_level.h"
#include "tests/catch.h"
#include "tests/rpc/calls.h"

namespace holdfast::test {

namespace {

/// A cluster whose feature level allows compactions, with a few revisions.
struct WithHistory : Cluster {
  WithHistory() : Cluster(3) {
    REQUIRE(run_until([&] {
      return std::all_of(members.begin(), members.end(), [](const auto& member) {
        return member->node->machine().feature_level() >= state::level::kSecondRelease;
      });
    }));
    config = connect(GENERATE(true, false) ? leader() : follower()).configRequest().send().getConfig();
    for (int i = 0; i < 5; ++i) newest = put(*this, config, "a", std::to_string(i));
  }

  Result<std::uint64_t> compact(std::uint64_t first) {
    auto request = config.compactRequest();
    request.setFirstRevision(first);
    const auto results = call(request);
    if (auto done = error_of(results); !done) return fail(done.error());
    return results.getOutcome().getOk().getRevision();
  }

  schema::Config::Client config = nullptr;
  std::uint64_t newest = 0;
};

}  // namespace

TEST_CASE_METHOD(WithHistory, "a compaction moves the beginning of the history forward, never back") {
  CHECK(compact(newest - 2) == newest - 2);
  CHECK(compact(newest - 3) == newest - 2);
  CHECK(compact(1) == newest - 2);
  CHECK(compact(0) == newest + 1);
  CHECK(compact(newest + 1) == newest + 1);
  for (auto& member : members) {
    CHECK(run_until([&] { return member->node->machine().first_watchable() == Revision(newest + 1); }));
  }
}

TEST_CASE_METHOD(WithHistory, "compacting beyond the newest revision is refused") {
  const auto refused = compact(newest + 2);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Errc::kInvalidArgument);
  CHECK(refused.error().message.find("the latest revision is " + std::to_string(newest)) !=
        std::string::npos);
  CHECK(leader().node->machine().first_watchable() == Revision(1));
}

TEST_CASE_METHOD(WithHistory, "status shows each member's disk use and the first revision of the history") {
  REQUIRE(compact(newest) == newest);
  REQUIRE(run_until([&] { return follower().node->machine().first_watchable() == Revision(newest); }));
  auto results = call(connect(follower()).clusterRequest().send().getCluster().statusRequest());
  const auto told = results.getStatus().getMembers();
  REQUIRE(told.size() == members.size());
  for (const auto member : told) {
    CHECK(member.getStorage().getLog() == 1);
    CHECK(member.getStorage().getHistory() == 2);
    CHECK(member.getStorage().getState() == 3);
    CHECK(member.getStorage().getUnused() == 4);
    CHECK(member.getHistoryFirstRevision() >= 1);
  }
}

}  // namespace holdfast::test
