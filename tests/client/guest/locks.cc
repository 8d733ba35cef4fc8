// Locks and elections by several threads, against a real member. `library_locks WHAT ENDPOINT`; guest_test.py
// runs them.
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <map>
#include <optional>
#include <string>

#include "holdfast/client.h"

namespace holdfast::client {
namespace {

using namespace std::chrono_literals;

constexpr auto kLockPatience = 15s;

/// Ends the program if `right` is false.
void require(bool right, const char* what) {
  if (right) return;
  std::printf("wrong: %s\n", what);
  std::fflush(stdout);
  std::_Exit(1);
}

template <typename T>
bool fails_with(const Result<T>& result, Errc code) {
  return !result && result.error().code == code;
}

template <typename Condition>
void await_report(Client& client, const std::string& lock, const Condition& holds) {
  LockWatch watch = client.watch_locks(lock, {.cycles = true}).value();
  while (!holds(watch.next().value())) {
  }
}

void await_queue(Client& client, const std::string& lock, std::size_t length) {
  await_report(client, lock, [length](const LockReport& report) {
    return !report.locks.empty() && report.locks.front().queue.size() == length;
  });
}

void count_by_thread(const Options& options) {
  Client client(options);
  const LockOptions again{.queue = false, .reentrant = true};
  Lock outer = client.lock("counted", {.also = {"beside"}, .reentrant = true}).value();
  Lock inner = client.lock("beside", again).value();
  require(inner.token() == outer.token(), "the same token");
  require(fails_with(client.lock("counted", {.queue = false}), Errc::kLockHeld),
          "without the option it is kept out");
  require(fails_with(std::async(std::launch::async, [&] { return client.lock("counted", again); }).get(),
                     Errc::kLockHeld),
          "another thread is kept out");
  require(fails_with(client.lock("counted", {.also = {"third"}, .reentrant = true}), Errc::kInvalidArgument),
          "it does not get more than it holds");
  require(outer.release() && !outer.is_safe() && inner.is_safe(), "each guard for itself");
  require(client.check_lock("counted", inner.token()).value(), "held until the last release");
  require(inner.release() && !client.check_lock("counted", inner.token()).value(),
          "free after the last release");
  const Lock reader = client.lock("counted", {.shared = true}).value();
  require(fails_with(client.lock("counted", {.reentrant = true}), Errc::kInvalidArgument),
          "a reader does not become a writer");
}

void lose_all_guards(const Options& options) {
  std::atomic<int> told = 0;
  std::promise<void> both;
  Client client(options);
  const auto on_lost = [&](const Error&) {
    if (++told == 2) both.set_value();
  };
  const LockOptions again{.ttl = 6s, .on_lost = on_lost, .reentrant = true};
  Lock outer = client.lock("taken", again).value();
  Lock inner = client.lock("taken", again).value();
  require(client.unlock("taken").has_value(), "unlock");
  require(both.get_future().wait_for(kLockPatience) == std::future_status::ready, "each guard is told");
  require(fails_with(inner.release(), Errc::kNotHolder) && fails_with(outer.release(), Errc::kNotHolder),
          "both are lost");
  require(client.lock("taken", {.reentrant = true}).value().token() > outer.token(),
          "the next lock is a new one");
}

void hand_over(const Options& options) {
  std::promise<void> asked;
  Client client(options);
  LeaderWatch observer = client.observe("shop").value();
  require(!observer.next().value(), "nobody leads at first");
  Leadership first =
      client.campaign("shop", "one", {.owner = "ana"}, [&asked] { asked.set_value(); }).value();
  require(observer.next().value() == Leader{first.token(), "one", "ana"}, "the first leads");
  const auto stand = [&client](const char* value, std::size_t place) {
    auto candidate =
        std::async(std::launch::async, [&client, value] { return client.campaign("shop", value).value(); });
    await_queue(client, "shop", place);
    return candidate;
  };
  auto second = stand("two", 1);
  auto third = stand("three", 2);
  auto fourth = stand("four", 3);
  require(!observer.next(50ms).value(), "candidates are no news");
  require(first.proclaim("uno") && observer.next().value().value == "uno", "a new value is seen");
  require(client.ask_to_resign("shop", 0, "three").has_value(), "ask to resign");
  require(asked.get_future().wait_for(kLockPatience) == std::future_status::ready, "the leader hears it");
  require(client.leader("shop").value().token == first.token(), "it leads until it releases");
  require(first.release() && observer.next().value().value == "three", "the successor leads");
  require(third.get().hand_to("four") && client.leader("shop").value().value == "four", "handed over");
  require(fourth.get().release() && second.get().is_safe(), "then the queue's order");
}

void name_a_cycle(const Options& options) {
  Client ana(options);
  Client bo(options);
  const Lock left = ana.lock("left", {.owner = "ana"}).value();
  const Lock right = bo.lock("right", {.owner = "bo"}).value();
  auto turn = std::async(std::launch::async, [&ana] { return ana.lock("left"); });
  await_queue(ana, "left", 1);
  require(ana.inspect_locks("", {.cycles = true}).value().cycles.empty(),
          "threads that take turns are no cycle");
  auto one = std::async(std::launch::async, [&ana] { return ana.lock("right", {.owner = "ana"}); });
  auto other = std::async(std::launch::async, [&bo] { return bo.lock("left", {.owner = "bo"}); });
  await_report(ana, "", [](const LockReport& report) {
    return report.cycles.size() == 1 && report.cycles.front().size() == 2;
  });
  ana.cancel_waiting_locks();
  bo.cancel_waiting_locks();
}

void outlive_the_client(const Options& options) {
  LockWatch watch = Client(options).watch_locks("quiet").value();
  require(watch.next().value().locks.empty(), "the first report");
  require(fails_with(watch.next(), Errc::kCancelled), "a watch ends with its client");
}

LockInfo info_of(Client& client, const std::string& lock) { return client.locks(lock).value().at(0); }

bool is_free(Client& client, const std::string& lock) {
  return client.lock(lock, {.queue = false}).has_value();
}

void default_owner(const Options& options) {
  Client client(options);
  std::array<char, 128> host{};
  require(::gethostname(host.data(), host.size() - 1) == 0, "the host has a name");
  const Lock lock = client.lock("unnamed").value();
  require(info_of(client, "unnamed").holders.at(0).owner == host.data() + (":" + std::to_string(::getpid())),
          "the owner is HOST:PID");
}

void close_before_guard(const Options& options) {
  const Lock delayed = Client(options).lock("delayed", {.lock_delay = 1h}).value();
  const Lock scheduled = Client(options).lock("scheduled", {.lock_delay = 1h, .at_least = 1min}).value();
  Client client(options);
  require(client.inspect_locks("delayed", {.past = true}).value().past.at(0).ending ==
              PastHolder::Ending::kReleased,
          "closing the client is a release");
  require(is_free(client, "delayed"), "no lock delay follows");
  const LockInfo info = info_of(client, "scheduled");
  require(info.holders.empty() && info.delay == 0s && info.at_least > 0s,
          "only the minimum hold time remains");
}

void minimum_hold(const Options& options) {
  Client client(options);
  Lock job = client.lock("nightly", {.owner = "cron", .at_least = 1h}).value();
  require(info_of(client, "nightly").holders.at(0).at_least > 59min,
          "the holder shows its minimum hold time");
  require(job.release() && !is_free(client, "nightly"), "the lock stays taken after the release");
  const LockInfo info = info_of(client, "nightly");
  require(info.at_least > 59min && info.at_least_owner == "cron", "the lock shows the remaining time");

  const LockOptions monday{.queue = false, .once = "monday", .at_least = 1h};
  require(client.lock("report", monday).value().cancel().has_value(), "cancel");
  require(client.inspect_locks("report", {.past = true}).value().past.at(0).once == "monday",
          "the run is listed");
  require(is_free(client, "report"), "cancel clears the minimum hold time");
  require(fails_with(client.lock("report", monday), Errc::kLockHeld), "the run stays used");
}

void overtake(const Options& options) {
  Client client(options);
  Client other(options);
  Lock first = client.lock("first").value();
  auto both = std::async(std::launch::async, [&other] { return other.lock("first", {.also = {"second"}}); });
  await_queue(client, "second", 1);
  const auto from_another_thread = [&client](const LockOptions& how) {
    return std::async(std::launch::async, [&] { return client.lock("second", how); }).get();
  };
  require(fails_with(from_another_thread({.queue = false}), Errc::kLockHeld), "another thread's try fails");
  require(fails_with(from_another_thread({.wait = 100ms}), Errc::kWaitTimedOut), "another thread waits");
  await_queue(client, "second", 1);
  require(is_free(client, "second"), "the holder's try overtakes");
  require(client.lock("second", {.wait = kLockPatience}).has_value(), "the holder's wait overtakes");
  require(first.release() && both.get(), "the overtaken claim is granted afterwards");
}

void downgrade(const Options& options) {
  Client client(options);
  Client other(options);
  const LockOptions read{.shared = true, .reentrant = true};
  Lock writer = client.lock("table", {.lock_delay = 1h}).value();
  Lock second_writer = client.lock("table", {.reentrant = true}).value();
  Lock reader = client.lock("table", read).value();
  const auto enqueue = [&](bool shared, std::size_t place) {
    auto waiter =
        std::async(std::launch::async, [&other, shared] { return other.lock("table", {.shared = shared}); });
    await_queue(client, "table", place);
    return waiter;
  };
  auto early_reader = enqueue(true, 1);
  auto next_writer = enqueue(false, 2);
  auto late_reader = enqueue(true, 3);
  const std::uint64_t write_token = writer.token();
  require(writer.release() && reader.token() == write_token, "a write guard remains");
  require(second_writer.release() && reader.token() > write_token, "the reader has a new token");
  require(second_writer.token() == write_token && !client.check_lock("table", write_token).value(),
          "the write token is invalid");
  require(client.check_lock("table", reader.token()).value() && reader.is_safe(),
          "the new token holds the lock");
  require(early_reader.get().has_value(), "the reader at the front is granted");
  require(info_of(client, "table").queue.size() == 2, "the writer and the reader behind it wait");
  require(client.lock("table", read).value().token() == reader.token(),
          "a further read guard has the new token");
  require(fails_with(client.lock("table", {.reentrant = true}), Errc::kInvalidArgument), "no upgrade");
  require(reader.release() && next_writer.get().has_value(), "the last release frees the lock");
  require(late_reader.get().has_value(), "the queue's order is kept");
}

/// Makes this process look like the command of a `holdfast lock` with this lease.
void run_inside(LeaseId outer) { ::setenv("HOLDFAST_LEASE", to_string(outer).c_str(), 1); }

void nested_reader(const Options& options) {
  Client command(options);
  Client client(options);
  const Lock outer = command.lock("db", {.ttl = 1min}).value();
  require(!outer.is_nested(), "the outer guard is not nested");
  run_inside(outer.lease());
  Lock inner = client.lock("db", {.ttl = 1h, .shared = true}).value();
  require(inner.is_nested() && inner.token() == outer.token() && inner.lease() == outer.lease(),
          "the inner guard uses the outer hold");
  require(inner.is_safe() && inner.safe_for() < 1min, "it follows the outer lease");
  require(inner.release() && client.lock("db", {.shared = true}).value().cancel(), "release and cancel");
  require(Client(options).lock("db", {.queue = false, .shared = true}).value().is_nested(),
          "a try is nested too");
  require(client.check_lock("db", outer.token()).value() && client.show_lease(outer.lease()),
          "the outer hold is untouched");
}

void second_reader_of_a_thread(const Options& options) {
  Client client(options);
  Lock first = client.lock("page", {.shared = true}).value();
  const Lock second = client.lock("page", {.shared = true}).value();
  require(!second.is_nested() && first.release() && client.check_lock("page", second.token()).value(),
          "a second guard that is not reentrant is an independent claim");
}

void lose_nested_reader(const Options& options) {
  Client command(options);
  Client client(options);
  const auto expect_loss = [&](const std::string& lock, const auto& end) {
    Lock outer = command.lock(lock, {.ttl = 1h}).value();
    run_inside(outer.lease());
    std::promise<void> lost;
    Lock inner =
        client.lock(lock, {.on_lost = [&lost](const Error&) { lost.set_value(); }, .shared = true}).value();
    const std::optional<Lock> remaining = end(outer);
    require(lost.get_future().wait_for(kLockPatience) == std::future_status::ready && !inner.is_safe(),
            lock.c_str());
    require(fails_with(inner.release(), Errc::kNotHolder), "the release reports the loss");
  };
  expect_loss("released", [](Lock& outer) {
    require(outer.release().has_value(), "release");
    return std::nullopt;
  });
  expect_loss("unlocked", [&](Lock& outer) {
    require(client.unlock(outer.name()).has_value(), "unlock");
    return std::nullopt;
  });
  expect_loss("downgraded", [&](Lock& outer) {
    Lock reader = command.lock(outer.name(), {.shared = true, .reentrant = true}).value();
    require(outer.release().has_value(), "release");
    return reader;
  });
}

}  // namespace
}  // namespace holdfast::client

int main(int count, char** words) {
  using namespace holdfast::client;
  const std::map<std::string, void (*)(const Options&)> programs = {
      {"count-by-thread", count_by_thread},
      {"lose-all-guards", lose_all_guards},
      {"hand-over", hand_over},
      {"name-a-cycle", name_a_cycle},
      {"outlive-the-client", outlive_the_client},
      {"default-owner", default_owner},
      {"close-before-guard", close_before_guard},
      {"minimum-hold", minimum_hold},
      {"overtake", overtake},
      {"downgrade", downgrade},
      {"nested-reader", nested_reader},
      {"second-reader-of-a-thread", second_reader_of_a_thread},
      {"lose-nested-reader", lose_nested_reader},
  };
  const auto program = count == 3 ? programs.find(words[1]) : programs.end();
  if (program == programs.end()) return 64;
  program->second({.endpoints = {words[2]}});
  return 0;
}
