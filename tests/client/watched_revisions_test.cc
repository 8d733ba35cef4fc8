#include "tests/catch.h"
#include "tests/client/options.h"

/// What a watch tells beside its events: what they replaced, which belong together, and how far it has come.
using namespace holdfast::client;
using holdfast::fake::options_for;
using holdfast::fake::Service;
using holdfast::fake::World;
using namespace std::chrono_literals;

namespace {

constexpr auto kPatience = 20s;

std::uint64_t put(Service& service, const std::string& key, const std::string& value) {
  return service.world([&](World& world) { return world.put(key, value, std::nullopt).value(); });
}

std::uint64_t remove_all(Service& service, const std::string& begin, const std::string& end) {
  return service.world([&](World& world) {
    std::uint64_t count = 0;
    return world.remove(begin, end, count);
  });
}

/// Requires that one comes.
WatchedRevision take_revision(Watch& watch) {
  auto revision = watch.next_revision(kPatience);
  REQUIRE(revision);
  REQUIRE(*revision);
  return std::move(**revision);
}

/// "put /a", "delete /a".
std::vector<std::string> described(const std::vector<WatchEvent>& events) {
  std::vector<std::string> all;
  for (const WatchEvent& event : events) {
    all.push_back((event.type == WatchEvent::Type::kPut ? "put " : "delete ") + event.entry.key);
  }
  return all;
}

using Described = std::vector<std::string>;

}  // namespace

TEST_CASE("a watch tells what each change replaced, if it is asked to") {
  Service service;
  Client client(options_for(service));
  const std::uint64_t first = put(service, "/a", "1");
  auto asks = client.watch("/a", {.from_revision = first, .previous = true});
  auto does_not_ask = client.watch("/a", {.from_revision = first});
  REQUIRE(asks);
  REQUIRE(does_not_ask);
  put(service, "/a", "2");
  remove_all(service, "/a", "/b");
  std::vector<std::optional<std::string>> replaced;
  for (int i = 0; i < 3; ++i) {
    const auto event = asks->next();
    REQUIRE(event);
    replaced.push_back(event->previous ? std::optional(event->previous->value) : std::nullopt);
    CHECK_FALSE(does_not_ask->next()->previous);
  }
  CHECK(replaced == std::vector<std::optional<std::string>>{std::nullopt, "1", "2"});
}

TEST_CASE("a watch of puts hears no deletion, and one of deletions no put") {
  Service service;
  Client client(options_for(service));
  auto puts = client.watch("/", {.prefix = true, .deletes = false});
  auto deletes = client.watch("/", {.prefix = true, .puts = false});
  REQUIRE(puts);
  REQUIRE(deletes);
  for (const char* key : {"/a", "/b"}) {
    put(service, key, "1");
    remove_all(service, key, std::string(key) + "0");
    service.break_connections();
  }
  for (const char* key : {"/a", "/b"}) {
    CHECK(described({*puts->next()}) == Described{std::string("put ") + key});
    CHECK(described({*deletes->next()}) == Described{std::string("delete ") + key});
  }
}

TEST_CASE("all events of a revision come together, however members cut it") {
  Service service(2);
  Client client(options_for(service));
  for (int i = 0; i < 5; ++i) {
    put(service, "/k" + std::to_string(i), "v");
  }
  auto watch = client.watch("/", {.prefix = true});
  REQUIRE(watch);
  const std::uint64_t removed = remove_all(service, "/", "");
  service.break_connections();
  const std::uint64_t after = put(service, "/z", "v");
  const WatchedRevision first = take_revision(*watch);
  CHECK(first.revision == removed);
  CHECK(described(first.events) ==
        Described{"delete /k0", "delete /k1", "delete /k2", "delete /k3", "delete /k4"});
  const WatchedRevision second = take_revision(*watch);
  CHECK(second.revision == after);
  CHECK(described(second.events) == Described{"put /z"});
}

TEST_CASE("what next() leaves of a revision comes with next_revision()") {
  Service service;
  Client client(options_for(service));
  for (int i = 0; i < 3; ++i) {
    put(service, "/k" + std::to_string(i), "v");
  }
  auto watch = client.watch("/", {.prefix = true});
  REQUIRE(watch);
  remove_all(service, "/", "");
  CHECK(described({*watch->next()}) == Described{"delete /k0"});
  CHECK(described(take_revision(*watch).events) == Described{"delete /k1", "delete /k2"});
}

TEST_CASE("a watch says how far it has come, and goes on from there when the rest was compacted") {
  Service service(2);
  service.world([](World& world) { world.tells_progress = true; });
  Client client(options_for(service));
  auto watch = client.watch("/quiet", {.progress = 100ms});
  REQUIRE(watch);
  std::uint64_t elsewhere = 0;
  for (int i = 0; i < 5; ++i) {
    elsewhere = put(service, "/other", std::to_string(i));
  }
  WatchedRevision told;
  do {
    told = take_revision(*watch);
    CHECK(told.events.empty());
  } while (told.revision < elsewhere);
  CHECK(told.revision == elsewhere);

  service.world([](World& world) { world.compacted_below = world.revision + 1; });
  service.break_connections();
  const std::uint64_t changed = put(service, "/quiet", "v");
  do {
    told = take_revision(*watch);
  } while (told.events.empty());
  CHECK(told.revision == changed);
}
