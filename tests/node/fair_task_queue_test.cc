#include "node/fair_task_queue.h"

#include <deque>
#include <map>
#include <string>
#include <utility>

#include "tests/catch.h"

using namespace holdfast;

namespace {

/// Time passes as the tasks say; `turn` runs what was posted before it.
struct Turns final : node::Executor {
  Instant now() const override { return time; }
  void post(Callback<void()> task) override { posted.push_back(std::move(task)); }
  void turn() {
    for (auto tasks = std::exchange(posted, {}); !tasks.empty(); tasks.pop_front()) tasks.front()();
  }

  Instant time;
  std::deque<Callback<void()>> posted;
};

}  // namespace

TEST_CASE("tasks that take long have a turn of the loop each") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  int done = 0;
  for (int i = 0; i < 3; ++i) {
    queue.add(1, 1, [&] {
      ++done;
      loop.time += milliseconds(6);
    });
  }
  for (int turn = 1; turn <= 3; ++turn) {
    loop.turn();
    CHECK(done == turn);
  }
  CHECK(loop.posted.empty());
}

TEST_CASE("an owner waits for its share of the work, not for all that was added before it") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  std::string order;
  for (int i = 0; i < 3; ++i) queue.add(1, 1, [&] { order += 'b'; });
  for (int i = 0; i < 2; ++i) queue.add(2, 1, [&order, i] { order += static_cast<char>('0' + i); });
  while (!queue.empty()) loop.turn();
  CHECK(order == "b0b1b");
}

TEST_CASE("many small tasks are done beside one that costs as much as they do together") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  std::string order;
  for (int i = 0; i < 3; ++i) queue.add(1, 4, [&] { order += 'L'; });
  for (int i = 0; i < 8; ++i) queue.add(2, 1, [&] { order += 's'; });
  while (!queue.empty()) loop.turn();
  CHECK(order == "sssLssssLsL");
}

TEST_CASE("a task that adds the next slice of its work lets the others pass") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  std::string order;
  queue.add(1, 1, [&] {
    order += '1';
    queue.add(1, 1, [&] { order += '2'; });
  });
  queue.add(2, 1, [&] { order += 'o'; });
  while (!queue.empty()) loop.turn();
  CHECK(order == "1o2");
}

TEST_CASE("nothing begins while there is no room") {
  Turns loop;
  int room = 1;
  node::FairTaskQueue queue(loop, 1, [&](std::size_t) { return room > 0; });
  int done = 0;
  const auto take = [&] {
    --room;
    ++done;
  };
  for (int i = 0; i < 3; ++i) queue.add(1, 1, take);
  for (int i = 0; i < 3; ++i) loop.turn();
  CHECK(done == 1);
  CHECK(loop.posted.empty());
  room = 2;
  queue.resume();
  loop.turn();
  CHECK(done == 3);
}

TEST_CASE("owners that are gone are forgotten") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  int done = 0;
  for (std::uint64_t owner = 0; owner < 10'000; ++owner) {
    queue.add(owner, 5, [&] { ++done; });
    loop.turn();
  }
  CHECK(done == 10'000);
  CHECK(queue.owners() < 100);
}

TEST_CASE("an owner's small tasks are done together, up to their cost") {
  Turns loop;
  node::FairTaskQueue queue(loop, 3);
  std::string order;
  for (int i = 0; i < 5; ++i) queue.add(1, 1, [&] { order += 'a'; });
  for (int i = 0; i < 4; ++i) queue.add(2, 1, [&] { order += 'b'; });
  while (!queue.empty()) loop.turn();
  CHECK(order == "aaabbbaab");
}

// A clock that jumps to the running task's finish time would put a new task behind all of these.
TEST_CASE("a cheap task passes the expensive tasks of many owners") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  const std::size_t actual_cost = GENERATE(1U, 64U, 5000U);
  int done = 0;
  for (std::uint64_t owner = 1; owner <= 200; ++owner) {
    queue.add(owner, 64, [&] {
      ++done;
      queue.charge(actual_cost);
      loop.time += milliseconds(6);
    });
  }
  for (int get = 0; get < 10; ++get) {
    for (int turn = 0; turn < 5; ++turn) loop.turn();
    int done_before_it = -1;
    const int done_so_far = done;
    queue.add(0, 1, [&] { done_before_it = done; });
    loop.turn();
    CHECK(done_before_it == done_so_far);
  }
}

