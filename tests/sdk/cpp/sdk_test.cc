// Tests of the installed archive against a real member. This program compiles its own asio, so it would not
// link if the archive exported the library's asio.
#include <sys/wait.h>
#include <unistd.h>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#include <asio/impl/src.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <future>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "holdfast/async.h"
#include "holdfast/client.h"
#include "holdfast/testing.h"
#include "tests/catch.h"

namespace {

using namespace holdfast::client;
using namespace std::chrono_literals;

constexpr auto kLimit = 30s;

/// `condition` must make a request or wait, so that the loop does not spin.
bool eventually(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + kLimit;
  while (std::chrono::steady_clock::now() < deadline) {
    if (condition()) return true;
  }
  return false;
}

template <typename T>
std::string_view outcome(const Result<T>& result) {
  return result ? "ok" : name_of(result.error().code);
}

std::ptrdiff_t count_threads() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
}

struct Member {
  /// Returns: the first snapshot that contains the write.
  SettingsSnapshot put_and_wait(const Settings& settings, const std::string& key, const std::string& value) {
    const std::uint64_t revision = client.put(key, value).value();
    SettingsSnapshot current = settings.snapshot();
    REQUIRE(eventually([&] {
      if (current.revision() < revision) current = settings.wait_for_change(current, 1s);
      return current.revision() >= revision;
    }));
    return current;
  }

  std::size_t waiters(const std::string& lock) {
    const auto found = client.locks(lock);
    return found && !found->empty() ? found->front().queue.size() : 0;
  }

  std::ptrdiff_t leases_except_spares() {
    return std::ranges::count(client.list_leases().value(), false, &LeaseInfo::is_spare);
  }

  void run_until(const std::function<bool()>& condition) {
    io.restart();
    while (!condition()) REQUIRE(io.run_one_for(kLimit) == 1);
  }

  /// Work that ends only when it is cancelled.
  asio::awaitable<Result<void>> work_forever() {
    ++started;
    asio::steady_timer never(io, 1h);
    co_await never.async_wait(asio::use_awaitable);
    co_return Result<void>();
  }

  /// A handler that sets `ended`, for an operation that `interrupt` cancels.
  auto record_end() {
    return asio::bind_cancellation_slot(interrupt.slot(),
                                        [this](const auto& result) { ended = outcome(result); });
  }

  std::string_view await_end() {
    run();
    return std::exchange(ended, "");
  }

  std::string_view cancel_and_await_end() {
    interrupt.emit(asio::cancellation_type::terminal);
    return await_end();
  }

  void run() {
    io.restart();
    io.run_for(kLimit);
    REQUIRE(io.stopped());
  }

  /// One handler type for all lock requests keeps the compile time low.
  void request(const AsyncClient& through, const std::string& name, std::optional<Result<Lock>>& result,
               LockOptions options = {}, asio::cancellation_slot slot = {}) {
    through.async_lock(
        name, std::move(options),
        asio::bind_cancellation_slot(slot, [&result](Result<Lock> lock) { result = std::move(lock); }));
  }

  int started = 0;
  std::string_view ended;
  asio::cancellation_signal interrupt;
  testing::Server server = testing::Server::start().value();
  asio::io_context io;
  Client client{server.options()};
  AsyncClient async{client, io.get_executor()};
};

TEST_CASE_METHOD(Member, "typed settings accept the usual spellings, and report a malformed value once") {
  std::vector<std::string> reports;
  const auto settings =
      client.follow("app/", {.on_error = [&](const Error& error) { reports.push_back(error.message); }})
          .value();
  const auto with = [&](const std::string& value) { return put_and_wait(settings, "app/x", value); };

  CHECK(settings.get_int("app/x", 7) == 7);
  CHECK(with("\xEF\xBB\xBF -42\r\n").get_int("app/x", 7) == -42);
  CHECK(with("+2.5e1").get_double("app/x", 7) == 25);
  CHECK(with("YES").get_bool("app/x", false));
  CHECK_FALSE(with("Off\n").get_bool("app/x", true));
  CHECK(with("1m30s").get_duration("app/x", 7ms) == 90s);
  CHECK(with(" text\n").get_string("app/x", "") == " text\n");
  CHECK(reports.empty());

  for (const char* malformed : {"", "4 workers", "+-1", "0x10", "nan", "1e999"}) {
    CAPTURE(malformed);
    reports.clear();
    CHECK(with(malformed).get_int("app/x", 7) == 7);
    CHECK(put_and_wait(settings, "app/other", "").get_double("app/x", 7) == 7);
    CHECK(settings.get_bool("app/x", true));
    CHECK(settings.get_duration("app/x", 7ms) == 7ms);
    CHECK(reports == std::vector<std::string>{
                         "setting \"app/x\" is not a 64-bit decimal integer, so the default is used"});
  }
  CHECK(with("9223372036854775808").get_int("app/x", 7) == 7);
  CHECK(settings.get_int("x", 7) == 7);
  CHECK_THAT(reports.back(), Catch::Contains("pass the full key"));
}

