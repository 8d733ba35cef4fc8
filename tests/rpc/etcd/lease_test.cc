#include <algorithm>

#include "rpc/protocols/etcd/api/leases.pb.h"
#include "tests/rpc/etcd/watches.h"

/// etcd's leases, rule by rule.
namespace holdfast::test {
namespace {

using etcd::Code;
using etcd::Status;

constexpr std::string_view kGrant = "/etcdserverpb.Lease/LeaseGrant";
constexpr std::string_view kRevoke = "/etcdserverpb.Lease/LeaseRevoke";
constexpr std::string_view kKeepAlive = "/etcdserverpb.Lease/LeaseKeepAlive";
constexpr std::string_view kTimeToLive = "/etcdserverpb.Lease/LeaseTimeToLive";
constexpr std::string_view kLeases = "/etcdserverpb.Lease/LeaseLeases";

pb::LeaseGrantRequest grant_request(std::int64_t ttl, std::int64_t id = 0) {
  pb::LeaseGrantRequest request;
  request.set_ttl(ttl);
  request.set_id(id);
  return request;
}
pb::LeaseRevokeRequest revoke_request(std::int64_t id) {
  pb::LeaseRevokeRequest request;
  request.set_id(id);
  return request;
}
pb::LeaseKeepAliveRequest keep_alive_request(std::int64_t id) {
  pb::LeaseKeepAliveRequest request;
  request.set_id(id);
  return request;
}

/// A store, and what is asked about leases of one of its members.
struct LeaseStore : KeyStore {
  using KeyStore::KeyStore;

