#include "base/counters.h"

#include "tests/catch.h"

using namespace holdfast;

TEST_CASE("a duration is counted in the first bucket whose bound it does not exceed") {
  Distribution<2, 6, 2> times;  // up to 4, 16 and 64 us, and longer
  for (const int micros : {-1, 0, 4, 5, 16, 17, 64, 65, 1'000'000}) times.add(Duration(micros));
  CHECK(times.count(0) == 3);
  CHECK(times.count(1) == 2);
  CHECK(times.count(2) == 2);
  CHECK(times.count(3) == 2);
  CHECK(times.sum() == Duration(1'000'171));
  CHECK(times.bound(0) == Duration(4));
  CHECK(times.bound(2) == Duration(64));
}

TEST_CASE("every bound belongs to its own bucket, and what is longer to the next one") {
  for (std::size_t bucket = 0; bucket < Durations::kBounds; ++bucket) {
    Durations times;
    times.add(Durations::bound(bucket));
    CHECK(times.count(bucket) == 1);
    times.add(Durations::bound(bucket) + Duration(1));
    CHECK(times.count(bucket + 1) == 1);
  }
}
