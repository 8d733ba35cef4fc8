#include "server/log_queue.h"

#include <unistd.h>

#include <array>
#include <string>

#include "tests/catch.h"

namespace holdfast::server {
namespace {

TEST_CASE("a blocked log drops and counts lines, but keeps room for an error") {
  std::array<int, 2> ends{};
  REQUIRE(pipe(ends.data()) == 0);
  {
    LogQueue queue(ends[1]);
    const std::string line = std::string(63, '.') + '\n';
    const std::size_t lines = 4 * LogQueue::kCapacityBytes / line.size();
    for (std::size_t i = 0; i < lines; ++i) queue.add(line, false);
    const std::string fatal = "fatal\n";
    queue.add(fatal, true);
    CHECK_FALSE(queue.flush());

    std::string received;
    for (std::array<char, 4096> piece{}; !received.ends_with(fatal);) {
      const ssize_t size = read(ends[0], piece.data(), piece.size());
      REQUIRE(size > 0);
      received.append(piece.data(), static_cast<std::size_t>(size));
    }
    CHECK(queue.dropped().value() > 0);
    CHECK(queue.take_gap() == lines - received.size() / line.size());
    CHECK(queue.take_gap() == 0);
  }
  for (const int end : ends) close(end);
}

}  // namespace
}  // namespace holdfast::server
