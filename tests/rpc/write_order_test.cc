#include "rpc/write_order.h"

#include <deque>
#include <utility>
#include <vector>

#include "tests/catch.h"

namespace holdfast::rpc {
namespace {

struct Posted final : node::Executor {
  Instant now() const override { return {}; }
  void post(Callback<void()> task) override { tasks.push_back(std::move(task)); }
  void run() {
    while (!tasks.empty()) {
      auto task = std::move(tasks.front());
      tasks.pop_front();
      task();
    }
  }
  std::deque<Callback<void()>> tasks;
};

constexpr WriteOrder::Destination kFirst{MemberId(1), Term(4)};
constexpr WriteOrder::Destination kNext{MemberId(2), Term(5)};

struct Writes {
  WriteOrder::Turn begin(WriteOrder::Number write, WriteOrder::Destination to) {
    const WriteOrder::Turn turn = order.begin(write, to);
    if (turn == WriteOrder::Turn::kLater) order.wait(write, [this, write] { woken.push_back(write); });
    return turn;
  }
  Posted loop;
  WriteOrder order{loop};
  std::vector<WriteOrder::Number> woken;
};

using Turn = WriteOrder::Turn;

}  // namespace

TEST_CASE_METHOD(Writes, "writes go to the same leader one after the other, without waiting for answers") {
  for (int i = 0; i < 3; ++i) CHECK(begin(order.enter(), kFirst) == Turn::kNow);
  CHECK(loop.tasks.empty());
}

TEST_CASE_METHOD(Writes, "a write waits for those before it that look for a leader") {
  const auto first = order.enter();
  const auto second = order.enter();
  CHECK(begin(second, kFirst) == Turn::kLater);
  CHECK(begin(first, kFirst) == Turn::kNow);
  loop.run();
  CHECK(woken == std::vector{second});
  CHECK(begin(second, kFirst) == Turn::kNow);
}

TEST_CASE_METHOD(Writes, "the next leader gets nothing before the last one has answered everything") {
  const auto first = order.enter();
  const auto second = order.enter();
  REQUIRE(begin(first, kFirst) == Turn::kNow);
  CHECK(begin(second, kNext) == Turn::kLater);
  loop.run();
  CHECK(woken.empty());
  order.end(first, true);
  loop.run();
  REQUIRE(woken == std::vector{second});
  CHECK(begin(second, kNext) == Turn::kNow);
}

TEST_CASE_METHOD(Writes, "what was refused is sent again in its order") {
  const auto first = order.enter();
  const auto second = order.enter();
  REQUIRE(begin(first, kFirst) == Turn::kNow);
  REQUIRE(begin(second, kFirst) == Turn::kNow);
  order.again(first);
  // The second one may still be taken where it was sent.
  CHECK(begin(first, kNext) == Turn::kLater);
  order.again(second);
  CHECK(begin(second, kNext) == Turn::kLater);
  loop.run();
  REQUIRE(woken == std::vector{first});
  CHECK(begin(first, kNext) == Turn::kNow);
  loop.run();
  REQUIRE(woken == std::vector{first, second});
  CHECK(begin(second, kNext) == Turn::kNow);
}

TEST_CASE_METHOD(Writes, "a write that a later one has overtaken is not sent again") {
  const auto first = order.enter();
  const auto second = order.enter();
  REQUIRE(begin(first, kFirst) == Turn::kNow);
  REQUIRE(begin(second, kFirst) == Turn::kNow);
  order.again(first);
  order.end(second, true);
  CHECK(begin(first, kNext) == Turn::kOvertaken);
  order.end(first, false);
  CHECK(begin(order.enter(), kNext) == Turn::kNow);
}

TEST_CASE_METHOD(Writes, "whoever leaves lets the next ones go on") {
  const auto first = order.enter();
  const auto second = order.enter();
  CHECK(begin(second, kFirst) == Turn::kLater);
  order.end(first, false);
  loop.run();
  CHECK(woken == std::vector{second});
}

TEST_CASE_METHOD(Writes, "a write that ends before its first attempt does not affect the other writes") {
  const auto sent = order.enter();
  REQUIRE(begin(sent, kFirst) == Turn::kNow);
  order.end(order.enter(), false);
  const auto last = order.enter();
  CHECK(begin(last, kNext) == Turn::kLater);
  order.end(sent, true);
  loop.run();
  CHECK(woken == std::vector{last});
  CHECK(begin(last, kNext) == Turn::kNow);
}

}  // namespace holdfast::rpc
