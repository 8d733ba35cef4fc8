#include "config/rows.h"

#include <cstdint>
#include <string>

#include "base/random.h"
#include "tests/catch.h"

namespace holdfast::config {

TEST_CASE("the row index agrees with the ordered map while the index grows and shrinks") {
  Rows rows;
  RowIndex index;
  Random random(1);
  for (const std::uint64_t percent_present : {90, 50, 0, 50}) {
    int wrong_lookups = 0;
    for (int step = 0; step < 20'000; ++step) {
      const std::string key = std::to_string(random.between(1, 5000));
      const auto row = rows.find(key);
      const bool is_present = row != rows.end();
      const Rows::iterator* const found = index.find(key);
      if (found != nullptr ? *found != row : is_present) ++wrong_lookups;

      if (random.chance(percent_present) == is_present) continue;
      if (is_present) {
        index.erasing(row);
        rows.erase(row);
      } else {
        index.inserted(rows.emplace(key, config::Row{KeyValue::put(key, "", {}), {}}).first);
      }
    }
    CHECK(wrong_lookups == 0);
  }
}

}  // namespace holdfast::config
