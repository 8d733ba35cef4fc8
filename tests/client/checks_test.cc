#include <atomic>
#include <future>
#include <stdexcept>
#include <string>
#include <vector>

#include "client/cpp/checks/check_rules.h"
#include "client/cpp/checks/probe.h"
#include "holdfast/health_check.h"
#include "tests/catch.h"
#include "tests/client/manual_time.h"

using namespace holdfast::client;
using namespace std::chrono_literals;
using holdfast::fake::eventually;
using holdfast::fake::ManualTime;
using holdfast::fake::options_for;
using holdfast::fake::Service;
using holdfast::fake::World;

namespace {

/// "+" passes, "?" warns, "-" fails. Returns: the same for each run that is confirmed, "." for the others.
std::string damped(const std::string& runs, const HealthCheck& check = {}) {
  holdfast::sdk::Damping damping(holdfast::sdk::with_defaults(check));
  std::string confirmed;
  for (const char run : runs) {
    confirmed += damping.confirms(static_cast<Health>(std::string("+?-").find(run))) ? run : '.';
  }
  return confirmed;
}

CheckResult run_once(const Instance& instance, const CheckerOptions& options = {}) {
  const std::atomic<bool> is_closed = false;
  return holdfast::sdk::Probe("web", instance, options).run(is_closed);
}

Instance with_exec_check(milliseconds interval = 5ms, milliseconds timeout = 20s) {
  return {.id = "1",
          .address = "127.0.0.1",
          .check = {.kind = HealthCheck::Kind::kExec, .interval = interval, .timeout = timeout}};
}

/// A check's function whose result the test sets.
struct SetCheck {
  std::atomic<Health> health = Health::kPassing;
  std::atomic<int> runs = 0;

  RegisterOptions options() {
    return {.ttl = 4s, .check_function = [this] {
              return CheckResult{health, "run " + std::to_string(++runs) + "\nmore"};
            }};
  }
  bool runs_further(int count) const {
    return eventually([this, until = runs + count] { return runs >= until; });
  }
};

/// Its id is empty if there is none.
Instance only_instance(Client& client) {
  const auto found = client.resolve("web");
  return found && found->size() == 1 ? found->front() : Instance{};
}

bool becomes(Client& client, Health health) {
  return eventually([&] {
    const Instance found = only_instance(client);
    return !found.id.empty() && found.health == health;
  });
}

/// Returns: the instance as it is first registered again.
Instance after_lost_lease(
    Service& service, Client& client, const Registration& registration,
    const std::function<void()>& await_renewal = [] {}) {
  const LeaseId lost = registration.lease();
  service.world([&](World& world) { world.end_lease(lost.value); });
  await_renewal();
  Instance again;
  REQUIRE(eventually([&] { return !(again = only_instance(client)).id.empty(); }));
  CHECK(again.lease != lost);
  return again;
}

}  // namespace

TEST_CASE("three failures in a row make an instance critical, and two successes passing") {
  CHECK(damped("++---++") == ".+..-.+");
  CHECK(damped("--+--+--+") == ".........");
  CHECK(damped("+??+--?+") == ".??+...+");
  CHECK(damped("-+++-", {.failures = 1, .successes = 3}) == "-..+-");
}

TEST_CASE("a starting instance is checked quickly, and at its interval in the end") {
  using holdfast::sdk::pause_while_starting;
  CHECK(pause_while_starting(0s, 5s) == 100ms);
  CHECK(pause_while_starting(20s, 5s) == 2s);
  CHECK(pause_while_starting(1h, 5s) == 5s);
}

TEST_CASE("a note is the output's first line, as short and plain text") {
  using holdfast::sdk::note_of;
  CHECK(note_of("\xef\xbb\xbf\r\n  disk full \r\nsecond\n") == "disk full");
  CHECK(note_of("a\x1b[2Jb\tc\xc2\x9b.\x7f") == "a [2Jb c .");
  CHECK(note_of("gr\xfcn gr\xc3\xbcn") == "gr?n gr\xc3\xbcn");
  CHECK(note_of(std::string(255, 'x') + "\xc3\xbc") == std::string(255, 'x'));
  CHECK(note_of("").empty());
}

