#include "node/counters.h"

#include "tests/catch.h"

using namespace holdfast;
using namespace holdfast::node;

TEST_CASE("an entry has the times of the group that it was committed and made durable with") {
  LogTimes times;
  const auto at = [](int micros) { return Instant(Duration(micros)); };
  times.committed(Index(3), at(10));
  times.durable(Index(2), at(20));
  times.committed(Index(5), at(30));
  times.applying(Index(1));
  CHECK(times.applying().committed == at(10));
  CHECK(times.applying().durable == at(20));
  times.applying(Index(3));
  CHECK(times.applying().committed == at(10));
  CHECK(times.applying().durable == kNever);
  times.applying(Index(4));
  CHECK(times.applying().committed == at(30));
  times.durable(Index(9), at(40));
  CHECK(times.applying().durable == at(40));
}
