#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "config/config_table.h"
#include "tests/catch.h"

using namespace holdfast;
using namespace holdfast::config;

namespace {

using Keys = std::map<std::string, KeyValue>;

/// A table, with all that it ever was.
struct Recorded {
  ConfigTable table;
  std::map<Revision, Keys> states{{Revision(0), {}}};
  std::vector<Change> changes;

  Revision newest() const { return states.rbegin()->first; }

  void record(std::size_t from) {
    Keys keys = states.rbegin()->second;
    const Revision at = changes.back().revision();
    for (; from < changes.size(); ++from) {
      const std::string key(changes[from].key());
      keys.erase(key);
      if (changes[from].is_put()) keys.emplace(key, changes[from]);
    }
    states.emplace(at, std::move(keys));
  }

  void put(const std::string& key, const std::string& value) {
    const std::size_t before = changes.size();
    REQUIRE(table.put({key, Blob(value), {}, {}}, {newest().next()}, changes));
    record(before);
  }
  void remove(const KeyRange& range) {
    const std::size_t before = changes.size();
    REQUIRE(table.remove({range, {}}, {newest().next()}, changes));
    if (changes.size() > before) record(before);
  }

  /// As a reader of the past finds it: what is not in the table is with the change that replaced it.
  Keys read(Revision at, const KeyRange& all, std::size_t looks) const {
    Keys keys;
    KeyRange range = all;
    while (true) {
      std::vector<PastKey> found;
      const auto next = table.find_at(range, at, looks, 3, found);
      for (PastKey& key : found) {
        REQUIRE(bool(key.value) != bool(key.replaced_at));
        for (const Change& change : changes) {
          if (change.revision() == key.replaced_at && change.key() == key.key) key.value = change.before;
        }
        REQUIRE(key.value);
        CHECK(keys.emplace(key.key, key.value).second);
      }
      if (!next) return keys;
      range.begin = *next;
    }
  }

  std::uint64_t count(Revision at, const KeyRange& all) const {
    std::uint64_t count = 0;
    KeyRange range = all;
    while (const auto next = table.count_at(range, at, 2, count)) range.begin = *next;
    return count;
  }

  Keys expected(Revision at, const KeyRange& range) const {
    Keys keys = std::prev(states.upper_bound(at))->second;
    std::erase_if(keys, [&range](const auto& key) { return !range.contains(key.first); });
    return keys;
  }
};

void change_at_random(Recorded& recorded, Random& random) {
  const std::string key(1, static_cast<char>('a' + random.below(6)));
  if (random.chance(65)) return recorded.put(key, std::to_string(random.below(100)));
  if (random.chance(70)) return recorded.remove(KeyRange::one(key));
  recorded.remove({key, std::string(1, static_cast<char>(key[0] + 1 + static_cast<char>(random.below(4))))});
}

const KeyRange kAll = KeyRange::prefix("");

}  // namespace

TEST_CASE("every revision is found as it was, in slices of any size") {
  Random random(3);
  for (int round = 0; round < 30; ++round) {
    Recorded recorded;
    for (int i = 0; i < 60; ++i) change_at_random(recorded, random);
    for (Revision at; at <= recorded.newest(); at = at.next()) {
      const KeyRange some{"b", "e"};
      CHECK(recorded.read(at, kAll, 1 + random.below(10)) == recorded.expected(at, kAll));
      CHECK(recorded.read(at, some, 1 + random.below(10)) == recorded.expected(at, some));
      CHECK(recorded.count(at, some) == recorded.expected(at, some).size());
    }
  }
}

TEST_CASE("what was compacted is forgotten, and what was not is still found") {
  Random random(4);
  Recorded recorded;
  for (int i = 0; i < 400; ++i) {
    change_at_random(recorded, random);
    if (i % 40 != 39) continue;
    const Revision first(recorded.newest().value() - random.below(30));
    recorded.table.keep_history_from(first);
    while (recorded.table.trim_history(2)) {
    }
    for (Revision at = first.previous(); at <= recorded.newest(); at = at.next()) {
      CHECK(recorded.read(at, kAll, 100) == recorded.expected(at, kAll));
    }
    std::vector<PastChange> found;
    CHECK_FALSE(recorded.table.find_changes(kAll, {}, Revision(1000), 1000, 1000, found));
    for (const PastChange& change : found) CHECK(change.at >= first);
  }
}

TEST_CASE("a loaded table finds its past when it was told of the changes, while others come") {
  Random random(5);
  for (int round = 0; round < 50; ++round) {
    Recorded recorded;
    for (int i = 0; i < 60; ++i) change_at_random(recorded, random);
    Recorded loaded;
    loaded.states = recorded.states;
    loaded.changes = recorded.changes;
    for (const auto& [key, row] : recorded.table.all()) loaded.table.load(row.now);
    const std::vector<Change> known = recorded.changes;
    std::size_t told = 0;
    while (told < known.size()) {
      if (random.chance(20)) change_at_random(loaded, random);
      const Change& change = known[told++];
      loaded.table.load_change({std::string(change.key()), change.revision(), bool(change.before)});
    }
    for (Revision at; at <= loaded.newest(); at = at.next()) {
      CHECK(loaded.read(at, kAll, 5) == loaded.expected(at, kAll));
    }
  }
}

TEST_CASE("the changes of a range are found, the newest of each key first") {
  Recorded recorded;
  recorded.put("a", "1");
  recorded.put("b", "1");
  recorded.put("a", "2");
  recorded.remove(KeyRange::one("a"));
  recorded.put("c", "1");
  std::vector<PastChange> found;
  CHECK_FALSE(recorded.table.find_changes({"a", "c"}, {}, Revision(100), 10, 2, found));
  CHECK(found == std::vector<PastChange>{
                     {"a", Revision(4), true}, {"a", Revision(3), true}, {"b", Revision(2), false}});
  found.clear();
  CHECK_FALSE(recorded.table.find_changes({"a", ""}, {}, Revision(4), 10, 9, found));
  CHECK(found == std::vector<PastChange>{
                     {"a", Revision(3), true}, {"a", Revision(1), false}, {"b", Revision(2), false}});
}
