#include "rpc/write_order.h"

#include <deque>
#include <utility>

#include "tests/catch.h"

namespace holdfast::rpc {
namespace {

constexpr std::size_t kLarge = 1 << 20;

struct Posted final : node::Executor {
  Instant now() const override { return {}; }
  void post(Callback<void()> task) override { tasks.push_back(std::move(task)); }
  void run() {
    for (; !tasks.empty(); tasks.pop_front()) tasks.front()();
  }
  std::deque<Callback<void()>> tasks;
};

void admit(WriteAdmission& writes, std::uint64_t connection, std::size_t bytes, Callback<void()> write,
           bool is_release = false) {
  writes.try_admit(connection, bytes, is_release) ? write()
                                                  : writes.wait(connection, bytes, std::move(write));
}

}  // namespace

TEST_CASE("a small write is next, however much others have sent before it") {
  Posted loop;
  WriteAdmission writes(loop);
  int begun = 0;
  for (std::uint64_t connection = 1; connection <= 14; ++connection) {
    for (int i = 0; i < 5; ++i) admit(writes, connection, kLarge, [&begun] { ++begun; });
  }
  loop.run();
  CHECK(begun == 4);  // what is on its way to the disks at a time
  bool small_begun = false;
  admit(writes, 99, 100, [&small_begun] { small_begun = true; });
  loop.run();
  CHECK_FALSE(small_begun);
  writes.done(kLarge);
  loop.run();
  CHECK(small_begun);
  while (begun < 70) {
    writes.done(kLarge);
    loop.run();
  }
}

TEST_CASE("a release passes the waiting writes of other connections, but cannot starve them") {
  Posted loop;
  WriteAdmission writes(loop);
  int large = 0;
  int releases = 0;
  const auto release = [&](std::uint64_t connection) {
    admit(
        writes, connection, 100, [&releases] { ++releases; }, /*is_release=*/true);
  };
  for (int i = 0; i < 5; ++i) admit(writes, 1, kLarge, [&large] { ++large; });
  release(2);
  CHECK(releases == 1);
  release(1);  // The writes of one connection keep their order.
  CHECK(releases == 1);
  for (int i = 0; i < 2'000; ++i) release(2);
  CHECK(releases == 1'024);
  CHECK(large == 4);
}

}  // namespace holdfast::rpc
