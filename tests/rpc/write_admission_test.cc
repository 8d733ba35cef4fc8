#include "rpc/write_admission.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/checkpoint/checkpoint_pace.h"
#include "tests/catch.h"
#include "tests/rpc/manual_loop.h"

namespace holdfast::rpc {
namespace {

constexpr std::size_t kLarge = 1 << 20;

node::WritePace no_limit() { return {0, kLarge}; }

void admit(WriteAdmission& writes, std::uint64_t connection, std::size_t bytes, Callback<void()> write,
           bool is_release = false) {
  writes.try_admit(connection, bytes, is_release) ? write()
                                                  : writes.wait(connection, bytes, std::move(write));
}

}  // namespace

TEST_CASE("a small write is next, however much others have sent before it") {
  node::FakeLoop loop;
  test::ManualLoop timers(loop);
  WriteAdmission writes(timers, no_limit);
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

TEST_CASE("accounts share the log, and a connection that changes its account keeps its order") {
  node::FakeLoop loop;
  test::ManualLoop timers(loop);
  WriteAdmission writes(timers, no_limit);
  for (int i = 0; i < 4; ++i) admit(writes, 1, kLarge, [] {});
  std::string order;
  for (std::uint64_t connection = 10; connection < 20; ++connection)
    writes.wait({connection, 1}, kLarge, [&order] { order += '.'; });
  writes.wait({20, 1}, kLarge, [&order] { order += 'a'; });
  writes.wait({20, 2}, kLarge, [&order] { order += 'b'; });
  writes.wait({21, 3}, kLarge, [&order] { order += 'x'; });
  for (int i = 0; i < 13; ++i) {
    writes.done(kLarge);
    loop.run();
  }
  CHECK(order == ".x.........ab");
}

TEST_CASE("a release passes the waiting writes of other connections, but cannot starve them") {
  node::FakeLoop loop;
  test::ManualLoop timers(loop);
  WriteAdmission writes(timers, no_limit);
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

TEST_CASE("a bulk writer is slowed to the speed of the checkpoints, and small writes pass it") {
  const std::size_t disk_bytes_per_ms = GENERATE(4'000, 40'000, 400'000);
  const std::size_t window = GENERATE(16 * kLarge, 192 * kLarge);
  const std::size_t bulk_bytes = GENERATE(std::size_t{10'000}, kLarge);
  CAPTURE(disk_bytes_per_ms, window, bulk_bytes);
  node::FakeLoop loop;
  test::ManualLoop timers(loop);

  // A checkpoint saves all writes that came before its start. Each write counts three times.
  std::size_t unsaved = 0;
  std::size_t saving = 0;
  Instant begun = loop.now();
  Duration last_time(0);
  WriteAdmission writes(
      timers, [&] { return node::write_pace(unsaved, window, std::max(last_time, loop.now() - begun)); });
  std::size_t written = 0;
  const auto write = [&](std::size_t bytes) {
    unsaved += 3 * bytes;
    written += bytes;
    writes.done(bytes);
  };
  int bulk_waiting = 0;
  Duration longest_small_wait(0);
  constexpr std::size_t kMilliseconds = 120'000;
  for (std::size_t ms = 0; ms < kMilliseconds; ms += 10) {
    for (int sent = 0; bulk_waiting < 16 && sent < 2000; ++sent) {
      ++bulk_waiting;
      admit(writes, 1 + sent % 4, bulk_bytes, [&] {
        --bulk_waiting;
        write(bulk_bytes);
      });
      loop.run();
    }
    if (ms % 50 == 0) {
      admit(writes, 9, 300, [&, sent = loop.now()] {
        longest_small_wait = std::max(longest_small_wait, loop.now() - sent);
        write(300);
      });
    }
    loop.run();
    loop.pass(milliseconds(10));
    timers.run_due();
    if (loop.now() - begun >= milliseconds(saving / 3 / disk_bytes_per_ms)) {
      unsaved -= saving;
      saving = unsaved;
      last_time = loop.now() - std::exchange(begun, loop.now());
    }
    REQUIRE(unsaved < window * 3 / 2);
  }
  CHECK(longest_small_wait <= milliseconds(20));
  // A small window limits a fast disk.
  CHECK(written >= std::min(disk_bytes_per_ms, window / 3 / 200) * kMilliseconds * 8 / 10);
}

}  // namespace holdfast::rpc
