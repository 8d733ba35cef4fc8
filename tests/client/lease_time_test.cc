// The promises about a lock's lease, at their exact boundaries.
#include <cstdlib>
#include <string>

#include "base/limits.h"
#include "client/cpp/clock.h"
#include "client/cpp/held/lease_state.h"
#include "holdfast/callback_client.h"
#include "tests/catch.h"
#include "tests/client/manual_time.h"

using namespace holdfast::client;
using namespace std::chrono_literals;
using holdfast::Duration;
using holdfast::fake::kTick;
using holdfast::fake::ManualTime;
using holdfast::fake::once_at;
using holdfast::fake::Recorder;
using holdfast::fake::World;
using Kind = holdfast::fake::Fault::Kind;

namespace {

/// Each test runs with the smallest TTL, with one second and with the default.
struct LeaseTime : ManualTime {
  explicit LeaseTime(int members = 1) : ManualTime(members) {}

  Lock hold() { return client.lock("a", {.ttl = ttl, .on_lost = lost}).value(); }
  int renewals() { return service.calls("leases.keepAlive"); }
  std::size_t leases() {
    return service.world([](World& world) { return world.leases.size(); });
  }
  /// Checks that the lock stays safe until `end`, and that its loss is reported exactly then.
  void check_lapses_at(const Lock& lock, Duration end) {
    clock.advance_to(end - kTick);
    CHECK(lock.is_safe());
    CHECK_FALSE(lock.wait_lost(0ms));
    clock.advance(kTick);
    CHECK_FALSE(lock.is_safe());
    CHECK(lock.safe_for() == 0ms);
    CHECK(lock.wait_lost(0ms));
    clock.advance(ttl);
    REQUIRE(lost.times() == once_at(end));
    CHECK(lost.take().code == Errc::kUnavailable);
  }

  const milliseconds ttl = GENERATE(milliseconds(holdfast::limits::kMinLeaseTtl), 1s, LockOptions().ttl);
  const Duration safe_time = ttl * 9 / 10;
  const Duration interval = Duration(ttl) / 3;
  Recorder<Error> lost;
  Client& client = connect();
};

struct LeaseTimeOfThree : LeaseTime {
  LeaseTimeOfThree() : LeaseTime(3) {}
};

/// A process inside `holdfast lock a`. The fake service always reports half of a lease's TTL as remaining.
struct NestedLeaseTime : LeaseTime {
  NestedLeaseTime() {
    const std::uint64_t outer = service.world([this](World& world) {
      const std::uint64_t lease = world.grant(2 * ttl.count(), 0).value();
      world.locks["a"].push_back({lease, 1, ++world.next_token, "outer", {}});
      return lease;
    });
    ::setenv("HOLDFAST_LEASE", to_string(LeaseId{outer}).c_str(), 1);
  }
  ~NestedLeaseTime() { ::unsetenv("HOLDFAST_LEASE"); }
};

}  // namespace

TEST_CASE_METHOD(LeaseTime, "a lock is renewed after each third of its TTL") {
  const Lock lock = hold();
  for (int renewal = 0; renewal < 9; ++renewal) {
    CHECK(lock.safe_for() == safe_time);
    clock.advance(interval - kTick);
    CHECK(renewals() == renewal);
    clock.advance(kTick);
    CHECK(renewals() == renewal + 1);
  }
  CHECK(lost.times().empty());
}

TEST_CASE_METHOD(LeaseTime, "a lock is lost exactly 90% of its TTL after the last renewal") {
  const Lock lock = hold();
  const int renewed = GENERATE(0, 2);
  clock.advance(renewed * interval);
  SECTION("the member hangs") { service.freeze_member(0); }
  SECTION("the member is down") { service.stop_member(0); }
  SECTION("the member has no leader") {
    for (int i = 0; i < 100; ++i) service.fault("leases.keepAlive", {Kind::kRefuse});
  }
  check_lapses_at(lock, renewed * interval + safe_time);
}

TEST_CASE_METHOD(LeaseTime,
                 "a lock is lost exactly at its maximum hold time, and stays until its guard is released") {
  const milliseconds at_most = ttl * 3 / 2;
  Lock lock = client.lock("a", {.ttl = ttl, .on_lost = lost, .at_most = at_most}).value();
  clock.advance_to(at_most - kTick);
  CHECK(lock.is_safe());
  clock.advance(ttl);
  REQUIRE(lost.times() == once_at(at_most));
  CHECK(lost.take().code == Errc::kLimitExceeded);
  const auto holders = [this] { return service.world([](World& world) { return world.locks["a"].size(); }); };
  CHECK(holders() == 1);
  CHECK(lock.release().error().code == Errc::kNotHolder);
  clock.advance(ttl);
  CHECK(renewals() == 4);
  CHECK(holders() == 0);
}

