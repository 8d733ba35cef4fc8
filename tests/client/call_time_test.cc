// The time limits of calls and of waits for a lock, at their exact boundaries.
#include <optional>
#include <string>

#include "holdfast/callback_client.h"
#include "tests/catch.h"
#include "tests/client/manual_time.h"

using namespace holdfast::client;
using namespace std::chrono_literals;
using holdfast::Duration;
using holdfast::fake::kTick;
using holdfast::fake::ManualTime;
using holdfast::fake::once_at;
using holdfast::fake::options_for;
using holdfast::fake::Recorder;
using holdfast::fake::World;
using Kind = holdfast::fake::Fault::Kind;

namespace {

template <typename T>
bool fails_with(const Result<T>& result, Errc code) {
  return !result && result.error().code == code;
}

/// Each test runs with a short call timeout and with the default.
struct CallTime : ManualTime {
  explicit CallTime(int members = 1) : ManualTime(members) {}

  Options options() {
    Options chosen = options_for(service, 30s);
    chosen.call_timeout = timeout;
    return chosen;
  }

  const milliseconds timeout = GENERATE(100ms, Options().call_timeout);
  Client& client = connect(options());
};

struct CallTimeOfTwo : CallTime {
  CallTimeOfTwo() : CallTime(2) {}
};

/// Another client holds the lock "q".
struct WaitTime : CallTime {
  void wait(LockOptions asked) {
    asked.ttl = 1min;
    CallbackClient(client).lock("q", std::move(asked), ended);
    clock.settle();
    REQUIRE(claims() == 2);
  }
  std::size_t claims() {
    return service.world([](World& world) { return world.locks["q"].size(); });
  }

  Lock held = connect().lock("q", {.ttl = 1h}).value();
  Recorder<Result<Lock>> ended;
};

}  // namespace

TEST_CASE_METHOD(CallTime, "a call without a response ends exactly at the call timeout") {
  REQUIRE(client.put("/a", "1"));
  service.freeze_member(0);
  SECTION("a read is unavailable") { CHECK(fails_with(client.get("/a"), Errc::kUnavailable)); }
  SECTION("a write is unknown") { CHECK(fails_with(client.put("/a", "2"), Errc::kUnknown)); }
  CHECK(clock.elapsed() == timeout);
}

TEST_CASE_METHOD(CallTime, "a response counts until the last instant of the call timeout") {
  REQUIRE(client.put("/a", "1"));
  service.freeze_member(0);
  const Recorder<Result<std::uint64_t>> put;
  CallbackClient(client).put("/a", "2", {}, put);
  const bool is_in_time = GENERATE(true, false);
  const Duration delay = timeout - (is_in_time ? kTick : 0s);
  clock.advance(delay);
  service.freeze_member(0, false);
  clock.advance(timeout);
  REQUIRE(put.times() == once_at(delay));
  CHECK(put.take().has_value() == is_in_time);
}

TEST_CASE_METHOD(CallTime, "the member gets a timeout that leaves time for its response") {
  REQUIRE(client.put("/a", "1"));
  const milliseconds sent(service.world([](World& world) { return world.last_timeout_ms; }));
  CHECK(sent == (timeout == 100ms ? 87ms : timeout - 200ms));
}

TEST_CASE_METHOD(CallTime, "the call timeout includes the time to open a session") {
  service.fault("leases.grant", {Kind::kHang});
  CHECK(fails_with(client.put("/a", "1"), Errc::kUnavailable));
  CHECK(clock.elapsed() == timeout);
  CHECK(service.calls("config.put") == 0);
}

TEST_CASE_METHOD(CallTime, "retries do not extend the call timeout") {
  for (int i = 0; i < 100; ++i) service.fault("config.put", {Kind::kRefuse});
  CHECK(fails_with(client.put("/a", "1"), Errc::kUnavailable));
  CHECK(service.calls("config.put") > 1);
  // The client gives up when a pause of up to 500 ms would leave at most 50 ms for the attempt.
  CHECK(clock.elapsed() < timeout - 50ms);
  CHECK(clock.elapsed() >= timeout - 550ms);
}

TEST_CASE_METHOD(CallTimeOfTwo, "an unreachable cluster is unavailable exactly at the call timeout") {
  service.stop_member(0);
  service.stop_member(1);
  const auto found = client.get("/a");
  CHECK(clock.elapsed() == timeout);
  REQUIRE(fails_with(found, Errc::kUnavailable));
  for (const std::string& endpoint : service.endpoints())
    CHECK_THAT(found.error().message, Catch::Contains(endpoint) && Catch::Contains("refused"));
  CHECK(fails_with(client.put("/a", "1"), Errc::kUnavailable));
  CHECK(clock.elapsed() == 2 * timeout);
}

TEST_CASE("a call leaves a hung member after one second, and its write runs once") {
  ManualTime time(3);
  Client& client = time.connect(options_for(time.service, 30s));
  REQUIRE(client.put("/a", "1"));
  time.service.freeze_member(0);
  CHECK(client.put("/a", "2"));
  // The pause before the second attempt is random.
  CHECK(time.clock.elapsed() >= 1010ms);
  CHECK(time.clock.elapsed() <= 1020ms);
  time.service.freeze_member(0, false);
  time.clock.settle();
  CHECK(time.service.world([](World& world) { return world.entries["/a"].version; }) == 2);
}

TEST_CASE_METHOD(WaitTime, "the call timeout does not limit a wait on a healthy cluster") {
  wait({});
  clock.advance(3 * timeout);
  REQUIRE(held.release());
  clock.settle();
  REQUIRE(ended.times() == once_at(3 * timeout));
  CHECK(ended.take());
}

// The fake service never ends a wait.
TEST_CASE_METHOD(WaitTime, "the client ends a wait 500 ms after its limit, and leaves nothing behind") {
  wait({.wait = 50ms});
  clock.advance(1s);
  REQUIRE(ended.times() == once_at(550ms));
  CHECK(fails_with(ended.take(), Errc::kWaitTimedOut));
  CHECK(claims() == 1);
  CHECK(service.calls("leases.revoke") == 1);
}

TEST_CASE_METHOD(WaitTime, "an outage ends a wait exactly one call timeout after it starts") {
  wait({});
  clock.advance(2 * timeout);
  service.stop_member(0);
  clock.advance(2 * timeout);
  REQUIRE(ended.times() == once_at(3 * timeout));
  CHECK(fails_with(ended.take(), Errc::kUnknown));
}

TEST_CASE_METHOD(WaitTime, "a wait that outlasts outages ends exactly at its own limit") {
  const milliseconds limit = timeout * 5 / 2;
  wait({.wait = limit, .outlast_outages = true});
  service.stop_member(0);
  clock.advance(2 * limit);
  REQUIRE(ended.times() == once_at(limit));
  CHECK(fails_with(ended.take(), Errc::kUnknown));
}

TEST_CASE_METHOD(WaitTime, "a wait that outlasts an outage reports it, and keeps its place in the queue") {
  const Recorder<std::optional<Error>> outage;
  wait({.outlast_outages = true, .on_outage = outage});
  service.stop_member(0);
  clock.advance(3 * timeout);
  REQUIRE(outage.times() == once_at(timeout));
  CHECK(outage.take());

  service.start_member(0);
  clock.advance(1min);
  REQUIRE(outage.times().size() == 2);
  CHECK_FALSE(outage.take());
  CHECK(claims() == 2);
  CHECK(service.calls("locks.cancel") == 0);
  REQUIRE(held.release());
  clock.settle();
  CHECK(ended.take().value().token() == 2);
}
