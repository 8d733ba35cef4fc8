#include "client/cpp/wait_rows.h"

#include <set>
#include <thread>

#include "tests/catch.h"

namespace holdfast::sdk {
namespace {

using std::chrono::milliseconds;

TEST_CASE("each thread is woken by its own wakeup, whatever others of its row do") {
  const auto rows = std::make_shared<WaitRows>();
  constexpr int kThreads = 70;  // three rows
  std::vector<std::shared_ptr<const Waiter>> waiters;
  std::vector<std::atomic<bool>> woken(kThreads);
  std::vector<std::thread> threads;
  for (int i = 0; i < kThreads; ++i) {
    waiters.push_back(std::make_shared<Waiter>(rows));
    threads.emplace_back([&woken, i, waiter = waiters.back()] {
      waiter->wait();
      woken[static_cast<std::size_t>(i)] = true;
    });
  }
  // One by one, then those with an even number together, then the rest.
  for (int i = 1; i < 10; i += 2) {
    waiters[static_cast<std::size_t>(i)]->wake();
    threads[static_cast<std::size_t>(i)].join();
  }
  Wakeups wakeups;
  for (int i = 0; i < kThreads; i += 2) {
    CHECK(wakeups.add(waiters[static_cast<std::size_t>(i)]) == (i == 0));
  }
  wakeups.run();
  for (int i = 0; i < kThreads; i += 2) threads[static_cast<std::size_t>(i)].join();
  for (int i = 0; i < kThreads; ++i) {
    CHECK(woken[static_cast<std::size_t>(i)] == (i % 2 == 0 || i < 10));
  }
  for (int i = 11; i < kThreads; i += 2) {
    waiters[static_cast<std::size_t>(i)]->wake();
    threads[static_cast<std::size_t>(i)].join();
  }
}

TEST_CASE("a wait with a limit ends without a wakeup, and one that was woken before does not wait") {
  const auto rows = std::make_shared<WaitRows>();
  const Waiter waiter(rows);
  CHECK_FALSE(waiter.wait(milliseconds(0)));
  CHECK_FALSE(waiter.wait(milliseconds(20)));
  waiter.wake();
  CHECK(waiter.wait(milliseconds(0)));
  CHECK(waiter.wait());
}

TEST_CASE("slots are used again, and never by two at a time") {
  WaitRows rows;
  std::set<std::pair<WaitRow*, std::uint32_t>> taken;
  std::vector<WaitRows::Slot> slots;
  std::set<WaitRow*> all;
  for (int round = 0; round < 200; ++round) {
    for (int i = 0; i < 50; ++i) {
      slots.push_back(rows.take());
      all.insert(slots.back().row);
      REQUIRE(taken.insert({slots.back().row, slots.back().bit}).second);
    }
    // One of them stays, for it waits for long.
    while (slots.size() > static_cast<std::size_t>(round % 7)) {
      taken.erase({slots.back().row, slots.back().bit});
      rows.give_back(slots.back());
      slots.pop_back();
    }
  }
  CHECK(all.size() < 20);
}

}  // namespace
}  // namespace holdfast::sdk
