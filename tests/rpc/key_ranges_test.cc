#include "rpc/reads/transaction_reads.h"

#include "base/random.h"
#include "tests/catch.h"

namespace holdfast::rpc {

using config::KeyRange;

TEST_CASE("ranges of keys that meet are one") {
  KeyRanges ranges;
  ranges.add({"b", "d"});
  ranges.add({"f", "h"});
  CHECK_FALSE(ranges.covers({"b", "h"}));
  ranges.add({"d", "f"});
  CHECK(ranges.covers({"b", "h"}));
  CHECK_FALSE(ranges.covers({"b", ""}));
  ranges.add({"g", ""});
  CHECK(ranges.covers({"b", ""}));
  CHECK_FALSE(ranges.contains("a"));
}

TEST_CASE("a set of key ranges answers as its keys do, one by one") {
  Random random(1);
  const auto any_range = [&]() -> KeyRange {
    const auto any_key = [&] { return std::string(1, static_cast<char>('a' + random.below(16))); };
    if (random.chance(10)) return {any_key(), ""};
    return random.chance(40) ? KeyRange::one(any_key()) : KeyRange{any_key(), any_key()};
  };
  // Between each two letters, too.
  std::vector<std::string> keys;
  for (char letter = 'a'; letter <= 'r'; ++letter) {
    for (const char* end : {"", "\x01", "m"}) keys.push_back(letter + std::string(end));
  }
  for (int i = 0; i < 500; ++i) {
    KeyRanges ranges;
    std::vector<KeyRange> added;
    for (std::uint64_t left = random.below(6); left > 0; --left) {
      added.push_back(any_range());
      ranges.add(added.back());
    }
    const auto has = [&](const std::string& key) {
      return std::any_of(added.begin(), added.end(),
                         [&](const KeyRange& each) { return each.contains(key); });
    };
    for (const std::string& key : keys) REQUIRE(ranges.contains(key) == has(key));
    const KeyRange asked = any_range();
    bool some = false;
    bool all = true;
    for (const std::string& key : keys) {
      if (!asked.contains(key)) continue;
      some |= has(key);
      all &= has(key);
    }
    REQUIRE(ranges.overlaps(asked) == some);
    REQUIRE(ranges.covers(asked) == all);
  }
}

}  // namespace holdfast::rpc
