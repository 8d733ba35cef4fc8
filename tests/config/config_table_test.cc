#include "config/config_table.h"

#include <iterator>
#include <string>

#include "base/random.h"
#include "tests/catch.h"

using namespace holdfast;
using namespace holdfast::config;

namespace {

struct Config {
  ConfigTable table;
  std::vector<Change> changes;
  Revision at;

  Result<std::size_t> put(const std::string& key, const std::string& value, LeaseId lease = {},
                          std::optional<Revision> expected = {}) {
    changes.clear();
    at = at.next();
    return table.put({key, Blob(value), lease, expected}, {at}, changes);
  }
  Result<std::size_t> remove(const KeyRange& range, std::optional<Revision> expected = {}) {
    changes.clear();
    at = at.next();
    return table.remove({range, expected}, {at}, changes);
  }
};

}  // namespace

TEST_CASE("a key keeps its creation's revision and counts its versions until it is deleted") {
  Config config;
  REQUIRE(config.put("a", "1"));
  REQUIRE(config.put("a", "2"));
  CHECK(*config.table.find("a") == KeyValue::put("a", "2", {Revision(1), Revision(2), 2, {}}));
  const KeyValue second = *config.table.find("a");
  const KeyValue first = KeyValue::put("a", "1", {Revision(1), Revision(1), 1, {}});
  CHECK(config.changes == std::vector<Change>{{second, first}});
  CHECK(config.remove(KeyRange::one("a")).value() == 1);
  CHECK(config.changes == std::vector<Change>{{KeyValue::deletion("a", Revision(3)), second}});
  REQUIRE(config.put("a", "3"));
  CHECK(*config.table.find("a") == KeyValue::put("a", "3", {Revision(4), Revision(4), 1, {}}));
}

TEST_CASE("whoever has a change keeps it as it was, however often its key is put") {
  Config config;
  REQUIRE(config.put("a", "first"));
  const KeyValue first = config.changes[0];
  REQUIRE(config.put("a", "other"));
  const Blob value = config.changes[0].shared_value();
  REQUIRE(config.put("a", "third"));
  REQUIRE(config.put("a", "fourth"));
  CHECK(first == KeyValue::put("a", "first", {Revision(1), Revision(1), 1, {}}));
  CHECK(value.view() == "other");
  CHECK(*config.table.find("a") == KeyValue::put("a", "fourth", {Revision(1), Revision(4), 4, {}}));
  REQUIRE(config.changes.size() == 1);
  CHECK(config.changes[0].before.value() == "third");
}

TEST_CASE("a put with an expected revision changes nothing unless the key is at that revision") {
  Config config;
  REQUIRE(config.put("a", "1", {}, Revision(0)));
  const auto again = config.put("a", "2", {}, Revision(0));
  REQUIRE_FALSE(again);
  CHECK(again.error().code == Errc::kRevisionMismatch);
  CHECK(again.error().revision == Revision(1));
  CHECK(config.changes.empty());
  CHECK(config.table.find("a")->value() == "1");
  REQUIRE(config.put("a", "2", {}, Revision(1)));
  const auto missing = config.put("b", "2", {}, Revision(1));
  REQUIRE_FALSE(missing);
  CHECK(missing.error().revision == Revision(0));
}

TEST_CASE("a delete with an expected revision is for one key and changes nothing on a mismatch") {
  Config config;
  REQUIRE(config.put("a", "1"));
  CHECK(config.remove(KeyRange::one("a"), Revision(9)).error().code == Errc::kRevisionMismatch);
  CHECK(config.remove(KeyRange::prefix("a"), Revision(1)).error().code == Errc::kInvalidArgument);
  CHECK(config.table.find("a"));
  CHECK(config.remove(KeyRange::one("b"), Revision(0)).value() == 0);
  CHECK(config.remove(KeyRange::one("a"), Revision(1)).value() == 1);
  CHECK_FALSE(config.table.find("a"));
}