TEST_CASE("owners share the work by what their tasks are charged") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  std::string order;
  const auto add = [&](char name, std::size_t cost) {
    queue.add(static_cast<std::uint64_t>(name), 10, [&order, &queue, name, cost] {
      order += name;
      queue.charge(cost);
    });
  };
  for (int i = 0; i < 3; ++i) add('L', 30);
  for (int i = 0; i < 7; ++i) add('s', 10);
  while (!queue.empty()) loop.turn();
  CHECK(order == "LsssLsssLs");
}

TEST_CASE("cheap tasks of ever new owners do not starve an expensive task") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  bool is_done = false;
  queue.add(0, 64, [&] { is_done = true; });
  for (std::uint64_t owner = 1; owner < 10'000 && !is_done; ++owner) {
    queue.add(owner, 1, [&] { loop.time += milliseconds(6); });
    loop.turn();
  }
  CHECK(is_done);
}

TEST_CASE("an account with 200 connections delays another account no more than one connection does") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  int polls = 0;
  for (std::uint64_t i = 0; i < 2000; ++i) {
    queue.add({i % 200, 1}, 1, [&] {
      ++polls;
      loop.time += milliseconds(1);
    });
  }
  for (int put = 0; put < 50; ++put) {
    int waited_for = -1;
    queue.add({200, 2}, 1, [&, before = polls] { waited_for = polls - before; });
    while (waited_for < 0) loop.turn();
    CHECK(waited_for <= 1);
    loop.turn();
  }
}

TEST_CASE("accounts get equal shares, and so do the connections of each account") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  std::string order;
  for (int i = 0; i < 2; ++i) queue.add({1, 1}, 1, [&] { order += 'a'; });
  for (int i = 0; i < 2; ++i) queue.add({2, 1}, 1, [&] { order += 'b'; });
  for (int i = 0; i < 4; ++i) queue.add({3, 2}, 1, [&] { order += 'X'; });
  while (!queue.empty()) loop.turn();
  CHECK(order == "aXbXaXbX");
}

TEST_CASE("accounts that are gone are forgotten") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  for (std::uint64_t number = 0; number < 10'000; ++number) {
    queue.add({number, number}, 5, [] {});
    loop.turn();
  }
  CHECK(queue.empty());
  CHECK(queue.owners() < 100);
}

TEST_CASE("short turns run fewer tasks, until the given time") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  const auto [each, short_turn, long_turn] = GENERATE(table<int, int, int>({{0, 8, 64}, {100, 3, 20}}));
  int done = 0;
  for (std::uint64_t connection = 0; connection < 200; ++connection) {
    queue.add(connection, 1, [&, time = std::chrono::microseconds(each)] {
      ++done;
      loop.time += time;
    });
  }
  queue.shorten_turns_until(loop.time + milliseconds(10));
  loop.turn();
  CHECK(std::exchange(done, 0) == short_turn);
  loop.time += milliseconds(10);
  loop.turn();
  CHECK(done == long_turn);
}

TEST_CASE("the time of each task is reported for its client") {
  Turns loop;
  node::FairTaskQueue queue(loop);
  std::map<std::uint64_t, Duration> times;
  queue.report_time([&](std::uint64_t client, Duration time) { times[client] += time; });
  for (int i = 0; i < 2; ++i) queue.add({1, 1, 7}, 1, [&] { loop.time += milliseconds(3); });
  queue.add({2, 1, 8}, 1, [&] { loop.time += milliseconds(1); });
  while (!queue.empty()) loop.turn();
  CHECK(times == std::map<std::uint64_t, Duration>{{7, milliseconds(6)}, {8, milliseconds(1)}});
}