TEST_CASE_METHOD(Member, "a snapshot stays the same while keys are added, replaced and deleted") {
  for (const char* key : {"app/b", "app/d", "app/f", "apple"}) REQUIRE(client.put(key, "old"));
  const auto settings = client.follow("app/").value();
  const SettingsSnapshot before = settings.snapshot();
  REQUIRE(client.transact({.then = {PutStep{"app/a", "new"}, DeleteStep{"app/b"}, PutStep{"app/d", "new"}}}));

  using Values = std::map<std::string, std::string>;
  CHECK(put_and_wait(settings, "app/g", "new").values() ==
        Values{{"app/a", "new"}, {"app/d", "new"}, {"app/f", "old"}, {"app/g", "new"}});
  CHECK(before.values() == Values{{"app/b", "old"}, {"app/d", "old"}, {"app/f", "old"}});
}

TEST_CASE_METHOD(Member, "settings above max_bytes stop with an error and keep their last values") {
  REQUIRE(client.put("app/a", "small"));
  std::promise<Error> reported;
  const auto settings =
      client
          .follow("app/",
                  {.on_error = [&](const Error& error) { reported.set_value(error); }, .max_bytes = 100})
          .value();
  REQUIRE(client.put("app/a", std::string(100, 'x')));
  CHECK(reported.get_future().get().code == Errc::kLimitExceeded);
  CHECK(settings.error());
  CHECK(settings.find("app/a") == "small");
  CHECK(outcome(client.follow("app/", {.max_bytes = 100})) == "limit_exceeded");
}

TEST_CASE_METHOD(Member, "settings stay readable in a forked child and after their client is destroyed") {
  REQUIRE(client.put("app/a", "1"));
  const auto settings = client.follow("app/").value();
  const pid_t child = ::fork();
  if (child == 0) ::_exit(settings.get_int("app/a", 0) == 1 && settings.error() ? 0 : 1);
  int status = -1;
  ::waitpid(child, &status, 0);
  CHECK(status == 0);

  client = Client();
  CHECK(settings.get_int("app/a", 0) == 1);
  CHECK(settings.error().value_or(Error()).code == Errc::kCancelled);
}

TEST_CASE_METHOD(Member, "a fenced transaction distinguishes a failed comparison from a lost lock") {
  std::promise<void> lost;
  const Lock lock =
      client.lock("deploy", {.ttl = 10min, .on_lost = [&](const Error&) { lost.set_value(); }}).value();
  const Transaction create{{at_revision("a", 0)}, {PutStep{"a", "1"}}, {PutStep{"b", "1"}, GetStep{"a"}}};
  const auto first = lock.transact(create).value();
  CHECK(first.succeeded);
  const auto second = lock.transact(create).value();
  CHECK_FALSE(second.succeeded);
  CHECK(second.steps.at(1).found.entries.at(0).mod_revision == first.revision);

  REQUIRE(client.unlock("deploy", {.now = true}));
  CHECK(outcome(lock.transact(create)) == "not_holder");
  CHECK(client.get("b").value().entries.at(0).version == 1);
  CHECK_FALSE(lock.is_safe());
  lost.get_future().get();
}

TEST_CASE("a test server that cannot start names the program") {
  const auto server = testing::Server::start("/nonexistent/holdfastd");
  REQUIRE_FALSE(server);
  CHECK_THAT(server.error().message, Catch::Contains("/nonexistent/holdfastd"));
}

