#include "tests/catch.h"
#include "tests/rpc/calls.h"

namespace holdfast::test {
namespace {

void set_space(Member& member, raft::DiskSpace left) {
  member.node->space_changed({left, 1 << 20, 64 << 20});
}

}  // namespace

TEST_CASE("with most disks low a put is refused at once through any member, and a delete works") {
  Cluster cluster(3);
  auto config = cluster.connect(cluster.follower()).configRequest().send().getConfig();
  put(cluster, config, "a", "1");
  for (auto& member : cluster.members) set_space(*member, raft::DiskSpace::kLow);
  auto request = put_request(config, "a", std::string(500'000, 'x'));
  request.initCall().setTimeoutMs(60'000);  // longer than the test waits
  const auto refused = error_of(cluster.call(request));
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Errc::kDiskFull);
  CHECK_THAT(refused.error().message, Catch::Contains("disk space is low on n"));
  auto removal = config.deleteRequest();
  removal.initDelete().initRange().setBegin(as_data("a"));
  removal.getDelete().getRange().setEnd(as_data("b"));
  CHECK(error_of(cluster.call(removal)));
}

TEST_CASE("with only the leader's disk low puts go on under another leader") {
  Cluster cluster(3);
  Member& former = cluster.leader();
  auto config = cluster.connect(cluster.follower()).configRequest().send().getConfig();
  put(cluster, config, "a", "1");
  set_space(former, raft::DiskSpace::kLow);
  put(cluster, config, "a", "2");
  CHECK_FALSE(former.node->is_leader());
}

}  // namespace holdfast::test
