#include "net/input_deadline.h"

#include <chrono>
#include <memory>

#include "net/alarm.h"
#include "tests/net/loopback.h"

namespace holdfast::net::test {
namespace {

TEST_CASE("an input deadline is extended by as long as the loop was late, within bounds") {
  const auto extension_after = [](Duration late) {
    InputDeadline deadline{Instant()};
    Instant now = deadline.due() + late;
    while (deadline.extend(now)) now = deadline.due();
    return now - Instant(late);
  };
  CHECK(extension_after({}) == milliseconds(32));
  CHECK(extension_after(milliseconds(400)) == milliseconds(400));
  CHECK(extension_after(std::chrono::hours(1)) == milliseconds(960));
}

TEST_CASE("a pause uses up one extension of an input deadline, and waiting again restores none") {
  EventLoop loop;
  kj::TimerImpl timer(kj::origin<kj::TimePoint>());
  InputDeadline deadline(timer, 60 * kj::SECONDS);
  const auto expires_in_pause = [&] {
    auto expired = deadline.when_expired(timer);
    timer.advanceTo(timer.now() + 1 * kj::HOURS);
    return expired.poll(loop.wait_scope());
  };
  for (int i = 0; i < 16; ++i) CHECK_FALSE(expires_in_pause());
  CHECK(expires_in_pause());
}

TEST_CASE("an alarm for overdue input expires after that input is read, and may destroy itself") {
  EventLoop loop;
  SocketPair sockets = connected_sockets(loop);
  asio::error_code error;
  REQUIRE(sockets.near->write_some(asio::buffer("a", 1), error) == 1);
  char byte = 0;
  std::size_t received = 0;
  auto alarm = std::make_unique<Alarm>(loop);
  std::size_t received_in_time = 0;
  alarm->set_input_timeout({}, [&] {
    alarm.reset();
    received_in_time = received;
  });
  sockets.far->async_read_some(asio::buffer(&byte, 1),
                               [&](asio::error_code, std::size_t bytes) { received = bytes; });
  run_until(loop, [&] { return !alarm; });
  CHECK(received_in_time == 1);
}

}  // namespace
}  // namespace holdfast::net::test