TEST_CASE("a prefix covers exactly the keys that start with it") {
  CHECK(KeyRange::prefix("a") == KeyRange{"a", "b"});
  CHECK(KeyRange::prefix("a\xff") == KeyRange{"a\xff", "b"});
  CHECK(KeyRange::prefix("\xff\xff") == KeyRange{"\xff\xff", ""});
  CHECK(KeyRange::prefix("") == KeyRange{"", ""});
  CHECK(KeyRange::prefix("\xff").contains("\xff\xff\xff"));
  CHECK(KeyRange::one("a").is_one_key());
  CHECK(KeyRange::one("").is_one_key());
  CHECK_FALSE(KeyRange::prefix("a").is_one_key());
  CHECK_FALSE(KeyRange::one("a").contains(std::string("a\0", 2)));
  Config config;
  for (const char* key : {"a", "a/1", "a/2", "a0", "b"}) REQUIRE(config.put(key, "x"));
  CHECK(config.table.count(KeyRange::prefix("a/")) == 2);
  CHECK(config.table.count(KeyRange::one("a")) == 1);
  CHECK(config.table.count(KeyRange::prefix("")) == 5);
  CHECK(config.table.count(KeyRange{"b", ""}) == 1);
  CHECK(config.table.count(KeyRange{"b", "a"}) == 0);
  CHECK(config.remove(KeyRange::prefix("a/")).value() == 2);
  CHECK(config.changes.size() == 2);
  CHECK(config.table.all().size() == 3);
}

TEST_CASE("a key belongs to the lease of its last put only") {
  Config config;
  REQUIRE(config.put("a", "1", LeaseId(1)));
  REQUIRE(config.put("b", "1", LeaseId(1)));
  REQUIRE(config.put("a", "2", LeaseId(2)));
  REQUIRE(config.put("b", "2"));
  CHECK_FALSE(config.table.attached_to(LeaseId(1)));
  REQUIRE(config.table.attached_to(LeaseId(2)));
  CHECK(config.table.attached_to(LeaseId(2))->contains("a"));
  config.changes.clear();
  CHECK(config.table.end_lease(LeaseId(1), 10, {Revision(9)}, config.changes) == 0);
  CHECK(config.table.end_lease(LeaseId(2), 10, {Revision(9)}, config.changes) == 1);
  CHECK(config.changes.size() == 1);
  CHECK(config.table.find("b"));
}

TEST_CASE("the keys of an ending lease go in batches") {
  Config config;
  for (int i = 0; i < 25; ++i) REQUIRE(config.put("k" + std::to_string(i), "x", LeaseId(1)));
  config.changes.clear();
  CHECK(config.table.end_lease(LeaseId(1), 10, {Revision(100)}, config.changes) == 10);
  CHECK(config.table.end_lease(LeaseId(1), 10, {Revision(101)}, config.changes) == 10);
  CHECK(config.table.end_lease(LeaseId(1), 10, {Revision(102)}, config.changes) == 5);
  CHECK(config.table.end_lease(LeaseId(1), 10, {Revision(103)}, config.changes) == 0);
  CHECK(config.changes.size() == 25);
  CHECK(config.table.all().empty());
}

TEST_CASE(
    "what is found by its key is what the ordered table holds, and checkpoints with their history come to "
    "it") {
  Config config;
  Random random(7);
  const auto key_of = [](std::uint64_t number) { return "key " + std::to_string(number); };
  StaleRowTracker& stale_rows = config.table.stale_rows();
  ConfigTable::Table checkpoint;
  std::vector<Change> history;
  int walks = 0;
  for (int step = 0; step < 20'000; ++step) {
    const std::string key = key_of(random.below(40));
    const LeaseId lease(random.below(4));
    switch (random.below(6)) {
      case 0:
        REQUIRE(config.remove(random.below(8) > 0 ? KeyRange::one(key) : KeyRange::prefix("key 1")));
        break;
      case 1:
        config.at = config.at.next();
        if (lease) config.table.end_lease(lease, 1 + random.below(10), {config.at}, config.changes);
        break;
      default:
        REQUIRE(config.put(key, std::to_string(step), lease));
    }
    for (Change& change : config.changes) history.push_back(std::move(change));
    config.changes.clear();

    if (!stale_rows.walking() && random.below(30) == 0) {
      std::vector<std::string> keys;
      for (const Change& change : history) {
        if (change.revision() > stale_rows.through()) keys.emplace_back(change.key());
      }
      random.below(2) == 0 ? stale_rows.begin_all(config.at)
                           : stale_rows.begin_few(std::move(keys), config.at);
      ++walks;
    } else if (stale_rows.walking() && random.below(3) == 0) {
      for (auto& [key_taken, row] : config.table.take_rows(1 + random.below(10))) {
        checkpoint.erase(key_taken);
        if (row) checkpoint.emplace(key_taken, config::Row{*row, {}});
      }
    }
    if (random.below(50) == 0) {
      ConfigTable loaded;
      for (const auto& [name, row] : checkpoint) loaded.load(row.now);
      loaded.loaded(stale_rows.through(), config.at);
      const auto lacking = std::find_if(history.begin(), history.end(), [&](const Change& change) {
        return change.revision() > stale_rows.through();
      });
      loaded.redo({lacking, history.end()});
      REQUIRE(loaded.all() == config.table.all());
      REQUIRE(loaded.by_lease() == config.table.by_lease());
      loaded.redone();
      const bool lacked_nothing = loaded.stale_rows().lag() == 0;
      if (lacked_nothing) REQUIRE(checkpoint == config.table.all());
      REQUIRE(loaded.stale_rows().through() == (lacked_nothing ? config.at : stale_rows.through()));
    }
    for (std::uint64_t number = 0; number < 40; ++number) {
      const auto row = config.table.all().find(key_of(number));
      const KeyValue* found = config.table.find(key_of(number));
      const auto [first, last] = config.table.range(KeyRange::one(key_of(number)));
      if (found != (row == config.table.all().end() ? nullptr : &row->second.now))
        FAIL("another row: " << number);
      if (first != (found ? row : config.table.all().end()) || std::distance(first, last) != (found ? 1 : 0))
        FAIL("another range: " << number);
    }
  }
  CHECK(walks > 100);
}