TEST_CASE("an HTTP answer passes with 2xx, warns with 429, and fails with anything else") {
  const auto judged = [](const char* answer) {
    const auto result = holdfast::sdk::judge_http_answer(answer);
    return result ? "+?-"[static_cast<int>(result->health)] + result->note : "more";
  };
  CHECK(judged("HTTP/1.1 204 No Content\r\n") == "+HTTP 204 No Content");
  CHECK(judged("HTTP/1.0 200\n") == "+HTTP 200");
  CHECK(judged("HTTP/1.1 429 Slow\r\n") == "?HTTP 429 Slow");
  CHECK(judged("HTTP/1.1 302 Found\r\n") == "-HTTP 302 Found");
  CHECK(judged("HTTP/1.1 103 Early\r\nLink: x\r\n\r\nHTTP/1.1 200 OK\r\n") == "+HTTP 200 OK");
  for (const char* part : {"", "HT", "HTTP/1.1 200", "HTTP/1.1 100 Go\r\n\r\n"})
    CHECK(judged(part) == "more");
  for (const char* other : {"SSH-2.0", "HTTP/1.1\r\n", "HTTP/1.1 2000 OK\r\n", "HTTP/1.1 200OK\r\n"}) {
    CHECK(judged(other) == "-the response is not HTTP");
  }
}

TEST_CASE("link-local addresses are left out, in every form") {
  using holdfast::sdk::without_link_local;
  for (const char* address :
       {"169.254.0.1", "169.254.255.254", "fe80::1", "febf::1", "fe80::1%1", "::ffff:169.254.1.1",
        "::ffff:a9fe:101", "::169.254.1.1", "64:ff9b::a9fe:101"}) {
    CAPTURE(address);
    CHECK_FALSE(without_link_local({address}));
  }
  const std::vector<std::string> others = {"169.253.1.1", "169.255.0.1", "10.169.254.1", "::1",
                                           "fec0::1",     "fe7f::1",     "a9fe::1",      "::ffff:10.0.0.1"};
  std::vector<std::string> mixed = others;
  mixed.insert(mixed.begin(), "169.254.1.1");
  CHECK(without_link_local(mixed).value() == others);
}

TEST_CASE("an address with a line end is not called") {
  const Instance instance{.address = "127.0.0.1\r\nX: y", .check = {.kind = HealthCheck::Kind::kTcp}};
  CHECK(run_once(instance).note == "its address is neither a host name nor an IP address");
}

TEST_CASE("a command's exit status is its result, and its first line the note") {
  const auto ran = [](const char* command) {
    const CheckResult result = run_once(with_exec_check(), {.command = command});
    return "+?-"[static_cast<int>(result.health)] + result.note;
  };
  CHECK(ran("echo \"$HOLDFAST_SERVICE/$HOLDFAST_INSTANCE\"; echo more") == "+web/1");
  CHECK(ran("echo slow >&2; exit 1") == "?slow");
  CHECK(ran("exit 2") == "-exit status 2");
  CHECK(ran("kill -KILL 0") == "-the command was killed");
  CHECK(ran("yes | head -c 1000000") == "+y");
  CHECK(ran("tail -f /dev/null & echo left") == "+left");
  CHECK(run_once(with_exec_check(5ms, 50ms), {.command = "yes"}).note ==
        "the command did not exit within 50ms");
}

TEST_CASE("a function that throws or hangs fails, and is not called twice at once") {
  const auto throws = []() -> CheckResult { throw std::runtime_error("no database"); };
  CHECK(run_once(with_exec_check(), {.function = throws}).note == "no database");

  std::promise<void> release;
  const auto calls = std::make_shared<std::atomic<int>>(0);  // owners: the test and the function
  Checker checker("web", {.function = [calls, released = release.get_future().share()] {
                    ++*calls;
                    released.wait();
                    return CheckResult{};
                  }});
  REQUIRE(checker.start(with_exec_check(5ms, 10ms)));
  REQUIRE(eventually([&] { return checker.result("1") && *calls > 0; }));
  CHECK(checker.result("1").value_or(CheckResult{}).note ==
        "the check's function did not return within 10ms");
  CHECK(*calls == 1);
  release.set_value();
}