TEST_CASE_METHOD(testing::Fixture, "a test server rejects web pages") {
  const std::string& endpoint = server.endpoint();
  asio::ip::tcp::iostream link("127.0.0.1", endpoint.substr(endpoint.rfind(':') + 1));
  link << "POST /v3/kv/put HTTP/1.1\r\nHost: " << endpoint
       << "\r\nOrigin: https://elsewhere.example\r\nContent-Length: 0\r\n\r\n"
       << std::flush;
  std::string status;
  std::getline(link, status);
  CHECK_THAT(status, Catch::StartsWith("HTTP/1.1 403"));
}

TEST_CASE("a test server whose program rejects --dev names the version that it needs") {
  const auto server = testing::Server::start("/bin/false");
  REQUIRE_FALSE(server);
  CHECK_THAT(server.error().message, Catch::Contains("holdfastd 0.8.0"));
}

TEST_CASE_METHOD(testing::Fixture, "each test server has its own data, and stops when it is destroyed") {
  REQUIRE(client.put("app/color", "green"));
  Options options;
  {
    testing::Fixture other;
    CHECK(other.client.get("app/", {.prefix = true}).value().entries.empty());
    options = other.server.options();
  }
  options.call_timeout = 100ms;
  CHECK(outcome(Client(options).get("app/color")) == "unavailable");
}

TEST_CASE_METHOD(Member, "a hundred waiting lock requests use no threads, and are granted one at a time") {
  Lock first = client.lock("deploy").value();
  const auto threads = count_threads();
  std::vector<std::uint64_t> tokens;
  for (int i = 0; i < 100; ++i)
    async.async_lock("deploy", {.ttl = 1min},
                     [&](Result<Lock> lock) { tokens.push_back(lock.value().token()); });
  REQUIRE(eventually([&] { return waiters("deploy") == 100; }));
  CHECK(count_threads() <= threads);

  REQUIRE(first.release());
  run();
  CHECK(tokens.size() == 100);
  CHECK(std::adjacent_find(tokens.begin(), tokens.end(), std::greater_equal()) == tokens.end());
}

TEST_CASE_METHOD(Member, "a cancellation ends only its own lock request, and leaves no claim or lease") {
  Lock holder = client.lock("deploy").value();
  std::optional<Result<Lock>> patient;
  request(async, "deploy", patient);
  REQUIRE(eventually([&] { return waiters("deploy") == 1; }));
  const auto leases = leases_except_spares();

  for (int round = 0; round < 60; ++round) {
    asio::cancellation_signal signal;
    std::optional<Result<Lock>> cancelled;
    request(async, round % 2 == 0 ? "deploy" : "free", cancelled, {.ttl = 10min}, signal.slot());
    for (int calls = 0; calls < round % 5; ++calls) REQUIRE(client.get("delay"));
    signal.emit(asio::cancellation_type::terminal);
    while (!cancelled) REQUIRE(io.run_one_for(kLimit) == 1);
    if (round % 2 == 0) CHECK(outcome(*cancelled) == "cancelled");
  }
  CHECK(eventually([&] {
    return leases_except_spares() == leases && std::ssize(client.list_leases().value()) <= leases + 1;
  }));
  CHECK(waiters("deploy") == 1);
  REQUIRE(holder.release());
  run();
  CHECK(outcome(patient.value()) == "ok");
}

TEST_CASE_METHOD(Member, "a cancelled write has an unknown outcome, and a cancelled read has none") {
  Client unreachable({.endpoints = {server.endpoint()}, .call_timeout = 10min});
  server = testing::Server::start().value();
  const AsyncClient stuck(unreachable, io.get_executor());
  asio::cancellation_signal write;
  asio::cancellation_signal read;
  std::vector<std::string_view> outcomes;
  const auto record = [&](const auto& result) { outcomes.push_back(outcome(result)); };
  stuck.async_put("a", "1", {}, asio::bind_cancellation_slot(write.slot(), record));
  stuck.async_get("a", {}, asio::bind_cancellation_slot(read.slot(), record));

  write.emit(asio::cancellation_type::total);  // ignored, because the write may have side effects
  read.emit(asio::cancellation_type::total);
  while (outcomes.empty()) REQUIRE(io.run_one_for(kLimit) == 1);
  write.emit(asio::cancellation_type::terminal);
  run();
  CHECK(outcomes == std::vector<std::string_view>{"cancelled", "unknown"});
}