TEST_CASE("rows that a walk took with changes from behind its beginning lack nothing after a start") {
  Config config;
  REQUIRE(config.put("a", "1"));
  REQUIRE(config.put("b", "1"));
  StaleRowTracker& stale_rows = config.table.stale_rows();
  stale_rows.begin_all(config.at);
  REQUIRE(config.put("b", "2"));
  ConfigTable loaded;
  for (const auto& [key, row] : config.table.take_rows(10)) loaded.load(*row);
  REQUIRE(stale_rows.through() < config.at);
  loaded.loaded(stale_rows.through(), config.at);
  loaded.redo(config.changes);
  loaded.redone();
  CHECK(loaded.stale_rows().through() == config.at);
  CHECK(loaded.stale_rows().lag() == 0);
}

TEST_CASE("the bytes of changes that the rows lack are counted until a walk has taken them") {
  Config config;
  REQUIRE(config.put("a", "123"));
  REQUIRE(config.put("a", "12345"));
  StaleRowTracker& stale_rows = config.table.stale_rows();
  CHECK(stale_rows.lag_bytes() == 4 + 6);
  stale_rows.begin_all(config.at);
  REQUIRE(config.put("b", "1"));
  CHECK(stale_rows.lag_bytes() == 4 + 6 + 2);
  while (stale_rows.walking()) config.table.take_rows(10);
  CHECK(stale_rows.lag_bytes() == 2);
}

TEST_CASE("large rows are taken a few at a time") {
  Config config;
  for (const char* key : {"a", "b", "c"}) REQUIRE(config.put(key, std::string(600'000, 'x')));
  config.table.stale_rows().begin_all(config.at);
  CHECK(config.table.take_rows(10).size() == 2);
  CHECK(config.table.take_rows(10).size() == 1);
}

TEST_CASE("rows are counted without a walk over all of them, whatever was added and removed") {
  Config config;
  Random random(11);
  const auto key_of = [](std::uint64_t number) { return std::to_string(1'000'000 + number); };
  constexpr std::uint64_t kKeys = 12'000;
  const auto check_counts = [&] {
    for (int i = 0; i < 20; ++i) {
      const KeyRange range{key_of(random.below(kKeys)), i == 0 ? "" : key_of(random.below(kKeys))};
      const auto [first, last] = config.table.range(range);
      REQUIRE(config.table.count(range) == static_cast<std::size_t>(std::distance(first, last)));
    }
    REQUIRE(config.table.count(KeyRange::prefix("")) == config.table.all().size());
  };
  for (std::uint64_t i = 0; i < kKeys; ++i) REQUIRE(config.put(key_of(random.below(kKeys)), "x"));
  check_counts();
  while (config.table.all().size() > 100) {
    // By ranges and one by one: groups shrink, lose their first row, and go.
    const std::uint64_t begin = random.below(kKeys);
    REQUIRE(config.remove(KeyRange{key_of(begin), key_of(begin + random.below(300))}));
    for (int i = 0; i < 30; ++i) REQUIRE(config.remove(KeyRange::one(key_of(random.below(kKeys)))));
    config.changes.clear();
    check_counts();
  }
  for (std::uint64_t i = 0; i < kKeys; ++i) REQUIRE(config.put(key_of(kKeys - i), "x"));
  check_counts();
}
