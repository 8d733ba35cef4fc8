#include "rpc/protocols/etcd/api/locks.pb.h"
#include "tests/rpc/etcd/queues.h"

/// etcd's Lock: a recipe over keys that its clients run, too.
namespace holdfast::test {
namespace {

using Locking = Asked<v3lockpb::LockResponse>;

constexpr std::string_view kLock = "/v3lockpb.Lock/Lock";
constexpr std::string_view kUnlock = "/v3lockpb.Lock/Unlock";

v3lockpb::LockRequest lock_request(const std::string& name, std::int64_t lease) {
  v3lockpb::LockRequest request;
  request.set_name(name);
  request.set_lease(lease);
  return request;
}

struct LockStore : QueueStore {
  void unlock(const std::string& key) {
    v3lockpb::UnlockRequest request;
    request.set_key(key);
    CHECK(ask<v3lockpb::UnlockResponse>(member(), kUnlock, request).header().revision() > 0);
  }
};

}  // namespace

TEST_CASE_METHOD(LockStore, "a lock is held by one at a time, in the order in which they came") {
  Locking first(cluster.leader(), kLock, lock_request("l", grant(0xa)));
  CHECK(first.answer().key() == "l/a");
  CHECK(first.answer().header().revision() > 0);
  Locking second(cluster.follower(), kLock, lock_request("l", grant(0xb)));
  REQUIRE(has_keys("l", "l/a= l/b="));
  Locking third(cluster.leader(), kLock, lock_request("l", grant(0xc)));
  REQUIRE(has_keys("l", "l/a= l/b= l/c="));
  CHECK_FALSE(second.status);
  CHECK_FALSE(first.is_queued);
  CHECK(cluster.run_until([&] { return second.is_queued; }));
  unlock("l/a");
  CHECK(second.answer().key() == "l/b");
  CHECK_FALSE(third.status);
  unlock("l/b");
  CHECK(third.answer().key() == "l/c");
  unlock("l/c");
  unlock("l/c");
}

TEST_CASE_METHOD(LockStore, "a lock waits for clients that run the recipe by themselves, and they for it") {
  enter("l/1", "", grant(1));
  Locking lock(member(), kLock, lock_request("l", grant(2)));
  REQUIRE(has_keys("l", "l/1= l/2="));
  CHECK_FALSE(lock.status);
  remove(delete_request("l/1"));
  CHECK(lock.answer().key() == "l/2");
}

TEST_CASE_METHOD(LockStore, "a lock without a lease is given one, whose end is the lock's") {
  Locking lock(member(), kLock, lock_request("l", 0));
  const std::string key = lock.answer().key();
  const auto kvs = get(range_request(key)).kvs();
  REQUIRE(kvs.size() == 1);
  CHECK(kvs[0].lease() > 0);
  Locking waits(member(), kLock, lock_request("l", 0));
  REQUIRE(cluster.run_until([&] { return get(prefix_request("l/")).count() == 2; }));
  pb::LeaseRevokeRequest revoke;
  revoke.set_id(kvs[0].lease());
  ask<pb::LeaseRevokeResponse>(member(), "/etcdserverpb.Lease/LeaseRevoke", revoke);
  CHECK(waits.answer().key() != key);
}

TEST_CASE_METHOD(LockStore, "a lease that does not exist locks nothing") {
  Locking lock(member(), kLock, lock_request("l", 4711));
  CHECK(lock.ended() == etcd::Status{etcd::Code::kNotFound, "etcdserver: requested lease not found"});
  CHECK(keys("l").empty());
}

TEST_CASE_METHOD(LockStore, "who goes away while it waits leaves nothing in the queue") {
  grant(1);
  grant(2);
  Locking holder(member(), kLock, lock_request("l", 1));
  holder.answer();
  SECTION("with a lease of its own") {
    Locking waits(member(), kLock, lock_request("l", 2));
    REQUIRE(has_keys("l", "l/1= l/2="));
    waits.drop();
  }
  SECTION("with a lease of the server's") {
    Locking waits(member(), kLock, lock_request("l", 0));
    REQUIRE(cluster.run_until([&] { return get(prefix_request("l/")).count() == 2; }));
    waits.drop();
  }
  SECTION("before it has a key") {
    Locking waits(member(), kLock, lock_request("l", GENERATE(0, 2)));
    for (int turns = GENERATE(0, 1, 2, 5); turns > 0; --turns) cluster.run_for(milliseconds(1));
    waits.drop();
  }
  REQUIRE(cluster.run_until([&] { return member().server->protocols().detached.empty(); }));
  CHECK(has_keys("l", "l/1="));
}

TEST_CASE_METHOD(LockStore, "a client that lost its connection goes on with the place it had") {
  grant(1);
  grant(2);
  grant(3);
  Locking holder(member(), kLock, lock_request("l", 1));
  holder.answer();
  Locking lost(cluster.leader(), kLock, lock_request("l", 2));
  REQUIRE(has_keys("l", "l/1= l/2="));
  const std::int64_t created = get(range_request("l/2")).kvs(0).create_revision();
  Locking again(cluster.follower(), kLock, lock_request("l", 2));
  REQUIRE(cluster.run_until([&] { return get(range_request("l/2")).kvs(0).version() == 2; }));
  lost.drop();
  REQUIRE(cluster.run_until([&] { return cluster.leader().server->protocols().detached.empty(); }));
  CHECK(get(range_request("l/2")).kvs(0).create_revision() == created);
  unlock("l/1");
  CHECK(again.answer().key() == "l/2");
}

TEST_CASE_METHOD(LockStore, "a holder that asks again and goes away still holds the lock") {
  grant(1);
  Locking holder(member(), kLock, lock_request("l", 1));
  holder.answer();
  Locking again(member(), kLock, lock_request("l", 1));
  for (int turns = GENERATE(0, 1, 2, 5); turns > 0; --turns) cluster.run_for(milliseconds(1));
  again.drop();
  REQUIRE(cluster.run_until([&] { return member().server->protocols().detached.empty(); }));
  CHECK(keys("l") == "l/1=");
}

TEST_CASE_METHOD(LockStore, "a waiting client whose key is deleted does not get the lock") {
  grant(1);
  grant(2);
  Locking holder(member(), kLock, lock_request("l", 1));
  holder.answer();
  Locking waits(member(), kLock, lock_request("l", 2));
  REQUIRE(has_keys("l", "l/1= l/2="));
  unlock("l/2");
  unlock("l/1");
  CHECK(waits.ended() == etcd::Status{etcd::Code::kUnknown, "mutex: session is expired"});
}

TEST_CASE_METHOD(LockStore, "who waits under a lease that ends is told then, not when the lock is free") {
  grant(1);
  grant(2);
  Locking holder(member(), kLock, lock_request("l", 1));
  holder.answer();
  Locking waits(member(), kLock, lock_request("l", 2));
  REQUIRE(cluster.run_until([&] { return waits.is_queued; }));
  pb::LeaseRevokeRequest revoke;
  revoke.set_id(2);
  ask<pb::LeaseRevokeResponse>(member(), "/etcdserverpb.Lease/LeaseRevoke", revoke);
  CHECK(waits.ended() == etcd::Status{etcd::Code::kUnknown, "mutex: session is expired"});
  CHECK(keys("l") == "l/1=");
}

TEST_CASE_METHOD(LockStore, "a lock that nobody was told of passes on, unless its lease is the caller's") {
  const std::int64_t lease = GENERATE(0, 1);
  if (lease != 0) grant(lease);
  Locking lost(member(), kLock, lock_request("l", lease));
  REQUIRE(cluster.run_until([&] { return lost.status.has_value(); }));
  Locking next(member(), kLock, lock_request("l", 0));
  REQUIRE(cluster.run_until([&] { return next.is_queued; }));
  lost.drop();
  if (lease == 0) {
    next.answer();
    return;
  }
  // He may have asked again over another connection, and been told there.
  Locking again(member(), kLock, lock_request("l", lease));
  CHECK(again.answer().key() == "l/1");
  CHECK_FALSE(next.status);
}

}  // namespace holdfast::test