TEST_CASE_METHOD(Member, "operations complete when their client is destroyed, and never inside the call") {
  const Lock holder = client.lock("deploy").value();
  std::optional<Client> other(server.options());
  const AsyncClient closing(*other, io.get_executor());
  std::optional<Result<Lock>> waiting;
  std::optional<Result<Lock>> late;
  std::optional<Result<Lock>> invalid;
  request(closing, "deploy", waiting);
  REQUIRE(eventually([&] { return waiters("deploy") == 1; }));
  other.reset();
  request(closing, "deploy", late);
  request(async, "deploy", invalid, {.reentrant = true});
  CHECK_FALSE((waiting || late || invalid));

  run();
  CHECK(outcome(waiting.value()) == "cancelled");
  CHECK_FALSE(late.value());
  CHECK(outcome(invalid.value()) == "invalid_argument");
  CHECK(waiters("deploy") == 0);
}

TEST_CASE_METHOD(Member, "a handler runs on its own executor") {
  asio::io_context other;
  std::optional<Result<Leadership>> elected;
  async.async_campaign("shop", "a", {}, {}, asio::bind_executor(other, [&](Result<Leadership> result) {
                         elected = std::move(result);
                       }));
  run();
  CHECK_FALSE(elected);
  other.run_for(kLimit);
  REQUIRE(elected.value().value().proclaim("b"));
  CHECK(client.leader("shop").value().value == "b");
}

TEST_CASE_METHOD(Member, "the other operations return the results of the blocking calls") {
  const auto registration = client.register_instance("web", {"web-1", "127.0.0.1", 80}).value();
  async.async_resolve("web", {}, [](const auto& found) { CHECK(found.value().at(0).id == "web-1"); });
  async.async_transact({.then = {PutStep{"a", "1"}}}, [this](const auto& done) {
    CHECK(done.value().succeeded);
    async.async_remove("a", {}, [](const auto& removed) { CHECK(removed.value().deleted == 1); });
  });
  run();
  CHECK(client.get("a").value().entries.empty());
}