  pb::LeaseGrantResponse grant(std::int64_t ttl, std::int64_t id = 0) {
    return ask<pb::LeaseGrantResponse>(member(), kGrant, grant_request(ttl, id));
  }
  Status refused_grant(std::int64_t ttl, std::int64_t id = 0) {
    return Asked<pb::LeaseGrantResponse>(member(), kGrant, grant_request(ttl, id)).ended();
  }
  pb::LeaseTimeToLiveResponse time_to_live(std::int64_t id, bool keys = false) {
    pb::LeaseTimeToLiveRequest request;
    request.set_id(id);
    request.set_keys(keys);
    return ask<pb::LeaseTimeToLiveResponse>(member(), kTimeToLive, request);
  }
  void attach(const std::string& key, std::int64_t lease) {
    pb::PutRequest request = put_request(key, "");
    request.set_lease(lease);
    put(request);
  }
};

}  // namespace

TEST_CASE("a lease has the number that its client chose, or a positive one of the server's") {
  LeaseStore store(3);
  store.follows = GENERATE(false, true);
  const pb::LeaseGrantResponse chosen = store.grant(30, 4711);
  CHECK(chosen.id() == 4711);
  CHECK(chosen.ttl() == 30);
  CHECK(chosen.error().empty());
  CHECK(chosen.header().revision() > 0);
  CHECK(store.grant(30).id() > 0);
  CHECK(store.refused_grant(30, 4711) ==
        Status{Code::kFailedPrecondition, "etcdserver: lease already exists"});
}

TEST_CASE("a lease that is too short is made longer, one that is too long is refused") {
  LeaseStore store;
  for (const std::int64_t ttl : {-1, 0, 1, 2}) CHECK(store.grant(ttl).ttl() == 2);
  CHECK(store.grant(9'000'000'000).ttl() == 9'000'000'000);
  CHECK(store.refused_grant(9'000'000'001) == Status{Code::kOutOfRange, "etcdserver: too large lease TTL"});
}

TEST_CASE("all keys of a revoked lease go at one revision, in order") {
  LeaseStore store;
  const std::int64_t lease = store.grant(30).id();
  store.attach("k/b", lease);
  store.attach("k/a", lease);
  const std::int64_t before = store.newest();
  Watches watches(store.member());
  watches.created(watch_request("k/", "k0"));
  const auto revoked = ask<pb::LeaseRevokeResponse>(store.member(), kRevoke, revoke_request(lease));
  CHECK(revoked.header().revision() == before + 1);
  const pb::WatchResponse told = watches.next();
  CHECK(text_of(told) == "delete k/a, delete k/b");
  CHECK(told.header().revision() == before + 1);
  const Status gone{Code::kNotFound, "etcdserver: requested lease not found"};
  CHECK(Asked<pb::LeaseRevokeResponse>(store.member(), kRevoke, revoke_request(lease)).ended() == gone);
  CHECK(Asked<pb::LeaseRevokeResponse>(store.member(), kRevoke, revoke_request(0)).ended() == gone);
  CHECK(ask<pb::LeaseRevokeResponse>(store.member(), kRevoke, revoke_request(store.grant(9).id()))
            .header()
            .revision() == before + 1);
}

TEST_CASE("keepalives are answered in order, on any member, and a lease that is gone ends nothing") {
  LeaseStore store(3);
  store.follows = GENERATE(false, true);
  const std::int64_t lease = store.grant(30).id();
  Asked<pb::LeaseKeepAliveResponse> stream(store.member(), kKeepAlive);
  for (const std::int64_t id : {lease, std::int64_t{4711}, lease, lease}) {
    stream.send_request(keep_alive_request(id));
  }
  stream.end_requests();
  CHECK(stream.ended().is_ok());
  REQUIRE(stream.answers.size() == 4);
  for (std::size_t i = 0; i < 4; ++i) {
    CHECK(stream.answers[i].id() == (i == 1 ? 4711 : lease));
    CHECK(stream.answers[i].ttl() == (i == 1 ? 0 : 30));
    CHECK(stream.answers[i].header().revision() > 0);
  }
}

TEST_CASE("keepalives wait while their client takes no answers") {
  LeaseStore store;
  const std::int64_t lease = store.grant(30).id();
  Asked<pb::LeaseKeepAliveResponse> stream(store.member(), kKeepAlive);
  stream.room = false;
  stream.send_request(keep_alive_request(lease));
  stream.send_request(keep_alive_request(lease));
  store.newest();
  CHECK(stream.answers.empty());
  stream.make_room();
  CHECK(stream.wait_for(2));
  CHECK_FALSE(stream.status);
}

TEST_CASE("a lease tells what is left of it, and all its keys") {
  LeaseStore store(3);
  store.follows = GENERATE(false, true);
  const std::int64_t lease = store.grant(30).id();
  CHECK(store.time_to_live(lease, true).keys().empty());
  store.attach("b", lease);
  store.attach("a", lease);
  store.attach("c", lease);
  store.put("c", "a put without a lease takes the key off it");
  const pb::LeaseTimeToLiveResponse left = store.time_to_live(lease, true);
  CHECK(left.id() == lease);
  CHECK(left.grantedttl() == 30);
  CHECK(left.ttl() > 0);
  CHECK(left.ttl() <= 30);
  CHECK(std::vector<std::string>(left.keys().begin(), left.keys().end()) ==
        std::vector<std::string>{"a", "b"});
  CHECK(store.time_to_live(lease).keys().empty());
}

TEST_CASE("a lease that is gone has -1 seconds left, which is no error") {
  LeaseStore store;
  const pb::LeaseTimeToLiveResponse gone = store.time_to_live(4711, true);
  CHECK(gone.id() == 4711);
  CHECK(gone.ttl() == -1);
  CHECK(gone.grantedttl() == 0);
  CHECK(gone.header().revision() > 0);
}

TEST_CASE("leases are listed with the soonest to end first") {
  LeaseStore store;
  for (const std::int64_t id : {30, 10, 20}) store.grant(id * 100, id);
  const auto list = ask<pb::LeaseLeasesResponse>(store.member(), kLeases, pb::LeaseLeasesRequest());
  std::vector<std::int64_t> ids;
  for (const auto& lease : list.leases()) ids.push_back(lease.id());
  CHECK(ids == std::vector<std::int64_t>{10, 20, 30});
}

TEST_CASE("a follower asks the leader for the order of leases") {
  Cluster cluster(3);
  for (const std::int64_t id : {30, 10, 20})
    ask<pb::LeaseGrantResponse>(cluster.leader(), kGrant, grant_request(4000 - id * 100, id));
  Member& follower = cluster.follower();
  REQUIRE(
      cluster.run_until([&] { return follower.node->machine().feature_level() == state::kSupportedLevel; }));
  const auto list = ask<pb::LeaseLeasesResponse>(follower, kLeases, pb::LeaseLeasesRequest());
  std::vector<std::int64_t> ids;
  for (const auto& lease : list.leases()) ids.push_back(lease.id());
  const auto& counters = follower.server->context().counters.calls;
  const auto local_reads = counters[rpc::Request(rpc::ListLocalLeaseIds{}).index()].succeeded.value();
  CHECK(ids == std::vector<std::int64_t>{30, 20, 10});
  CHECK(local_reads == 0);
}

TEST_CASE("the headers of a lagging follower are not below an acknowledged write") {
  KeyStore store(3);
  Member& follower = store.cluster.follower();
  const std::int64_t first = store.put("a", "0");
  Watches watches(follower);
  watches.created(watch_request("quiet"));
  follower.lags = true;
  const auto write = [&store] { return store.put("a", "newer"); };

  std::int64_t newest = write();
  CHECK(ask<pb::LeaseGrantResponse>(follower, kGrant, grant_request(60, 7)).header().revision() == newest);
  newest = write();
  Asked<pb::LeaseKeepAliveResponse> renewals(follower, kKeepAlive);
  renewals.send_request(keep_alive_request(7));
  renewals.end_requests();
  CHECK(renewals.answer().header().revision() == newest);
  newest = write();
  pb::RangeRequest at_first = range_request("a");
  at_first.set_revision(first);
  Asked<pb::RangeResponse> range(follower, "/etcdserverpb.KV/Range", at_first);
  store.cluster.run_for(milliseconds(10));
  follower.catch_up();
  CHECK(range.answer().header().revision() == newest);

  follower.lags = true;
  newest = write();
  watches.ask_progress();
  store.cluster.run_for(milliseconds(10));
  follower.catch_up();
  CHECK(watches.next().header().revision() == newest);
}

}  // namespace holdfast::test
