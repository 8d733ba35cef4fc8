#include "tests/catch.h"
#include "tests/client/manual_time.h"

using namespace holdfast::client;
using holdfast::fake::Fault;
using holdfast::fake::ManualTime;
using holdfast::fake::options_for;
using holdfast::fake::Service;
using holdfast::fake::World;
using Kind = holdfast::fake::Fault::Kind;
using namespace std::chrono_literals;

TEST_CASE("a transaction changes all its keys at one revision, or none") {
  Service service;
  Client client(options_for(service, 30s));
  const auto first = client.put("/a", "1");
  REQUIRE(first);

  const Transaction swap{
      .compares = {at_revision("/a", *first), has_value("/a", "1"), at_revision("/b", 0)},
      .then = {PutStep{.key = "/a", .value = "2", .previous = true}, PutStep{"/b", "1"}, GetStep{"/b"}},
      .otherwise = {GetStep{"/a"}}};
  const auto done = client.transact(swap);
  REQUIRE(done);
  CHECK(done->succeeded);
  CHECK(done->revision == *first + 1);
  REQUIRE(done->steps.size() == 3);
  REQUIRE(done->steps[0].found.entries.size() == 1);
  CHECK(done->steps[0].found.entries[0].value == "1");
  CHECK(done->steps[1].found.entries.empty());
  CHECK(done->steps[2].found.entries.at(0).mod_revision == done->revision);
  CHECK(client.get("/a")->entries.at(0).mod_revision == done->revision);

  // The second time /a is another one, which is no error.
  const auto refused = client.transact(swap);
  REQUIRE(refused);
  CHECK_FALSE(refused->succeeded);
  REQUIRE(refused->steps.size() == 1);
  CHECK(refused->steps[0].found.entries.at(0).value == "2");
}

TEST_CASE("a transaction has others as steps") {
  Service service;
  Client client(options_for(service, 30s));
  const Transaction inner{.compares = {at_revision("/missing", 0)}, .then = {DeleteStep{"/x", true}}};
  REQUIRE(client.put("/x1", "1"));
  REQUIRE(client.put("/x2", "2"));
  const auto done = client.transact({.then = {PutStep{"/a", "1"}, inner}});
  REQUIRE(done);
  REQUIRE(done->steps.size() == 2);
  REQUIRE(done->steps[1].transaction.size() == 1);
  CHECK(done->steps[1].transaction[0].succeeded);
  CHECK(done->steps[1].transaction[0].steps.at(0).deleted == 2);
}

TEST_CASE("a lock's holder writes only while it holds the lock") {
  Service service;
  Client client(options_for(service, 30s));
  auto lock = client.lock("leader");
  REQUIRE(lock);
  const Transaction change{.compares = {holds_lock("leader", lock->token())},
                           .then = {PutStep{"/state", "mine"}}};
  CHECK(client.transact(change)->succeeded);
  REQUIRE(lock->release());
  CHECK_FALSE(client.transact(change)->succeeded);
}

TEST_CASE("a transaction whose answer was lost is sent again under its stamp and runs once") {
  Service service;
  Client client(options_for(service, 30s));
  REQUIRE(client.put("/a", "0"));
  service.fault("config.transact", {Kind::kLoseAnswer});
  service.fault("config.transact", {Kind::kLoseCall});
  const auto done = client.transact({.then = {PutStep{"/a", "1"}}});
  REQUIRE(done);
  CHECK(service.calls("config.transact") == 3);
  CHECK(service.world([](World& world) { return world.entries["/a"].version; }) == 2);
  CHECK(done->revision == service.world([](World& world) { return world.entries["/a"].mod_revision; }));
}

TEST_CASE("a transaction without a session whose answer was lost is unknown, and is not sent again") {
  Service service;
  Client client(options_for(service, 0s));
  service.fault("config.transact", {Kind::kLoseAnswer});
  const auto lost = client.transact({.then = {PutStep{"/a", "1"}}});
  REQUIRE_FALSE(lost);
  CHECK(lost.error().code == Errc::kUnknown);
  CHECK(service.calls("config.transact") == 1);
}

TEST_CASE_METHOD(ManualTime,
                 "a lease that a step names is told apart from the session, however deep the step is") {
  Client& client = connect(options_for(service, 30s));
  const Transaction attached{.then = {PutStep{.key = "/a", .value = "1", .lease = {424242}}}};
  for (const Transaction& transaction : {attached, Transaction{.then = {attached}}}) {
    const auto refused = client.transact(transaction);
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == Errc::kLeaseNotFound);
  }
  // Both were refused at once, and under one session.
  CHECK(service.calls("config.transact") == 2);
  CHECK(service.calls("leases.grant") == 1);
}

TEST_CASE("a lease has the number that the caller wants, if it is free") {
  Service service;
  Client client(options_for(service, 30s));
  const auto lease = client.grant_lease(10s, {0xabc});
  REQUIRE(lease);
  CHECK(lease->lease == LeaseId{0xabc});
  const auto taken = client.grant_lease(10s, {0xabc});
  REQUIRE_FALSE(taken);
  CHECK(taken.error().code == Errc::kLeaseExists);
}