TEST_CASE_METHOD(Member, "a cancelled read of a watch loses no change, and a read ends with its watch") {
  std::optional<Watch> watch;
  async.async_watch("app/", {.prefix = true},
                    [&](Result<Watch> opened) { watch = std::move(opened).value(); });
  run();
  asio::cancellation_signal cancel;
  const auto read_during = [&](const std::function<void()>& action) {
    Result<WatchedRevision> result;
    async.async_next_revision(
        watch.value(), asio::bind_cancellation_slot(
                           cancel.slot(), [&](Result<WatchedRevision> next) { result = std::move(next); }));
    REQUIRE(client.get("app/a"));  // the read is waiting after this round trip
    action();
    run();
    return result;
  };
  CHECK(outcome(read_during([&] { cancel.emit(asio::cancellation_type::total); })) == "cancelled");
  // Together, the values exceed the watch's queue.
  const auto write = [&] {
    for (const char* key : {"app/a", "app/b", "app/c", "app/d"})
      REQUIRE(client.put(key, std::string(600'000, 'x')));
  };
  CHECK(read_during(write).value().events.at(0).entry.key == "app/a");
  for (const char* key : {"app/b", "app/c", "app/d"})
    CHECK(read_during([] {}).value().events.at(0).entry.key == key);
  CHECK(outcome(read_during([&] { watch.reset(); })) == "cancelled");
  watch = client.watch("app/a").value();
  CHECK(outcome(read_during([&] { client = Client(server.options()); })) == "cancelled");
}

TEST_CASE_METHOD(Member, "an asynchronous service watch follows an asynchronous registration") {
  std::optional<ServiceWatch> watch;
  std::optional<Registration> registration;
  const auto next = [&] {
    std::vector<Instance> instances;
    async.async_next(watch.value(), [&](const auto& listed) { instances = listed.value(); });
    run();
    return instances;
  };
  const auto add = [&] {
    async.async_register_instance(
        "web", {"web-1", "127.0.0.1", 80}, {.ttl = 5min},
        [&](Result<Registration> added) { registration = std::move(added).value(); });
    CHECK(next().size() == 1);
  };
  const auto succeeds = [](const Result<void>& done) { CHECK(outcome(done) == "ok"); };
  async.async_watch_service("web", {},
                            [&](Result<ServiceWatch> opened) { watch = std::move(opened).value(); });
  run();
  CHECK(next().empty());
  add();
  async.async_mark(registration.value(), Health::kWarning, "busy", succeeds);
  CHECK(next().at(0).health == Health::kWarning);
  async.async_deregister(std::move(registration.value()), succeeds);
  CHECK(next().empty());
  add();
  CallbackClient::mark(registration.value(), Health::kPassing, "", [](const Result<void>&) {});
  registration.reset();
  CHECK(eventually([&] { return next().empty(); }));
}

TEST_CASE_METHOD(Member,
                 "lead signals its work without the executor, and stops for a flag or a closed client") {
  Options options = server.options();
  options.endpoints = {options.endpoints.at(0) + ", " + options.endpoints.at(0)};
  options.executor = [](const std::function<void()>&) {};
  auto leader = std::make_unique<Client>(options);
  std::atomic<bool> flag = false;
  int terms = 0;
  const auto work = [&](Leadership& leadership, const std::stop_token& stop) {
    if (++terms == 1) throw tl::bad_expected_access<Error>({Errc::kUnavailable, "try again"});
    if (terms == 2) CHECK(client.ask_to_resign("shop", leadership.token()));
    if (terms == 3) flag = true;
    if (terms == 4) leader.reset();
    CHECK(wait_for_stop(stop, kLimit));
    return Result<void>();
  };
  CHECK(outcome(leader->lead("shop", "a", work, {.ttl = 30s, .stop_flag = &flag})) == "cancelled");
  CHECK(terms == 3);
  CHECK(outcome(leader->lead("shop", "a", work)) == "cancelled");
  CHECK(terms == 4);
}

TEST_CASE_METHOD(Member, "a leading coroutine is cancelled for a resignation, and lead campaigns again") {
  async.async_lead(
      "shop", "a", [this](Leadership&) { return work_forever(); }, {.ttl = 10min}, record_end());
  run_until([&] { return started == 1; });
  REQUIRE(client.ask_to_resign("shop", 0));
  run_until([&] { return started == 2; });
  SECTION("lead is cancelled") {
    CHECK(cancel_and_await_end() == "cancelled");
    CHECK_FALSE(client.leader("shop").value());
  }
  SECTION("the client is destroyed, which leaves the leadership to its lease") {
    client = Client(server.options());
    CHECK(await_end() == "cancelled");
    CHECK(client.leader("shop").value());
  }
}

TEST_CASE_METHOD(Member, "an exception of the work ends lead after the release") {
  const auto work = [](Leadership&) -> asio::awaitable<Result<void>> { throw std::logic_error("broken"); };
  async.async_lead("shop", "a", work, {}, record_end());
  CHECK(await_end() == "internal");
  CHECK(client.inspect_locks("shop", {.past = true}).value().past.at(0).reason.text == "std::logic_error");
  CHECK_THROWS_AS(client.lead("shop", "a", [](auto&, const auto&) -> Result<void> { throw 7; }), int);
  CHECK_FALSE(client.leader("shop").value());
}

TEST_CASE_METHOD(Member, "the coroutine of run_once ends with its lock or its caller") {
  const auto job = [this](Lock&) { return work_forever(); };
  async.async_run_once("report", "monday", job, {}, record_end());
  run_until([&] { return started == 1; });
  CHECK(cancel_and_await_end() == "cancelled");
  async.async_run_once("report", "monday", job, {}, record_end());
  CHECK(await_end() == "ok");
  CHECK(started == 1);
  async.async_run_once("report", "tuesday", job, {.ttl = 10min, .at_most = 1ms}, record_end());
  CHECK(await_end() == "not_holder");
  const Lock earlier_run = client.lock("report").value();
  async.async_run_once("report", "wednesday", job, {}, record_end());
  REQUIRE(eventually([&] { return waiters("report") == 1; }));
  CHECK(cancel_and_await_end() == "cancelled");
}

TEST_CASE_METHOD(Member,
                 "with_lock releases after any end of its work, and never reports a loss as a success") {
  const auto is_free = [this] { return client.lock("deploy", {.queue = false}).has_value(); };
  CHECK(client.with_lock("deploy", [&](Lock&, const std::stop_token&) -> Result<void> {
    CHECK_FALSE(is_free());
    return {};
  }));
  CHECK_THROWS_AS(client.with_lock("deploy", [](auto&, const auto&) -> Result<void> { throw 7; }), int);
  CHECK(is_free());
  const auto await_stop = [](Lock&, const std::stop_token& stop) -> Result<void> {
    CHECK(wait_for_stop(stop, kLimit));
    return {};
  };
  const auto reenter = [&](Lock&, const std::stop_token&) {
    return client.with_lock("deploy", await_stop, {.reentrant = true});
  };
  CHECK(outcome(client.with_lock("deploy", reenter, {.ttl = 10min, .at_most = 200ms})) == "not_holder");
  CHECK(eventually(is_free));
  const auto unlock = [this](Lock&, const std::stop_token&) {
    return client.unlock("deploy", {.now = true});
  };
  CHECK(outcome(client.with_lock("deploy", unlock)) == "not_holder");
}

TEST_CASE_METHOD(Member, "closing the client stops the work of with_lock, but does not release its lock") {
  const auto close = [this](Lock&, const std::stop_token& stop) -> Result<void> {
    client = Client(server.options());
    CHECK(stop.stop_requested());
    CHECK(outcome(client.lock("deploy", {.queue = false})) == "lock_held");
    return {};
  };
  CHECK(outcome(client.with_lock("deploy", close, {.ttl = 10min})) == "not_holder");
}

TEST_CASE_METHOD(Member, "closing the client does not release the lock of lead or run_once") {
  const auto close = [this](Lock& lock, const auto&...) -> Result<void> {
    client = Client(server.options());
    CHECK_FALSE(lock.is_safe());
    CHECK(outcome(client.lock(lock.name(), {.queue = false})) == "lock_held");
    ++started;
    return {};
  };
  CHECK(client.run_once("report", "monday", close, {.ttl = 10min}));
  CHECK(outcome(client.lead("shop", "", close, {.ttl = 10min})) == "cancelled");
  CHECK(started == 2);
}

TEST_CASE_METHOD(Member, "the coroutine of async_with_lock ends with its exception, its caller or its lock") {
  const auto fail = [](Lock&) -> asio::awaitable<Result<void>> { throw std::logic_error("broken"); };
  async.async_with_lock("deploy", fail, {.ttl = 10min}, record_end());
  CHECK(await_end() == "internal");
  const auto parallel = [this](Lock&) -> asio::awaitable<Result<void>> {
    using namespace asio::experimental::awaitable_operators;
    co_await (work_forever() && (work_forever() || work_forever()));
    co_return Result<void>();
  };
  async.async_with_lock("deploy", parallel, {.queue = false, .ttl = 10min}, record_end());
  run_until([&] { return started == 3; });
  CHECK(cancel_and_await_end() == "cancelled");
  async.async_with_lock("deploy", parallel, {.queue = false, .ttl = 10min, .at_most = 200ms}, record_end());
  CHECK(await_end() == "not_holder");
  async.async_run_once("deploy", "monday", parallel, {.ttl = 10min, .at_most = 200ms}, record_end());
  CHECK(await_end() == "not_holder");
}

TEST_CASE_METHOD(Member, "run_once fails for a lost lock only on request") {
  const auto job = [this](Lock&) { return client.unlock("report", {.now = true}); };
  CHECK(client.run_once("report", "monday", job).value() == RunOutcome::kRan);
  CHECK(outcome(client.run_once("report", "tuesday", job, {.fail_if_lost = true})) == "not_holder");
  const auto releases = [](Lock& lock) { return lock.release(); };
  CHECK(client.run_once("report", "wednesday", releases, {.fail_if_lost = true}));
}

TEST_CASE_METHOD(Member, "the wait for a loss ends with a cancellation, a release or the loss") {
  const Lock lock = client.lock("deploy").value();
  async.async_wait_lost(lock, record_end());
  CHECK(cancel_and_await_end() == "cancelled");
  async.async_wait_lost(client.lock("released").value(), record_end());
  CHECK(await_end() == "cancelled");
  CHECK_FALSE(lock.loss());
  async.async_wait_lost(lock, record_end());
  REQUIRE(testing::lose_lock(client, lock));
  CHECK(await_end() == "ok");
  async.async_wait_lost(lock, record_end());
  CHECK(await_end() == "ok");
  CHECK(lock.loss());
}

TEST_CASE_METHOD(Member, "a cancelled wait for a leader or for settings loses no change") {
  LeaderWatch leaders = client.observe("shop").value();
  CHECK_FALSE(leaders.next().value());
  async.async_next(leaders, record_end());
  CHECK(cancel_and_await_end() == "cancelled");
  const Leadership leadership = client.campaign("shop", "a").value();
  CHECK(leaders.next().value().value == "a");

  std::optional<Settings> settings = client.follow("app/").value();
  const SettingsSnapshot before = settings->snapshot();
  async.async_wait_for_change(*settings, before, record_end());
  CHECK(cancel_and_await_end() == "cancelled");
  const SettingsSnapshot after = put_and_wait(*settings, "app/a", "1");
  async.async_wait_for_change(*settings, before, record_end());
  CHECK(await_end() == "ok");
  async.async_wait_for_change(*settings, after, record_end());
  REQUIRE(client.get("app/a"));  // the read is waiting after this round trip
  settings.reset();
  CHECK(await_end() == "cancelled");
}

TEST_CASE_METHOD(Member, "follow can be cancelled during an outage") {
  Client unreachable({.endpoints = {server.endpoint()}, .call_timeout = 10min});
  server = testing::Server::start().value();
  AsyncClient(unreachable, io.get_executor()).async_follow("app/", {}, record_end());
  CHECK(cancel_and_await_end() == "cancelled");
}

TEST_CASE_METHOD(Member, "a request cannot be inside another client's lock, or shorten a maximum hold time") {
  const Lock outer = client.lock("deploy", {.at_most = 1h}).value();
  CHECK(outcome(Client(server.options()).lock("other", {.inside = &outer})) == "invalid_argument");
  CHECK(outcome(client.lock("deploy", {.reentrant = true, .at_most = 1min})) == "invalid_argument");
  CHECK(outcome(client.lock("deploy", {.reentrant = true, .at_most = 1h})) == "ok");
}

TEST_CASE_METHOD(Member, "a validation function can throw, and can return a type that only moves") {
  const auto validate = [](const SettingsSnapshot& candidate) -> Result<std::unique_ptr<std::string>> {
    if (candidate.find("app/x") == "bad") throw std::runtime_error("x is bad");
    return std::make_unique<std::string>(candidate.get_string("app/x", "none"));
  };
  const auto settings = client.follow("app/", validate).value();
  const auto first = settings.value();
  CHECK(put_and_wait(settings, "app/x", "good").value<int>() == nullptr);
  REQUIRE(eventually([&] { return client.put("app/x", "bad") && settings.rejection(); }));
  CHECK(settings.rejection().value().message.ends_with("x is bad"));
  CHECK(**settings.value() == "good");
  CHECK(**first == "none");
}

TEST_CASE_METHOD(Member, "a stop token ends the wait of drain") {
  auto registration = client.register_instance("web", {"web-1", "127.0.0.1", 80}).value();
  std::stop_source stop;
  stop.request_stop();
  CHECK(outcome(registration.drain(-1s)) == "invalid_argument");
  CHECK(outcome(registration.drain(milliseconds::max(), stop.get_token())) == "cancelled");
  CHECK(client.resolve("web").value_or(std::vector<Instance>()).empty());
}

TEST_CASE_METHOD(Member, "the program's asio receives signals while the library's asio runs") {
  REQUIRE(client.put("a", "1"));
  asio::signal_set signals(io, SIGUSR1);
  int received = 0;
  signals.async_wait([&](std::error_code, int number) { received = number; });
  std::raise(SIGUSR1);
  run();
  CHECK(received == SIGUSR1);
}

}  // namespace

TEST_CASE_METHOD(Member, "a released lease serves the next lock, unless other code knows its ID") {
  const auto lease_of = [this](const std::string& name) {
    return client.locks(name).value().at(0).holders.at(0).lease.value;
  };
  std::optional<Lock> first;
  std::optional<Lock> second;
  const auto is_reused_after = [&](const std::function<void()>& use_first) {
    second.reset();
    first = client.lock("first").value();
    const std::uint64_t lease = lease_of("first");
    use_first();
    REQUIRE(first->release());
    second = client.lock("second").value();
    CHECK(second->is_safe());
    CHECK(!first->is_safe());
    return lease_of("second") == lease;
  };
  CHECK(eventually([&] { return is_reused_after([] {}); }));
  CHECK(first->lease().value != lease_of("second"));
  CHECK(!is_reused_after([&] { static_cast<void>(first->lease()); }));
  CHECK(is_reused_after([&] { REQUIRE(client.lock("nested")); }));
  second.reset();
  CHECK(eventually([&] { return client.list_leases().value().size() == 1; }));
  CHECK(leases_except_spares() == 0);
}
