#include <atomic>
#include <future>
#include <mutex>
#include <stdexcept>

#include "tests/catch.h"
#include "tests/client/manual_time.h"

using namespace holdfast::client;
using holdfast::fake::eventually;
using holdfast::fake::ManualTime;
using holdfast::fake::options_for;
using holdfast::fake::Service;
using holdfast::fake::World;
using Kind = holdfast::fake::Fault::Kind;
using namespace std::chrono_literals;

namespace {

std::size_t leases(Service& service) {
  return service.world([](World& world) { return world.leases.size(); });
}
std::size_t claims(Service& service, const std::string& lock) {
  return service.world([&](World& world) { return world.locks[lock].size(); });
}

}  // namespace

TEST_CASE_METHOD(ManualTime, "a lock is held until its guard is gone, under a lease that is kept alive") {
  Client& client = connect();
  {
    auto lock = client.lock("deploy", {.ttl = 300ms, .owner = "me"});
    REQUIRE(lock);
    CHECK(lock->name() == "deploy");
    CHECK(lock->token() == 1);
    CHECK(lock->is_safe());
    CHECK(lock->safe_for() == 270ms);
    CHECK(client.locks("deploy")->at(0).holders.at(0).owner == "me");
    clock.advance(900ms);
    CHECK(lock->is_safe());
    auto second = client.lock("deploy", {.queue = false});
    REQUIRE_FALSE(second);
    CHECK(second.error().code == Errc::kLockHeld);
  }
  CHECK(claims(service, "deploy") == 0);
  CHECK(client.lock("deploy", {.queue = false}));
  CHECK(service.calls("leases.grant") == 2);  // the third request reuses the lease of the second
}

TEST_CASE("releasing twice, or what was lost, is refused") {
  Service service;
  Client client(options_for(service));
  auto lock = client.lock("a");
  REQUIRE(lock);
  CHECK(lock->release());
  CHECK_FALSE(lock->is_safe());
  CHECK(lock->release().error().code == Errc::kNotHolder);

  auto lost = client.lock("a");
  REQUIRE(lost);
  service.world([&](World& world) { world.end_lease(lost->lease().value); });
  CHECK(lost->release().error().code == Errc::kNotHolder);
}

TEST_CASE("a release whose answer was lost succeeded, for nobody else can have ended a safe grant") {
  Service service;
  Client client(options_for(service));
  auto lock = client.lock("a");
  REQUIRE(lock);
  service.fault("locks.release", {Kind::kLoseAnswer});
  CHECK(lock->release());
}

TEST_CASE(
    "a minimum hold time is rejected if it is negative, for a candidate, and as a reentrant extension") {
  Service service;
  Client client(options_for(service));
  CHECK(client.lock("a", {.at_least = -1s}).error().code == Errc::kInvalidArgument);
  CHECK(client.campaign("a", "me", {.at_least = 1s}).error().code == Errc::kInvalidArgument);
  const Lock held = client.lock("a").value();
  CHECK(client.lock("a", {.reentrant = true, .at_least = 1s}).error().code == Errc::kInvalidArgument);
}

TEST_CASE("a downgrade with an unknown outcome admits no writer and is completed later") {
  Service service;
  Client client(options_for(service));
  Lock writer = client.lock("a").value();
  Lock reader = client.lock("a", {.shared = true, .reentrant = true}).value();
  service.fault("locks.downgrade", {Kind::kLoseAnswer});
  service.fault("locks.downgrade", {Kind::kRefuse, holdfast::Errc::kStorage});
  CHECK(writer.release().error().code == Errc::kUnknown);
  CHECK(client.lock("a", {.reentrant = true}).error().code == Errc::kInvalidArgument);
  SECTION("in the background") {
    CHECK(eventually([&] { return reader.token() > writer.token(); }));
  }
  SECTION("by the last release") {
    CHECK(reader.release());
    CHECK(claims(service, "a") == 0);
  }
}

