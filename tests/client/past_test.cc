#include "tests/catch.h"
#include "tests/client/options.h"

using namespace holdfast::client;
using holdfast::fake::options_for;
using holdfast::fake::Service;
using holdfast::fake::World;
using namespace std::chrono_literals;

namespace {

std::string keys_of(const GetResult& result) {
  std::string keys;
  for (const KeyValue& entry : result.entries) keys += entry.key;
  return keys;
}

/// Keys a to h, one after the other; then those with an even place again, from the last to the first.
std::uint64_t fill(Client& client) {
  std::uint64_t revision = 0;
  for (char key = 'a'; key <= 'h'; ++key) revision = client.put(std::string(1, key), "1").value();
  for (char key = 'h'; key >= 'b'; key = static_cast<char>(key - 2)) {
    REQUIRE(client.put(std::string(1, key), "2"));
  }
  return revision;
}

}  // namespace

TEST_CASE("keys are read as they were, page by page, while others are written") {
  Service service;
  Client client(options_for(service, 30s));
  const std::uint64_t then = fill(client);
  service.on_call("config.get", 2, [](World& world) { REQUIRE(world.put("a0", "new", std::nullopt)); });
  const auto past = client.get("", {.prefix = true, .revision = then});
  REQUIRE(past);
  CHECK(past->revision == then);
  CHECK(past->count == 8);
  CHECK(keys_of(*past) == "abcdefgh");
  for (const KeyValue& entry : past->entries) CHECK(entry.value == "1");
  CHECK(service.calls("config.get") == 3);
  CHECK(client.get("b", {.revision = then})->entries.at(0).value == "1");
}

TEST_CASE("a sorted read goes on where its last page ended, whatever the order") {
  Service service;
  Client client(options_for(service, 30s));
  const std::uint64_t then = fill(client);
  CHECK(keys_of(*client.get("", {.prefix = true, .descending = true})) == "hgfedcba");
  CHECK(keys_of(*client.get("", {.prefix = true, .sort_by = SortBy::kModRevision})) ==
        "acegh"
        "fdb");
  CHECK(keys_of(*client.get("", {.prefix = true, .limit = 5, .sort_by = SortBy::kVersion})) == "acegb");
  const auto changed =
      client.get("", {.prefix = true, .sort_by = SortBy::kModRevision, .min_mod_revision = then + 1});
  REQUIRE(changed);
  CHECK(keys_of(*changed) == "hfdb");
  CHECK(changed->count == 8);
}

TEST_CASE(
    "a read of a revision that is compacted before its last page ends, and does not begin with another") {
  Service service;
  Client client(options_for(service, 30s));
  const std::uint64_t then = fill(client);
  service.on_call("config.get", 2, [](World& world) { world.compacted_below = world.revision; });
  const auto gone = client.get("", {.prefix = true, .revision = then});
  REQUIRE_FALSE(gone);
  CHECK(gone.error().code == Errc::kCompacted);
  CHECK(client.get("a", {.revision = 1'000'000}).error().code == Errc::kFutureRevision);
}

TEST_CASE("the history has every change once, the newest first, also where a page ends within a revision") {
  Service service;
  Client client(options_for(service, 30s));
  const std::uint64_t then = fill(client);
  REQUIRE(client.remove("", {.prefix = true})->deleted == 8);
  const auto all = client.history("", {.prefix = true});
  REQUIRE(all);
  std::string keys;
  for (const WatchEvent& event : *all) keys += event.entry.key;
  CHECK(keys ==
        "abcdefgh"
        "bdfh"
        "hgfedcba");
  CHECK(all->front().type == WatchEvent::Type::kDelete);
  CHECK(all->front().previous.value().value == "1");
  CHECK_FALSE(all->back().previous);

  CHECK(client.history("", {.prefix = true, .limit = 5})->size() == 5);
  CHECK(client.history("", {.prefix = true, .before = then})->size() == 7);
  CHECK(client.history("b")->size() == 3);
}

TEST_CASE("a time before 1970 is none that has a revision") {
  Service service;
  Client client(options_for(service, 30s));
  using Time = std::chrono::system_clock::time_point;
  CHECK(client.revision_at(Time(42s + 999ms)) == 42);
  CHECK(client.revision_at(Time(-5s)) == 0);
}
