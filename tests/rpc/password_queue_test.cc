#include "rpc/auth/password_queue.h"

#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "tests/rpc/manual_loop.h"

namespace holdfast::rpc {
namespace {

using Source = PasswordQueue::Source;
using Verdict = PasswordQueue::Outcome;

struct Passwords {
  void add(const Source& source) {
    queue.add(source, [this, source] {
      begun.push_back(source.user);
      return true;
    });
  }
  /// Returns: how many milliseconds it waited for its turn.
  std::int64_t attempt(const Source& source, Verdict verdict) {
    const Instant since = loop.now();
    begun.clear();
    add(source);
    if (begun.empty()) {
      REQUIRE(loop.next() != kNever);
      turns.pass(loop.next() - since);
      loop.run_due();
    }
    REQUIRE(begun.size() == 1);
    queue.done(verdict);
    return (loop.now() - since) / milliseconds(1);
  }

  node::FakeLoop turns;
  test::ManualLoop loop{turns};
  PasswordQueue queue{loop};
  std::vector<std::string> begun;
  const Source ana{"h1", "ana"};
};

}  // namespace

TEST_CASE_METHOD(Passwords, "passwords are hashed one at a time, and hosts take turns") {
  for (const char* user : {"a1", "a2", "a3"}) add({"a", user});
  queue.add({"b", "gone"}, [] { return false; });
  for (const char* user : {"b1", "b2"}) add({"b", user});
  add({"c", "c1"});
  for (std::size_t count = 1; count <= 6; ++count) {
    REQUIRE(begun.size() == count);
    queue.done(Verdict::kRight);
  }
  CHECK(begun == std::vector<std::string>{"a1", "b1", "c1", "a2", "b2", "a3"});
}

TEST_CASE_METHOD(Passwords, "wrong passwords slow a user down by two seconds at most, until one is right") {
  std::vector<std::int64_t> waits;
  for (int i = 0; i < 10; ++i) waits.push_back(attempt(ana, Verdict::kWrong));
  CHECK(waits == std::vector<std::int64_t>{0, 0, 0, 0, 250, 500, 1000, 2000, 2000, 2000});
  CHECK(attempt(ana, Verdict::kRight) == 2000);
  CHECK(attempt(ana, Verdict::kRight) == 0);
}

TEST_CASE_METHOD(Passwords, "a guesser holds up neither other users of its host nor its user elsewhere") {
  for (int i = 0; i < 10; ++i) attempt(ana, Verdict::kWrong);
  add(ana);
  CHECK(attempt({"h1", "bob"}, Verdict::kRight) == 0);
  CHECK(attempt({"h2", "ana"}, Verdict::kRight) == 0);
  CHECK(queue.failures(ana) == 10);
}

TEST_CASE_METHOD(Passwords, "wrong passwords are forgotten after five minutes") {
  for (int i = 0; i < 10; ++i) attempt(ana, Verdict::kWrong);
  turns.pass(std::chrono::minutes(5) + milliseconds(1));
  attempt(ana, Verdict::kWrong);
  CHECK(queue.failures(ana) == 1);
}

TEST_CASE_METHOD(Passwords, "a user of a host, a host, and all together have bounded room in the queue") {
  add({"busy", ""});
  const auto fill = [this](const auto& source_of) {
    int count = 0;
    for (; count < 2000 && queue.check_room(source_of(std::to_string(count))); ++count)
      add(source_of(std::to_string(count)));
    return count;
  };
  CHECK(fill([this](const std::string&) { return ana; }) == 64);
  CHECK(fill([](const std::string& user) { return Source{"h1", user}; }) == 256 - 64);
  CHECK(fill([](const std::string& host) { return Source{host, "ana"}; }) == 1024 - 256);
  CHECK(queue.check_room({"new", "bob"}).error().code == Errc::kOverloaded);
}

}  // namespace holdfast::rpc
