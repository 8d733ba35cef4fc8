// Locks and elections by several threads, against a real member. `library_locks WHAT ENDPOINT`; guest_test.py
// runs them.
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <map>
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
  const LockOptions again{.ttl = 2s, .on_lost = on_lost, .reentrant = true};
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
  Leadership first = client.campaign("shop", "one", {}, [&asked] { asked.set_value(); }).value();
  require(observer.next().value() == Leader{first.token(), "one"}, "the first leads");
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
  };
  const auto program = count == 3 ? programs.find(words[1]) : programs.end();
  if (program == programs.end()) return 64;
  program->second({.endpoints = {words[2]}});
  return 0;
}
