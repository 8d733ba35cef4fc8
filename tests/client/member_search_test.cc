// A client stays with a member that responds, until another member has proved better.
#include "client/cpp/session/search.h"
#include "holdfast/callback_client.h"
#include "tests/catch.h"
#include "tests/client/manual_time.h"

namespace holdfast::fake {
namespace {

using namespace std::chrono_literals;

/// The client starts on member 0.
struct ThreeMembers : ManualTime {
  ThreeMembers() : ManualTime(3) {}

  void partition_all(bool is_partitioned = true) {
    for (int member = 0; member < 3; ++member) service.partition_member(member, is_partitioned);
  }
  /// A round starts at a random time, and the connection that it replaces closes after its next probe.
  void finish_starting_round() {
    for (int accepted = 0; accepted != service.accepted();) {
      accepted = service.accepted();
      clock.advance(session::Search::kProbeInterval);
    }
  }
  int watches_elsewhere() {
    return service.calls_at(1, "config.watch") + service.calls_at(2, "config.watch");
  }

  client::Client& sdk = connect();
};

TEST_CASE_METHOD(ThreeMembers, "a minute without a leader costs one connection per round") {
  const auto watch = sdk.watch("/", {.prefix = true});
  const auto registration = sdk.register_instance("web", {.id = "1"}, {.ttl = 3s});
  REQUIRE((watch && registration));
  clock.advance(2s);
  REQUIRE(service.accepted() == 2);

  partition_all();
  const Duration end = clock.elapsed() + 1min;
  while (clock.elapsed() < end) REQUIRE_FALSE(sdk.get("/a"));
  // The shortest pauses allow 19 rounds in the 65 s, and the longest pauses 10.
  CHECK(service.accepted() - 2 <= 19);
  CHECK(service.accepted() - 2 >= 10);
  finish_starting_round();
  CHECK(service.open_connections() == 4);  // the client's own two, and those of the last two rounds
  CHECK(watches_elsewhere() == 0);

  const int accepted = service.accepted();
  service.partition_member(0, false);
  clock.advance(2s);
  CHECK(service.accepted() - accepted <= 1);
  CHECK(service.open_connections() == 2);
  const int recovered = service.accepted();
  clock.advance(1min);
  CHECK(service.accepted() == recovered);
}

TEST_CASE_METHOD(ThreeMembers, "an idle client stops searching") {
  partition_all();
  REQUIRE_FALSE(sdk.get("/a"));
  clock.advance(20s);
  const int accepted = service.accepted();
  const int probes = service.calls("leases.keepAlive");
  clock.advance(1min);
  CHECK(service.accepted() == accepted);
  CHECK(service.calls("leases.keepAlive") == probes);
  CHECK(service.open_connections() == 1);
}

TEST_CASE_METHOD(ThreeMembers,
                 "a call leaves a partitioned member after its first pause, on the probe's connection") {
  service.partition_member(0);
  CHECK(sdk.put("/a", "1"));
  CHECK(clock.elapsed() <= 20ms);
  clock.advance(1min);
  CHECK(service.calls_at(0, "config.put") == 1);
  CHECK(service.accepted() == 2);
  CHECK(service.open_connections() == 1);
}

TEST_CASE_METHOD(ThreeMembers, "a second bad member delays a call by 250 ms") {
  service.partition_member(0);
  SECTION("it is partitioned") { service.partition_member(1); }
  SECTION("it hangs") { service.freeze_member(1); }
  CHECK(sdk.put("/a", "1"));
  CHECK(clock.elapsed() == 250ms);
  CHECK(service.calls("config.put") == 2);
}

TEST_CASE_METHOD(ThreeMembers, "a member that is down does not delay the search") {
  service.partition_member(0);
  service.stop_member(1);
  CHECK(sdk.put("/a", "1"));
  CHECK(clock.elapsed() <= 20ms);
}

TEST_CASE_METHOD(ThreeMembers, "a client stays when all members recover together") {
  const auto watch = sdk.watch("/", {.prefix = true});
  REQUIRE(watch);
  partition_all();
  clock.advance(10s + GENERATE(0ms, 250ms));
  partition_all(false);
  clock.advance(2s);
  CHECK(watches_elsewhere() == 0);
  CHECK(service.open_connections() == 1);
}

TEST_CASE_METHOD(ThreeMembers, "a client stays when all members recover as a round starts") {
  const auto watch = sdk.watch("/", {.prefix = true});
  REQUIRE(watch);
  partition_all();
  clock.advance(10s);
  // The earlier rounds time out, and the next round's connection waits for its first response.
  for (const int member : {1, 2}) service.freeze_member(member);
  clock.advance(4s);
  const int accepted = service.accepted();
  REQUIRE(clock.advance_until([&] { return service.accepted() > accepted; }));
  partition_all(false);
  for (const int member : {1, 2}) service.freeze_member(member, false);
  clock.advance(2s);
  CHECK(watches_elsewhere() == 0);
}

TEST_CASE_METHOD(ThreeMembers, "a client notices an election between two rounds") {
  const auto watch = sdk.watch("/", {.prefix = true});
  REQUIRE(watch);
  partition_all();
  clock.advance(1min);
  service.partition_member(GENERATE(1, 2), false);
  clock.advance(500ms + 200ms + 500ms);  // a probe interval, its own member's chance, and the watch's pause
  CHECK(watches_elsewhere() == 1);
}

TEST_CASE_METHOD(ThreeMembers, "a watch leaves each partitioned member as quickly as the first") {
  const auto watch = sdk.watch("/", {.prefix = true});
  REQUIRE(watch);
  for (int outage = 0; outage < 6; ++outage) {
    const int member = outage % 3;
    const int next = (member + 1) % 3;
    const int watches = service.calls_at(next, "config.watch");
    clock.advance(2s);
    partition_all();
    service.partition_member(next, false);
    clock.advance(750ms + 400ms + 250ms);
    CHECK(service.calls_at(next, "config.watch") == watches + 1);
  }
}

TEST_CASE_METHOD(ThreeMembers, "a held lock and a waiter survive two partitioned members") {
  client::Lock held = sdk.lock("a", {.ttl = 3s}).value();
  const Recorder<client::Result<client::Lock>> granted;
  client::CallbackClient(sdk).lock("a", {.ttl = 3s}, granted);
  clock.advance(2s);
  service.partition_member(0);
  service.partition_member(1);
  clock.advance(10s);
  CHECK(held.is_safe());
  CHECK(service.calls_at(2, "locks.acquire") == 1);
  CHECK(service.open_connections() == 2);
  REQUIRE(held.release());
  clock.settle();
  REQUIRE(granted.times().size() == 1);
  CHECK(granted.take());
}

TEST_CASE_METHOD(ThreeMembers, "a new leader costs no connection") {
  const auto watch = sdk.watch("/", {.prefix = true});
  REQUIRE(watch);
  clock.advance(1s);
  service.set_leader(1);
  clock.advance(5s);
  CHECK(service.calls_at(0, "config.watch") == 2);
  CHECK(service.accepted() == 1);
}

TEST_CASE_METHOD(ThreeMembers, "a stopping member is left without a probe") {
  service.fault("config.put", {Fault::Kind::kRefuse, Errc::kStopping});
  CHECK(sdk.put("/a", "1"));
  CHECK(service.calls_at(1, "config.put") == 1);
  CHECK(service.calls("leases.keepAlive") == 0);
}

}  // namespace
}  // namespace holdfast::fake
