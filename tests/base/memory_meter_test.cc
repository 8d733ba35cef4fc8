#include "base/memory_meter.h"

#include <string>
#include <string_view>

#include "tests/catch.h"

namespace holdfast {

TEST_CASE("a meter's range includes its first name and excludes its end") {
  MemoryMeter meter;
  const auto quota_of = [&meter](std::string_view name) {
    const MemoryMeter::Range* const range = meter.find(name);
    return range != nullptr ? range->quota : "none";
  };
  CHECK(quota_of("b") == "none");
  meter.track("b", {"d", "first"});
  meter.track("d", {"e", "adjacent"});
  meter.track("x", {"", "open"});
  CHECK(quota_of("a") == "none");
  CHECK(quota_of("b") == "first");
  CHECK(quota_of("c\xff") == "first");
  CHECK(quota_of("d") == "adjacent");
  CHECK(quota_of("e") == "none");
  CHECK(quota_of("\xff\xff") == "open");
  meter.untrack("d");
  CHECK(quota_of("d") == "none");
}

TEST_CASE("a meter charges an item to the total and to the item's range") {
  MemoryMeter meter;
  meter.add("shop/a", 10);
  meter.track("shop/", {"shop0", "shop", 10});
  meter.add("shop/b", 5);
  meter.add("web/a", 100);
  CHECK(meter.total() == 115);
  CHECK(meter.find("shop/")->bytes == 15);
  meter.remove("shop/a", 10);
  meter.remove("web/a", 100);
  CHECK(meter.find("shop/")->bytes == 5);
  meter.untrack("shop/");
  CHECK(meter.total() == 5);
}

}  // namespace holdfast