TEST_CASE("a checker runs many checks at once, and no more than it may") {
  std::promise<void> release;
  std::atomic<int> running = 0;
  std::atomic<bool> were_too_many = false;
  const auto function = [&, released = release.get_future().share()] {
    if (++running > 3) were_too_many = true;
    released.wait();
    --running;
    return CheckResult{};
  };
  Checker checker("web", {.function = function, .at_once = 3});
  Instance instance = with_exec_check();
  for (const char* id : {"1", "2", "3", "4", "5", "6"}) {
    instance.id = id;
    REQUIRE(checker.start(instance));
  }
  CHECK(eventually([&] { return running == 3; }));
  release.set_value();
  CHECK(eventually([&] { return checker.result("1") && checker.result("6"); }));
  CHECK_FALSE(were_too_many);
  checker.stop("1");
  CHECK_FALSE(checker.result("1"));
}

TEST_CASE("closing a checker waits for the function, also of an instance whose check was stopped") {
  std::promise<void> release;
  std::atomic<int> calls = 0;
  Checker checker("web", {.function = [&calls, released = release.get_future().share()] {
                    ++calls;
                    released.wait();
                    return CheckResult{};
                  }});
  REQUIRE(checker.start(with_exec_check()));
  REQUIRE(eventually([&] { return calls == 1; }));
  checker.stop("1");
  auto closed = std::async(std::launch::async, [&] { checker.close(1min); });
  CHECK(closed.wait_for(200ms) == std::future_status::timeout);
  release.set_value();
}

TEST_CASE("a check that cannot be run is refused before anything is registered") {
  Service service;
  Client client(options_for(service));
  CHECK(client.register_instance("web", with_exec_check()).error().code == Errc::kInvalidArgument);
  CHECK(client.register_instance("web", {.id = "1"}, {.check_command = "true"}).error().code ==
        Errc::kInvalidArgument);
  CHECK(service.calls("registry.register") == 0);
}

TEST_CASE("the registry is told when a check's result changes, and only then") {
  Service service;
  SetCheck check;
  std::atomic<int> events = 0;
  Client client(options_for(service));
  RegisterOptions options = check.options();
  options.ttl = 1min;
  options.on_event = [&](const RegistrationEvent& event) {
    if (event.type == RegistrationEvent::Type::kHealthChanged) ++events;
  };
  const auto registration = client.register_instance("web", with_exec_check(), options);
  REQUIRE(becomes(client, Health::kPassing));
  REQUIRE(check.runs_further(5));
  CHECK(only_instance(client).note == "run 2");
  check.health = Health::kCritical;
  REQUIRE(becomes(client, Health::kCritical));
  REQUIRE(check.runs_further(5));
  CHECK(service.calls("registry.mark") == 2);
  CHECK(events == 2);
}

TEST_CASE("an instance begins critical, and passes without waiting for an interval") {
  Service service;
  SetCheck check;
  check.health = Health::kCritical;
  Client client(options_for(service));
  const auto registration = client.register_instance("web", with_exec_check(1h), check.options());
  REQUIRE(check.runs_further(4));
  CHECK(only_instance(client).health == Health::kCritical);
  CHECK(only_instance(client).note == "not checked yet");
  check.health = Health::kPassing;
  CHECK(becomes(client, Health::kPassing));
}

TEST_CASE("a result is sent until it is delivered, and outlasts the lease") {
  Service service;
  SetCheck check;
  check.health = Health::kWarning;
  Client client(options_for(service));
  service.fault("registry.mark", {holdfast::fake::Fault::Kind::kRefuse, holdfast::Errc::kDiskFull});
  const auto registration = client.register_instance("web", with_exec_check(), check.options());
  REQUIRE(becomes(client, Health::kWarning));
  CHECK(after_lost_lease(service, client, *registration).health == Health::kWarning);
}

TEST_CASE("a check that hangs holds up neither keepalives nor the end of its registration") {
  Service service;
  Client client(options_for(service));
  auto registration = client.register_instance("web", with_exec_check(5ms, 1h),
                                               {.ttl = 4s, .check_command = "tail -f /dev/null"});
  REQUIRE(registration);
  CHECK(eventually([&] { return service.calls("leases.keepAlive") >= 3; }));
  CHECK(registration->deregister());
}

TEST_CASE_METHOD(ManualTime, "a mark counts when the instance is registered again, unless it is overdue") {
  Client& client = connect();
  const milliseconds interval = GENERATE(milliseconds(1h), 1ms);
  auto registration = client.register_instance(
      "web", {.id = "1", .check = {.kind = HealthCheck::Kind::kTtl, .interval = interval}}, {.ttl = 4s});
  REQUIRE(registration);
  CHECK(only_instance(client).health == Health::kCritical);
  REQUIRE(registration->mark(Health::kWarning, "slow"));
  CHECK(registration->mark(Health::kPassing, "\xff").error().code == Errc::kInvalidArgument);
  CHECK(after_lost_lease(service, client, *registration, [&] { clock.advance(3s); }).note ==
        (interval == 1h ? "slow" : "not marked in time"));
}

