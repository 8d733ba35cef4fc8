#include "rpc/methods/membership.h"
#include "rpc/protocols/etcd/api/members.pb.h"
#include "tests/rpc/etcd/asked.h"

/// Who takes part, as etcd's clients see and change it.
namespace holdfast::test {
namespace {

using etcd::refusals::kBadMemberUrls;
using etcd::refusals::kLearnerNotReady;
using etcd::refusals::kMemberNotFound;
using etcd::refusals::kNotLearner;
using etcd::refusals::kPeerUrlExists;

constexpr const char* kAdd = "/etcdserverpb.Cluster/MemberAdd";
constexpr const char* kRemove = "/etcdserverpb.Cluster/MemberRemove";
constexpr const char* kPromote = "/etcdserverpb.Cluster/MemberPromote";
constexpr const char* kUpdate = "/etcdserverpb.Cluster/MemberUpdate";

pb::MemberListResponse list(Member& member) {
  pb::MemberListRequest request;
  request.set_linearizable(true);
  return ask<pb::MemberListResponse>(member, "/etcdserverpb.Cluster/MemberList", request);
}

pb::MemberAddRequest added(const std::string& url) {
  pb::MemberAddRequest request;
  request.add_peerurls(url);
  return request;
}

template <typename Requested>
Requested with_id(std::uint64_t id) {
  Requested request;
  request.set_id(id);
  return request;
}

TEST_CASE("members are listed with addresses that clients can use") {
  Cluster cluster(3);
  const auto answer = list(cluster.follower());
  CHECK(answer.header().cluster_id() == 7);
  CHECK(answer.header().revision() == 0);
  REQUIRE(answer.members_size() == 3);
  for (int i = 0; i < 3; ++i) {
    const pb::Member& member = answer.members(i);
    CHECK(member.id() == cluster.members[i]->id.value());
    CHECK(member.name() == cluster.members[i]->name);
    REQUIRE(member.clienturls_size() == 1);
    CHECK(member.clienturls(0) == "http://" + cluster.members[i]->endpoint);
    CHECK(member.peerurls(0) == "http://" + cluster.members[i]->name + ":2380");
    CHECK_FALSE(member.islearner());
  }
}

TEST_CASE("a client over TLS is told addresses for TLS, of all members") {
  Cluster cluster(3);
  Asked<pb::MemberListResponse> asked(cluster.follower(), "/etcdserverpb.Cluster/MemberList",
                                      pb::MemberListRequest(), true);
  for (const pb::Member& member : asked.answer().members()) {
    CHECK(member.clienturls(0) == "https://" + cluster.members[member.id() - 1]->endpoint);
  }
}

TEST_CASE("a member is added by its address, has no name until it starts, and is named by its id") {
  Cluster cluster(3);
  Member& member = cluster.follower();
  const auto answer = ask<pb::MemberAddResponse>(member, kAdd, added("http://127.0.0.1:2390"));
  const std::uint64_t id = answer.member().id();
  CHECK(id != 0);
  CHECK(answer.member().name().empty());
  CHECK(answer.member().clienturls().empty());
  CHECK(answer.member().peerurls(0) == "http://127.0.0.1:2390");
  CHECK(answer.members_size() == 4);
  CHECK(list(member).members_size() == 4);
  CHECK(Asked<pb::MemberAddResponse>(member, kAdd, added("http://127.0.0.1:2390")).ended() ==
        kPeerUrlExists.status());

  CHECK(Asked<pb::MemberPromoteResponse>(member, kPromote, with_id<pb::MemberPromoteRequest>(id)).ended() ==
        kLearnerNotReady.status());
  CHECK(Asked<pb::MemberPromoteResponse>(member, kPromote, with_id<pb::MemberPromoteRequest>(1)).ended() ==
        kNotLearner.status());
  CHECK(ask<pb::MemberRemoveResponse>(member, kRemove, with_id<pb::MemberRemoveRequest>(id)).members_size() ==
        3);
  CHECK(Asked<pb::MemberRemoveResponse>(member, kRemove, with_id<pb::MemberRemoveRequest>(id)).ended() ==
        kMemberNotFound.status());
  CHECK(list(member).members_size() == 3);
}

TEST_CASE("an address has a scheme, a host and a port") {
  Cluster cluster;
  for (const char* url : {"127.0.0.1:2390", "http://127.0.0.1", "ftp://127.0.0.1:2390", "http://a:1/path"}) {
    INFO(url);
    CHECK(Asked<pb::MemberAddResponse>(cluster.leader(), kAdd, added(url)).ended() ==
          kBadMemberUrls.status());
  }
  CHECK(Asked<pb::MemberAddResponse>(cluster.leader(), kAdd, pb::MemberAddRequest()).ended() ==
        kBadMemberUrls.status());
}

TEST_CASE("an address that a member has can be given to it, and another one only by itself") {
  Cluster cluster;
  auto request = with_id<pb::MemberUpdateRequest>(1);
  request.add_peerurls("http://n1:2380");
  CHECK(ask<pb::MemberUpdateResponse>(cluster.leader(), kUpdate, request).members_size() == 1);
  request.set_peerurls(0, "http://n1:2381");
  const etcd::Status refused = Asked<pb::MemberUpdateResponse>(cluster.leader(), kUpdate, request).ended();
  CHECK(refused.message.find("--peer-advertise") != std::string::npos);
}

}  // namespace
}  // namespace holdfast::test