TEST_CASE_METHOD(LeaseTime, "an idle lease stays for one second, and a spare for 30 TTLs") {
  Lock first = hold();
  REQUIRE(client.lock("b", {.ttl = ttl}).value().release());
  REQUIRE(first.release());
  clock.advance_to(1s - kTick);
  CHECK(leases() == 2);
  clock.advance(21ms);  // idle leases are reviewed at most every 20 ms
  CHECK(leases() == 1);
  clock.advance_to(30 * ttl - kTick);
  CHECK(leases() == 1);
  clock.advance(21ms);
  CHECK(leases() == 0);
}

TEST_CASE_METHOD(LeaseTime, "a spare that cannot be renewed logs nothing") {
  Recorder<std::string> warnings;
  Options options = options_for(service);
  options.on_warning = warnings;
  REQUIRE(connect(options).lock("a", {.ttl = ttl}));
  clock.advance(ttl);
  service.freeze_member(0);
  clock.advance(1min);
  CHECK(warnings.times().empty());
}

TEST_CASE_METHOD(ManualTime, "a warning names a settings listener that occupies the executor for a second") {
  Recorder<std::function<void()>> executor;
  Recorder<std::string> warnings;
  Options options = options_for(service);
  options.executor = executor;
  options.on_warning = warnings;
  Client& client = connect(options);
  const auto listener = [this](const SettingsSnapshot& current) {
    clock.advance(current.get_duration("app/work", 0ms));
  };
  const Settings settings = client.follow("app/", {.on_change = listener}).value();
  for (const char* work : {"999ms", "1s"}) {
    REQUIRE(client.put("app/work", work));
    clock.settle();
    executor.take()();
  }
  REQUIRE(warnings.times().size() == 1);
  CHECK_THAT(warnings.take(), Catch::Contains("of the settings \"app/\" ran for 1s"));
}

TEST_CASE_METHOD(LeaseTime, "a lapsed lock is given back when the cluster responds again") {
  const Lock lock = hold();
  service.freeze_member(0);
  clock.advance(safe_time);
  service.freeze_member(0, false);
  clock.advance(ttl);
  CHECK_FALSE(lock.is_safe());
  CHECK(service.world([](World& world) { return world.locks["a"].empty() && world.leases.empty(); }));
}

TEST_CASE_METHOD(LeaseTime, "a slow renewal counts from its request") {
  const Lock lock = hold();
  service.freeze_member(0);
  // After a sixth of the TTL the client repeats the renewal. Only the first request gets a response.
  for (int i = 0; i < 20; ++i) service.fault("leases.keepAlive", {Kind::kHang});
  clock.advance(interval + ttl / GENERATE(10, 2));
  service.freeze_member(0, false);
  clock.settle();
  service.freeze_member(0);
  check_lapses_at(lock, interval + safe_time);
}

TEST_CASE_METHOD(LeaseTime, "a slow lease grant counts from its request") {
  REQUIRE(client.get("connect"));
  service.freeze_member(0);
  const Recorder<Result<Lock>> granted;
  CallbackClient(client).lock("a", {.ttl = ttl, .on_lost = lost}, granted);
  clock.advance(ttl / 10);
  service.freeze_member(0, false);
  clock.settle();
  service.freeze_member(0);
  check_lapses_at(granted.take().value(), safe_time);
}

TEST_CASE_METHOD(LeaseTime, "a response renews a lock at the last safe instant, but not after it") {
  const Lock lock = hold();
  service.freeze_member(0);
  clock.advance(interval);
  const bool is_in_time = GENERATE(true, false);
  // No timer runs during a suspend, so the client sees the response before it notices the lapse.
  clock.suspend_machine(safe_time - interval - (is_in_time ? kTick : 0s));
  service.freeze_member(0, false);
  clock.settle();
  CHECK(lock.is_safe() == is_in_time);
  clock.advance(ttl);
  CHECK(lock.is_safe() == is_in_time);
  CHECK(lost.times().size() == (is_in_time ? 0 : 1));
}

// The application's thread can see the lapse while the I/O thread is handling a response that was in time.
TEST_CASE("a lapse that the application may have seen is final") {
  const holdfast::fake::ManualClock clock;
  holdfast::sdk::LeaseState state(holdfast::LeaseId(1), holdfast::sdk::now() + 90ms);
  state.guard();
  const bool is_in_time = GENERATE(true, false);
  clock.advance(90ms - (is_in_time ? kTick : 0s));
  CHECK(state.extend(holdfast::sdk::now() + 90ms) == is_in_time);
  CHECK(state.is_safe() == is_in_time);
}