TEST_CASE_METHOD(ManualTime, "a mark that is made while the instance is registered again is not undone") {
  Client& client = connect();
  auto registration = client.register_instance("web", {.id = "1"}, {.ttl = 4s});
  REQUIRE(registration);
  for (int refusal = 0; refusal < 4; ++refusal) {
    service.fault("registry.register", {holdfast::fake::Fault::Kind::kRefuse, holdfast::Errc::kUnavailable});
  }
  service.world([&](World& world) { world.end_lease(registration->lease().value); });
  REQUIRE(clock.advance_until([&] { return service.calls("registry.register") >= 2; }));
  CHECK(registration->mark(Health::kWarning));
  CHECK(only_instance(client).health == Health::kWarning);
}

TEST_CASE_METHOD(ManualTime, "an update changes the details for good, and keeps the id and another's mark") {
  Client& client = connect();
  auto registration = client.register_instance("web", {.id = "1", .tags = {"blue"}}, {.ttl = 6s});
  REQUIRE(registration);
  REQUIRE(client.mark("web", "1", Health::kWarning, "by hand"));
  REQUIRE(registration->update({.id = "2", .tags = {"green"}}));
  CHECK(only_instance(client).id == "1");
  CHECK(only_instance(client).note == "by hand");
  service.fault("registry.register", {holdfast::fake::Fault::Kind::kRefuse, holdfast::Errc::kLimitExceeded});
  CHECK(registration->update({.tags = {"refused"}}).error().code == Errc::kLimitExceeded);
  CHECK(after_lost_lease(service, client, *registration, [&] { clock.advance(3s); }).tags ==
        std::vector<std::string>{"green"});
  REQUIRE(registration->deregister());
  CHECK(registration->update({}).error().code == Errc::kInstanceNotFound);
  CHECK(registration->mark(Health::kPassing).error().code == Errc::kInstanceNotFound);
}

TEST_CASE_METHOD(ManualTime,
                 "an update during an outage is sent later, and is rolled back if the cluster rejects it") {
  service.stop_member(0);
  auto options = options_for(service);
  options.call_timeout = 200ms;
  Client& client = connect(options);
  auto registration =
      client.register_instance("web", {.id = "1", .tags = {"blue"}}, {.outlast_outages = true});
  REQUIRE(registration);
  CHECK(registration->update({.tags = {"green"}}).error().code == Errc::kUnknown);
  std::vector<std::string> expected;
  SECTION("accepted") { expected = {"green"}; }
  SECTION("rejected") {
    service.fault("registry.register",
                  {holdfast::fake::Fault::Kind::kRefuse, holdfast::Errc::kLimitExceeded});
    expected = {"blue"};
  }
  service.start_member(0);
  const auto is_listed = [&] {
    const auto found = client.resolve("web");
    return found && found->size() == 1 && found->front().tags == expected;
  };
  clock.advance(5s);
  REQUIRE(is_listed());

  service.stop_member(0);
  CHECK(registration->update({.tags = {"red"}}).error().code == Errc::kUnknown);
  expected = {"red"};
  service.start_member(0);
  clock.advance(5s);
  CHECK(is_listed());
}

TEST_CASE_METHOD(ManualTime,
                 "a client that is destroyed deregisters its instances before it ends their leases") {
  auto client = std::make_unique<Client>(options_for(service));
  const auto registration = client->register_instance("web", {.id = "1"});
  REQUIRE(registration);
  std::size_t leases_then = 0;
  service.on_call("registry.deregister", 1, [&](World& world) { leases_then = world.leases.size(); });
  client.reset();
  CHECK(service.world([](World& world) { return world.leases.empty(); }));
  CHECK(leases_then == 1);
}

TEST_CASE("resolve sorts the instances itself, because a member sorts only one page") {
  Service service;
  Client client(options_for(service));
  service.world([](World& world) {
    world.services["web"]["1"].zone = "us-1";
    world.services["web"]["2"].zone = "eu-1";
  });
  CHECK(client.resolve("web", {.near = "eu-2"})->at(0).id == "2");
}