TEST_CASE("a release reports that the lock was lost during its downgrade") {
  Service service;
  Client client(options_for(service));
  Lock writer = client.lock("a", {.ttl = 1s}).value();
  Lock reader = client.lock("a", {.shared = true, .reentrant = true}).value();
  service.freeze_member(0);
  auto released = std::async(std::launch::async, [&] { return writer.release(); });
  CHECK(reader.wait_lost(30s));
  service.freeze_member(0, false);
  const auto result = released.get();
  REQUIRE_FALSE(result);
  CHECK(result.error().code == Errc::kNotHolder);
}

TEST_CASE_METHOD(ManualTime, "a callback that throws ends nothing but itself") {
  Client& client = connect();
  auto held = client.lock("kept");
  REQUIRE(held);
  auto lost =
      client.lock("a", {.on_lost = [](const Error& error) { throw std::runtime_error(error.message); }});
  REQUIRE(lost);
  service.world([&](World& world) { world.end_lease(lost->lease().value); });
  clock.advance(4s);
  CHECK(lost->wait_lost(0s));
  CHECK(client.put("/a", "1"));
  CHECK(held->is_safe());

  // On the caller's thread it reaches the caller, and no claim stays behind.
  const auto throws = []() -> bool { throw std::runtime_error("enough"); };
  CHECK_THROWS_WITH(client.lock("kept", {.keep_waiting = throws}), "enough");
  CHECK(eventually([&] { return claims(service, "kept") == 1; }));
}

TEST_CASE("waiters get the lock in their order") {
  Service service;
  Client client(options_for(service));
  auto held = client.lock("q");
  REQUIRE(held);
  std::mutex mutex;
  std::vector<int> order;
  std::vector<std::future<void>> workers;
  for (int worker = 0; worker < 3; ++worker) {
    workers.push_back(std::async(std::launch::async, [&, worker] {
      auto lock = client.lock("q");
      std::lock_guard guard(mutex);  // Catch2's checks are for one thread at a time
      order.push_back(lock ? worker : -1);
    }));
    REQUIRE(eventually([&] { return claims(service, "q") == static_cast<std::size_t>(worker) + 2; }));
  }
  CHECK(held->release());
  for (auto& worker : workers) {
    worker.get();
  }
  CHECK(order == std::vector<int>{0, 1, 2});
}

// The limits overflowed, so each of these calls timed out immediately.
TEST_CASE_METHOD(ManualTime, "milliseconds::max() as a time limit waits for as long as it takes") {
  constexpr auto kForever = milliseconds::max();
  Options options = options_for(service);
  options.connect_timeout = options.call_timeout = kForever;
  Client& client = connect(options);
  auto held = client.lock("q");
  REQUIRE(held);
  auto watch = client.watch("key");
  REQUIRE(watch);

  auto lost = std::async(std::launch::async, [&] { return held->wait_lost(kForever); });
  auto event = std::async(std::launch::async, [&] { return watch->next(kForever); });
  auto waiter = std::async(std::launch::async, [&] { return client.lock("q", {.wait = kForever}); });
  CHECK(eventually([&] { return claims(service, "q") == 2; }));
  CHECK(client.put("key", "value"));
  service.world([](World& world) { world.end_lease(world.locks["q"].front().lease); });
  clock.advance(4s);

  CHECK(event.get().value().has_value());
  CHECK(waiter.get());
  CHECK(lost.get());
}

TEST_CASE("a waiter whose member dies meets its own place in the queue at another") {
  Service service(3);
  Client holder(options_for(service));
  Client waiter(options_for(service));
  auto held = holder.lock("q");
  REQUIRE(held);
  auto waiting = std::async(std::launch::async, [&] { return waiter.lock("q"); });
  REQUIRE(eventually([&] { return claims(service, "q") == 2; }));
  service.break_connections();
  REQUIRE(eventually([&] { return service.calls("locks.acquire") >= 3; }));
  CHECK(claims(service, "q") == 2);
  REQUIRE(held->release());
  auto lock = waiting.get();
  REQUIRE(lock);
  CHECK(lock->token() == 2);
}