TEST_CASE_METHOD(LeaseTime, "a holder that wakes up too late is unsafe before the client's thread runs") {
  const Lock lock = hold();
  const auto sleep_through = GENERATE(&decltype(clock)::pause_process, &decltype(clock)::suspend_machine);
  sleep_through(safe_time - kTick);
  CHECK(lock.is_safe());
  sleep_through(kTick);
  CHECK_FALSE(lock.is_safe());
  CHECK(lost.times().empty());
  clock.advance(0s);
  CHECK(lost.times() == once_at(safe_time));
  CHECK(renewals() == 0);
}

TEST_CASE_METHOD(LeaseTime, "a fenced write is sent at the last safe instant, but not after it") {
  const Lock lock = hold();
  clock.pause_process(safe_time - kTick);
  CHECK(lock.transact({}));
  clock.pause_process(kTick);
  const auto rejected = lock.transact({});
  REQUIRE_FALSE(rejected);
  CHECK(rejected.error().code == Errc::kNotHolder);
  CHECK(service.calls("config.transact") == 1);
}

TEST_CASE_METHOD(LeaseTime, "a fenced write whose token is rejected reports the loss immediately") {
  const Lock lock = hold();
  service.world([](World& world) { world.locks["a"].clear(); });
  CHECK_FALSE(lock.transact({}));
  clock.settle();
  CHECK_FALSE(lock.is_safe());
  CHECK(lost.times() == once_at(0s));
}

TEST_CASE_METHOD(LeaseTime, "a revoked lease is reported at the next renewal") {
  const Lock lock = hold();
  service.world([&](World& world) { world.end_lease(lock.lease().value); });
  clock.advance(interval);
  CHECK_FALSE(lock.is_safe());
  CHECK(lock.wait_lost(0ms));
  REQUIRE(lost.times() == once_at(interval));
  CHECK(lost.take().code == Errc::kLeaseNotFound);
}

TEST_CASE_METHOD(LeaseTimeOfThree, "a renewal is repeated on another member in time") {
  const Lock lock = hold();
  clock.advance(interval);
  REQUIRE(service.calls_at(0, "leases.keepAlive") == 1);
  Duration repeated_at = 2 * interval;
  SECTION("the member is down") { service.stop_member(0); }
  SECTION("the member hangs") {
    service.freeze_member(0);
    repeated_at += Duration(ttl) / 6 + std::min<Duration>(ttl / 20, 250ms);
  }
  clock.advance_to(repeated_at - kTick);
  CHECK(lock.safe_for() < safe_time - interval + 1ms);
  clock.advance(kTick);
  CHECK(lock.safe_for() == safe_time);
  clock.advance(3 * ttl);
  CHECK(lost.times().empty());
}

TEST_CASE_METHOD(LeaseTime, "a waiter renews its lease first unless more than a third of the TTL is safe") {
  Lock held = client.lock("a", {.ttl = 1h}).value();
  const Recorder<Result<Lock>> granted;
  CallbackClient(client).lock("a", {.ttl = ttl}, granted);
  const bool is_enough = GENERATE(true, false);
  clock.pause_process(safe_time - interval - (is_enough ? kTick : 0s));
  REQUIRE(held.release());
  clock.settle();
  CHECK(granted.times().size() == (is_enough ? 1 : 0));
  clock.advance(0s);
  CHECK(granted.take().value().safe_for() == safe_time);
}

TEST_CASE_METHOD(LeaseTime, "a registration is safe for 90% of its TTL, and recovers from a lapse") {
  const Registration registration = client.register_instance("web", {.id = "1"}, {.ttl = ttl}).value();
  service.freeze_member(0);
  clock.advance(safe_time - 1ms);
  CHECK(registration.safe_for() == 1ms);
  clock.advance(1ms);
  CHECK(registration.safe_for() == 0ms);
  service.freeze_member(0, false);
  clock.advance(ttl);
  CHECK(registration.safe_for() > 0ms);
}

TEST_CASE_METHOD(NestedLeaseTime, "a nested reader follows the enclosing lease without renewing it") {
  const Lock lock = client.lock("a", {.ttl = 1h, .on_lost = lost, .shared = true}).value();
  REQUIRE(lock.is_nested());
  CHECK(lock.safe_for() == safe_time);
  clock.advance(2 * ttl);
  CHECK(renewals() == 0);
  const int polls = service.calls("leases.show");
  REQUIRE(clock.advance_until([&] { return service.calls("leases.show") > polls; }));
  service.freeze_member(0);
  check_lapses_at(lock, clock.elapsed() + safe_time);
}

// The client checks the enclosing lease every second, which leaves 4 ms for the last timer.
TEST_CASE_METHOD(NestedLeaseTime, "a nested reader is lost on time if its lapse closely follows a check") {
  service.world([](World& world) { world.leases.begin()->second = 2 * 5560; });
  const Lock lock = client.lock("a", {.ttl = 1h, .on_lost = lost, .shared = true}).value();
  service.freeze_member(0);
  check_lapses_at(lock, 5004ms);
}
