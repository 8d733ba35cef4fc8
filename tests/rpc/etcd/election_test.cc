#include "rpc/protocols/etcd/api/elections.pb.h"
#include "tests/rpc/etcd/queues.h"

/// etcd's Election: a recipe over keys that its clients run, too.
namespace holdfast::test {
namespace {

namespace api = ::v3electionpb;

using Campaigning = Asked<api::CampaignResponse>;

constexpr std::string_view kCampaign = "/v3electionpb.Election/Campaign";
constexpr std::string_view kProclaim = "/v3electionpb.Election/Proclaim";
constexpr std::string_view kLeader = "/v3electionpb.Election/Leader";
constexpr std::string_view kObserve = "/v3electionpb.Election/Observe";
constexpr std::string_view kResign = "/v3electionpb.Election/Resign";

const etcd::Status kNotLeader{etcd::Code::kUnknown, "election: not leader"};

api::CampaignRequest campaign_request(std::int64_t lease, const std::string& value) {
  api::CampaignRequest request;
  request.set_name("e");
  request.set_lease(lease);
  request.set_value(value);
  return request;
}

struct ElectionStore : QueueStore {
  etcd::Status proclaim(const api::LeaderKey& leader, const std::string& value) {
    api::ProclaimRequest request;
    *request.mutable_leader() = leader;
    request.set_value(value);
    return Asked<api::ProclaimResponse>(member(), kProclaim, request).ended();
  }
  etcd::Status resign(const api::LeaderKey& leader) {
    api::ResignRequest request;
    *request.mutable_leader() = leader;
    return Asked<api::ResignResponse>(member(), kResign, request).ended();
  }
  api::LeaderRequest named() {
    api::LeaderRequest request;
    request.set_name("e");
    return request;
  }
};

}  // namespace

TEST_CASE_METHOD(ElectionStore, "the first candidate leads until it resigns, then the next") {
  Campaigning first(member(), kCampaign, campaign_request(grant(0xa), "1"));
  const api::LeaderKey leader = first.answer().leader();
  CHECK(leader.name() == "e");
  CHECK(leader.key() == "e/a");
  CHECK(leader.lease() == 0xa);
  CHECK(leader.rev() == get(range_request("e/a")).kvs(0).create_revision());
  Campaigning second(cluster.follower(), kCampaign, campaign_request(grant(0xb), "2"));
  REQUIRE(has_keys("e", "e/a=1 e/b=2"));
  CHECK_FALSE(second.status);
  CHECK(resign(leader).is_ok());
  CHECK(second.answer().leader().key() == "e/b");
}

TEST_CASE_METHOD(ElectionStore, "only who leads can change what it proclaims") {
  Campaigning first(member(), kCampaign, campaign_request(grant(1), "1"));
  api::LeaderKey leader = first.answer().leader();
  CHECK(proclaim(leader, "new").is_ok());
  CHECK(keys("e") == "e/1=new");
  CHECK(get(range_request("e/1")).kvs(0).lease() == 1);
  CHECK(resign(leader).is_ok());
  CHECK(proclaim(leader, "late") == kNotLeader);
  CHECK(resign(leader).is_ok());
  Campaigning again(member(), kCampaign, campaign_request(1, "2"));
  again.answer();
  CHECK(proclaim(leader, "late") == kNotLeader);
  CHECK(resign(leader).is_ok());
  CHECK(keys("e") == "e/1=2");
}

TEST_CASE_METHOD(ElectionStore, "a request without a leader's key is refused") {
  const etcd::Status refused{etcd::Code::kUnknown, "\"leader\" field must be provided"};
  CHECK(Asked<api::ProclaimResponse>(member(), kProclaim, api::ProclaimRequest()).ended() == refused);
  CHECK(Asked<api::ResignResponse>(member(), kResign, api::ResignRequest()).ended() == refused);
}

TEST_CASE_METHOD(ElectionStore,
                 "the leader is the one whose key was created first, no matter by which call") {
  CHECK(Asked<api::LeaderResponse>(member(), kLeader, named()).ended() ==
        etcd::Status{etcd::Code::kUnknown, "election: no leader"});
  enter("e/2", "second key, first candidate", grant(2));
  enter("e/1", "first key, second candidate", grant(1));
  const auto leader = ask<api::LeaderResponse>(member(), kLeader, named());
  CHECK(leader.kv().key() == "e/2");
  CHECK(leader.kv().value() == "second key, first candidate");
}

TEST_CASE_METHOD(ElectionStore, "an observer is told each leader and what it proclaims") {
  Asked<api::LeaderResponse> observer(cluster.follower(), kObserve, named());
  Campaigning first(member(), kCampaign, campaign_request(grant(1), "1"));
  const api::LeaderKey leader = first.answer().leader();
  REQUIRE(observer.wait_for(1));
  CHECK(observer.answers[0].kv().value() == "1");
  CHECK(observer.answers[0].header().revision() >= leader.rev());
  Campaigning second(member(), kCampaign, campaign_request(grant(2), "2"));
  REQUIRE(has_keys("e", "e/1=1 e/2=2"));
  CHECK(proclaim(leader, "new").is_ok());
  REQUIRE(observer.wait_for(2));
  CHECK(observer.answers[1].kv().value() == "new");
  CHECK(resign(leader).is_ok());
  REQUIRE(observer.wait_for(3));
  CHECK(observer.answers[2].kv().value() == "2");
  CHECK_FALSE(observer.status);
}

TEST_CASE_METHOD(ElectionStore, "a candidate that goes away does not lead") {
  Campaigning leads(member(), kCampaign, campaign_request(grant(1), "1"));
  const api::LeaderKey leader = leads.answer().leader();
  Campaigning waits(member(), kCampaign, campaign_request(grant(2), "2"));
  REQUIRE(has_keys("e", "e/1=1 e/2=2"));
  waits.drop();
  CHECK(has_keys("e", "e/1=1"));
}

}  // namespace holdfast::test