TEST_CASE("a waiter whose lease ended begins anew") {
  Service service;
  Client client(options_for(service));
  auto held = client.lock("q");
  REQUIRE(held);
  auto waiting = std::async(std::launch::async, [&] { return client.lock("q", {.ttl = 6s}); });
  REQUIRE(eventually([&] { return claims(service, "q") == 2; }));
  service.world([](World& world) { world.end_lease(world.locks["q"].back().lease); });
  REQUIRE(eventually([&] { return claims(service, "q") == 2; }));
  REQUIRE(held->release());
  auto lock = waiting.get();
  REQUIRE(lock);
  CHECK(lock->is_safe());
}

TEST_CASE("giving up is repeated until a member has said that the claim is gone") {
  Service service;
  Client client(options_for(service));
  auto held = client.lock("q");
  REQUIRE(held);
  service.fault("locks.cancel", {Kind::kLoseCall});
  service.fault("locks.cancel", {Kind::kRefuse, holdfast::Errc::kUnavailable});
  auto waiting = std::async(std::launch::async, [&] { return client.lock("q"); });
  REQUIRE(eventually([&] { return claims(service, "q") == 2; }));
  client.cancel_waiting_locks();
  CHECK(waiting.get().error().code == Errc::kCancelled);
  CHECK(eventually([&] { return claims(service, "q") == 1 && leases(service) == 1; }));
  CHECK(service.calls("locks.cancel") == 3);
}

TEST_CASE("a caller of one thread gives up by what it answers while it waits") {
  Service service;
  Client client(options_for(service));
  auto held = client.lock("q");
  REQUIRE(held);
  int asked = 0;
  auto given_up = client.lock("q", {.keep_waiting = [&] { return ++asked < 3; }});
  REQUIRE_FALSE(given_up);
  CHECK(given_up.error().code == Errc::kCancelled);
  CHECK(asked == 3);
  CHECK(eventually([&] { return claims(service, "q") == 1; }));
}

TEST_CASE_METHOD(ManualTime, "a closed client gives up what it holds and what it waits for") {
  Client other(options_for(service));
  auto held = other.lock("q");
  REQUIRE(held);
  {
    auto client = std::make_unique<Client>(options_for(service));
    auto lock = client->lock("mine");
    REQUIRE(lock);
    std::atomic<bool> waits = false;
    LockOptions asked;
    asked.keep_waiting = [&waits] { return waits = true; };
    auto waiting = std::async(std::launch::async, [&] { return client->lock("q", asked); });
    REQUIRE(eventually([&] { return waits && claims(service, "q") == 2; }));
    Client closing = std::move(*client);
    { Client gone = std::move(closing); }
    CHECK(waiting.get().error().code == Errc::kCancelled);
    CHECK_FALSE(lock->is_safe());
    CHECK_FALSE(lock->release());
  }
  CHECK(claims(service, "mine") == 0);
  CHECK(claims(service, "q") == 1);
  CHECK(leases(service) == 1);
}

TEST_CASE_METHOD(ManualTime, "callbacks run where the options say, and may block there") {
  auto options = options_for(service);
  std::promise<std::function<void()>> handed;
  options.executor = [&](std::function<void()> task) { handed.set_value(std::move(task)); };
  Client& client = connect(options);
  bool called = false;
  auto lock = client.lock("a", {.ttl = 6s, .on_lost = [&](const Error&) {
                                  called = true;
                                  CHECK(client.locks("a"));
                                }});
  REQUIRE(lock);
  service.world([&](World& world) { world.end_lease(lock->lease().value); });
  clock.advance(2s);
  auto task = handed.get_future().get();
  CHECK_FALSE(called);
  task();
  CHECK(called);
}

TEST_CASE_METHOD(ManualTime, "a call that would wait for its own thread is refused") {
  Client& client = connect();
  std::promise<Errc> code;
  auto lock = client.lock(
      "a", {.ttl = 6s, .on_lost = [&](const Error&) { code.set_value(client.get("/a").error().code); }});
  REQUIRE(lock);
  service.world([&](World& world) { world.end_lease(lock->lease().value); });
  clock.advance(2s);
  CHECK(code.get_future().get() == Errc::kInvalidArgument);
}

TEST_CASE("an instance is registered as long as its guard lives") {
  Service service;
  Client client(options_for(service));
  {
    auto registration =
        client.register_instance("web", {.id = "web-1", .address = "10.0.0.1", .port = 80, .tags = {"blue"}});
    REQUIRE(registration);
    CHECK(registration->service() == "web");
    CHECK(registration->lease());
    auto found = client.resolve("web");
    REQUIRE(found);
    REQUIRE(found->size() == 1);
    CHECK(found->at(0).address == "10.0.0.1");
    CHECK(found->at(0).lease == registration->lease());
    CHECK(client.services()->at(0).instances == 1);
  }
  CHECK(client.resolve("web")->empty());
  CHECK(eventually([&] { return leases(service) == 0; }));
}

TEST_CASE_METHOD(ManualTime, "an instance whose lease was lost is registered anew under another") {
  Client& client = connect();
  std::atomic<int> lost = 0;
  auto registration =
      client.register_instance("web", {.id = "web-1"}, {.ttl = 6s, .on_lost = [&](const Error&) { ++lost; }});
  REQUIRE(registration);
  auto first = registration->lease();
  service.fault("registry.register", {Kind::kRefuse, holdfast::Errc::kUnavailable});
  service.world([&](World& world) { world.end_lease(first.value); });
  CHECK(clock.advance_until(
      [&] { return registration->lease() != first && client.resolve("web")->size() == 1; }));
  CHECK(lost == 1);
  CHECK(registration->safe_for() > 0ms);
  CHECK(registration->deregister());
  CHECK(client.resolve("web")->empty());
}

TEST_CASE_METHOD(ManualTime, "an instance that is not to be registered anew tells that it is lost") {
  Client& client = connect();
  auto registration = client.register_instance("web", {.id = "web-1"}, {.ttl = 6s, .re_register = false});
  REQUIRE(registration);
  CHECK_FALSE(registration->wait_lost(10ms));
  service.world([&](World& world) { world.end_lease(registration->lease().value); });
  clock.advance(2s);
  CHECK(registration->wait_lost(0s));
  CHECK(registration->safe_for() == 0ms);
}

TEST_CASE_METHOD(ManualTime,
                 "an instance that somebody else deregistered stays away, and its owner is told") {
  Client& client = connect();
  std::promise<Errc> code;
  auto registration = client.register_instance(
      "web", {.id = "web-1"}, {.ttl = 6s, .on_lost = [&](const Error& why) { code.set_value(why.code); }});
  REQUIRE(registration);
  service.fault("registry.register", {Kind::kRefuse, holdfast::Errc::kInstanceNotFound});
  CHECK(client.deregister("web", "web-1"));
  clock.advance(2s);
  CHECK(code.get_future().get() == Errc::kInstanceNotFound);
  CHECK(registration->wait_lost(0ms));
  CHECK(client.resolve("web")->empty());
  CHECK(leases(service) > 0);  // its owner may have more attached to it
  CHECK(registration->deregister().error().code == Errc::kInstanceNotFound);
  CHECK(clock.advance_until([&] { return leases(service) == 0; }));
}

TEST_CASE_METHOD(ManualTime,
                 "an instance whose id another process has is registered again when that one has gone") {
  Client& client = connect();
  std::promise<Errc> code;
  auto registration = client.register_instance(
      "web", {.id = "web-1"}, {.ttl = 6s, .on_lost = [&](const Error& why) { code.set_value(why.code); }});
  REQUIRE(registration);
  service.fault("registry.register", {Kind::kRefuse, holdfast::Errc::kNotHolder});
  CHECK(client.deregister("web", "web-1"));
  clock.advance(2s);
  CHECK(code.get_future().get() == Errc::kNotHolder);
  CHECK(clock.advance_until([&] { return client.resolve("web")->size() == 1; }));
  CHECK(client.resolve("web")->at(0).lease == registration->lease());
}

TEST_CASE("a deregistration by name reaches instances of other clients") {
  Service service;
  Client client(options_for(service));
  auto registration = client.register_instance("web", {.id = "web-1"});
  REQUIRE(registration);
  Client other(options_for(service));
  CHECK(other.deregister("web", "web-1"));
  CHECK(other.deregister("web", "web-1").error().code == Errc::kInstanceNotFound);
}
