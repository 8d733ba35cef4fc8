#include "holdfast/resolver.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <mutex>

#include "base/read_file.h"
#include "client/cpp/held/registry_view.h"
#include "client/cpp/resolver/cache_file.h"
#include "client/cpp/resolver/picker.h"
#include "tests/catch.h"
#include "tests/client/manual_clock.h"
#include "tests/client/options.h"

namespace holdfast::sdk {

namespace {

using namespace std::chrono_literals;
using client::Health;
using client::Instance;
using Basis = client::Resolution::Basis;

constexpr Instant kOrigin = {};

std::vector<SharedInstance> shared(const std::vector<Instance>& instances) {
  std::vector<SharedInstance> list;
  for (const Instance& instance : instances) list.push_back(std::make_shared<const Instance>(instance));
  return list;
}

std::string ids_of(const std::vector<SharedInstance>& instances) {
  std::string ids;
  for (const SharedInstance& instance : instances) ids += instance->id;
  return ids;
}

RegistryUpdate coming(const std::vector<Instance>& instances, const std::string& service = "web") {
  RegistryUpdate update;
  for (const SharedInstance& instance : shared(instances)) update.services[service][instance->id] = instance;
  return update;
}

RegistryUpdate going(const std::string& id, std::vector<std::string> lost = {}) {
  return {.services = {{"web", {{id, nullptr}}}}, .lost = std::move(lost)};
}

RegistryUpdate whole(RegistryUpdate update) {
  update.is_whole = true;
  return update;
}

Picker picker_of(const std::vector<Instance>& instances, const client::ResolverOptions& options = {}) {
  Picker picker(options, Random(7));
  picker.set(shared(instances));
  return picker;
}

std::string picks(Picker& picker, int count) {
  std::string ids;
  for (int i = 0; i < count; ++i) {
    const SharedInstance picked = picker.pick(kOrigin);
    REQUIRE(picked);
    ids += picked->id;
  }
  return ids;
}

std::string sorted(std::string ids) {
  std::ranges::sort(ids);
  return ids;
}

struct CacheFolder {
  CacheFolder() { std::filesystem::create_directory(path); }
  ~CacheFolder() { std::filesystem::remove_all(path); }
  const std::filesystem::path path =
      std::filesystem::temp_directory_path() / ("holdfast-resolver-test." + std::to_string(::getpid()));
  const std::string file = path / "web.cache";
};

void list_instance(fake::Service& service, const std::string& id) {
  service.world([&id](fake::World& world) { world.services["web"][id] = {"10.0.0.1", {}, 0}; });
}

}  // namespace

TEST_CASE("a view keeps services apart, and hands out only those that differ") {
  RegistryView view({.zone = "eu"});
  const auto changed = [&view] {
    std::string text;
    for (const auto& [service, list] : view.take_changed().value_or(RegistryView::Lists{{"none", {}}})) {
      text += service + ":" + ids_of(list) + " ";
    }
    return text;
  };
  CHECK(changed().empty());
  view.apply(coming({{.id = "a", .zone = "eu"}, {.id = "b", .zone = "us"}}));
  view.apply(coming({{.id = "a", .zone = "eu"}}, "db"));
  CHECK(ids_of(view.take_all().value_or(shared({}))) == "aa");
  view.apply(coming({{.id = "b", .zone = "eu"}}));
  CHECK(changed() == "web:ab ");
  view.apply(coming({{.id = "c", .zone = "eu"}}));
  view.apply(going("c"));
  CHECK(changed() == "none: ");
  view.apply(whole(coming({{.id = "a", .zone = "eu"}, {.id = "b", .zone = "eu"}})));
  CHECK(changed() == "db: ");
  view.apply(coming({{.id = "a", .zone = "us"}}));
  CHECK(changed() == "web:b ");
}

TEST_CASE("health is counted over the whole service, before the filter") {
  KnownInstances known;
  known.apply(coming({{.id = "a", .health = Health::kCritical, .zone = "eu"},
                      {.id = "b", .health = Health::kWarning, .zone = "us"},
                      {.id = "c", .zone = "eu-2"}}),
              kOrigin);
  CHECK(ids_of(known.in_use({.near = "eu"}).instances) == "cb");
  CHECK(known.in_use({.zone = "eu"}).instances.empty());
  CHECK(known.in_use({.zone = "eu"}).basis == Basis::kHealth);
  known.apply(coming({{.id = "b", .health = Health::kCritical, .maintenance = true}}), kOrigin);
  CHECK(ids_of(known.in_use({}).instances) == "c");
  known.apply(coming({{.id = "c", .health = Health::kCritical, .has_passed = false}}), kOrigin);
  CHECK(ids_of(known.in_use({}).instances) == "a");
  CHECK(known.in_use({}).basis == Basis::kHealthIgnored);
}

TEST_CASE("instances that all went with their leases stay in use until one is listed") {
  KnownInstances known;
  known.apply(coming({{.id = "a"}, {.id = "b"}, {.id = "c"}, {.id = "d", .maintenance = true}}), kOrigin);
  known.apply(going("a"), kOrigin);
  known.apply(going("d"), kOrigin);
  CHECK(ids_of(known.in_use({}).instances) == "bc");
  SECTION("one by one") {
    known.apply(going("b"), kOrigin + 10s);
    known.apply(going("c", {"d", "c", "a", "stranger"}), kOrigin + 20s);
  }
  SECTION("while the resolver is cut off") { known.apply(whole({.lost = {"a", "c", "d"}}), kOrigin + 24h); }
  CHECK(ids_of(known.in_use({}).instances) == "ac");
  CHECK(known.in_use({}).basis == Basis::kLeasesLost);
  CHECK(ids_of(KnownInstances(known.record(), kOrigin).in_use({}).instances) == "ac");
  known.apply(coming({{.id = "c"}}), kOrigin + 25h);
  CHECK(ids_of(known.in_use({}).instances) == "c");
  known.apply(going("c"), kOrigin + 25h);
  CHECK(known.in_use({}).instances.empty());
  CHECK(known.in_use({}).basis == Basis::kHealth);
}

TEST_CASE("a strict instance is never a last known instance") {
  KnownInstances known;
  known.apply(coming({{.id = "a", .strict_health = true}, {.id = "b"}}), kOrigin);
  known.apply(whole({.lost = {"a", "b"}}), kOrigin);
  CHECK(ids_of(known.in_use({}).instances) == "b");
}

TEST_CASE("another cluster's lost ids bring back no instance") {
  KnownInstances known;
  known.apply(coming({{.id = "a"}}), kOrigin);
  known.apply(whole({.cluster = ClusterId(2), .lost = {"a"}}), kOrigin);
  CHECK(known.in_use({}).instances.empty());
}

TEST_CASE("a stale list replaces cached instances only if it is newer, not empty and from their cluster") {
  ServiceRecord file{
      .cluster = ClusterId(5), .listed = shared({{.id = "a", .zone = "eu"}}), .revision = Revision(8)};
  RegistryUpdate list = whole(coming({{.id = "b", .zone = "eu"}}));
  list.cluster = ClusterId(5);
  list.revision = Revision(9);
  const auto prefers_list = [&] { return KnownInstances(file, kOrigin).prefers_stale(list, {.zone = "eu"}); };
  CHECK(prefers_list());
  SECTION("the same revision") { list.revision = Revision(8); }
  SECTION("another cluster") { list.cluster = ClusterId(6); }
  SECTION("no instances") {
    list.services.clear();
    list.lost = {"a"};
  }
  SECTION("no instances that match the filter") {
    list.services = coming({{.id = "b", .zone = "us"}}).services;
  }
  SECTION("a file without a revision") { file.revision = {}; }
  CHECK_FALSE(prefers_list());
  file.listed.clear();
  CHECK(prefers_list());
}

TEST_CASE("instances that went are remembered for a bounded time and number") {
  KnownInstances known;
  for (std::size_t i = 0; i < KnownInstances::kMostRemembered + 5; ++i) {
    known.apply(whole(coming({{.id = std::to_string(i)}})), kOrigin);
  }
  CHECK(known.record().gone.size() == KnownInstances::kMostRemembered);
  known.apply({}, kOrigin + KnownInstances::kRemembered + 1s);
  CHECK(known.record().gone.empty());
}

TEST_CASE("each round has every instance as often as its weight says, spread out") {
  const std::vector<Instance> instances = {
      {.id = "a", .weight = 4}, {.id = "b", .weight = 2}, {.id = "c", .weight = 0}};
  Picker weighted = picker_of(instances);
  for (int round = 0; round < 100; ++round) REQUIRE(sorted(picks(weighted, 6)) == "aaaabb");
  CHECK(picks(weighted, 60).find("aaa") == std::string::npos);
  Picker in_turn = picker_of(instances, {.balance = client::ResolverOptions::Balance::kRoundRobin});
  CHECK(sorted(picks(in_turn, 3)) == "abc");
  Picker weightless = picker_of({{.id = "a", .weight = 0}, {.id = "b", .weight = 0}});
  CHECK(sorted(picks(weightless, 2)) == "ab");
  CHECK_FALSE(picker_of({}).pick(kOrigin));
}

TEST_CASE("an instance stays left out over other changes, but not when it has registered again") {
  Picker picker = picker_of({{.id = "a"}, {.id = "b"}});
  const SharedInstance pick = shared({{.id = "a"}})[0];
  picker.failed(pick, kOrigin);
  picker.set(shared({{.id = "a", .note = "changed"}, {.id = "c"}}));
  CHECK(picks(picker, 2) == "cc");
  picker.set(shared({{.id = "a", .lease = {9}}, {.id = "c"}}));
  picker.failed(pick, kOrigin);
  CHECK(sorted(picks(picker, 2)) == "ac");
}

TEST_CASE("a cache file is private, and is refused unless it is whole and of its service") {
  const CacheFolder folder;
  const CachedService written{{ClusterId(5),
                               shared({{.id = "a", .ports = {{"http", 80}}}}),
                               shared({{.id = "b"}}),
                               {"b"},
                               Revision(8)},
                              std::chrono::sys_time<milliseconds>(1234s)};
  CHECK_FALSE(read_cache_file(folder.file, "web"));
  REQUIRE(write_cache_file(folder.file, "web", written));
  using std::filesystem::perms;
  CHECK(std::filesystem::status(folder.file).permissions() == (perms::owner_read | perms::owner_write));
  const auto read = read_cache_file(folder.file, "web");
  REQUIRE(read);
  CHECK(read->current_at == written.current_at);
  CHECK(read->record.cluster == ClusterId(5));
  CHECK(are_equal(read->record.listed, written.record.listed));
  CHECK(are_equal(read->record.gone, written.record.gone));
  CHECK(read->record.revision == Revision(8));
  CHECK(read->record.lost == written.record.lost);
  CHECK_FALSE(read_cache_file(folder.file, "db"));

  const std::string bytes = read_file(folder.file).value();
  for (std::size_t place = 0; place < bytes.size(); place += 3) {
    std::string changed = bytes;
    changed[place] ^= 1;
    for (const std::string& damaged : {changed, bytes.substr(0, place)}) {
      std::filesystem::remove(folder.file);
      std::ofstream(folder.file) << damaged;
      REQUIRE_FALSE(read_cache_file(folder.file, "web"));
    }
  }
}

TEST_CASE("a cache file takes the place of no folder or pipe, and leaves no draft") {
  const CacheFolder folder;
  REQUIRE(::mkfifo(folder.file.c_str(), 0600) == 0);
  std::filesystem::create_directory(folder.path / "folder");
  for (const char* name : {"web.cache", "folder", "missing/file"}) {
    CHECK_FALSE(write_cache_file(folder.path / name, "web", {}));
    CHECK_FALSE(read_cache_file(folder.path / name, "web"));
  }
  CHECK(std::distance(std::filesystem::directory_iterator(folder.path), {}) == 2);
}

TEST_CASE("on_change does not run once its resolver is destroyed, and a pick outlives it") {
  fake::Service service;
  std::mutex mutex;
  std::vector<std::function<void()>> due;
  const auto has_due = [&](std::size_t count) {
    return fake::eventually([&] {
      // Again and again: the made-up member misses it while its last call is unanswered.
      service.world([](fake::World& world) { world.tell(); });
      const std::lock_guard guard(mutex);
      return due.size() == count;
    });
  };
  auto options = fake::options_for(service);
  options.executor = [&](std::function<void()> callback) {
    const std::lock_guard guard(mutex);
    due.push_back(std::move(callback));
  };
  client::Client client(options);
  int changes = 0;
  auto resolver = client::Resolver::open(client, "web", {.on_change = [&changes] { ++changes; }});
  REQUIRE(resolver);
  CHECK(resolver->pick().error().code == client::Errc::kServiceNotFound);
  list_instance(service, "a");
  REQUIRE(has_due(1));
  due[0]();
  CHECK(changes == 1);
  list_instance(service, "b");
  REQUIRE(has_due(2));
  const auto picked = resolver->pick();
  resolver = tl::unexpected(client::Error());
  due[1]();
  CHECK(changes == 1);
  picked->failed();
  CHECK(picked->instance().address == "10.0.0.1");
}

TEST_CASE("a resolver whose client is closed says so, and serves on") {
  fake::Service service;
  list_instance(service, "a");
  auto client = std::make_unique<client::Client>(fake::options_for(service));
  CHECK(client::Resolver::open(*client, "").error().code == client::Errc::kInvalidArgument);
  auto resolver = client::Resolver::open(*client, "web");
  REQUIRE(resolver);
  CHECK_FALSE(resolver->error());
  client.reset();
  CHECK(resolver->error().value_or(client::Error()).code == client::Errc::kCancelled);
  CHECK(resolver->pick()->instance().id == "a");
  CHECK(resolver->resolution().age > 0ms);
}

TEST_CASE("credentials that are rejected after a start from the cache file delete the file") {
  const CacheFolder folder;
  const std::string settings_file = folder.path / "settings.cache";
  const fake::ManualClock clock;
  fake::Service service;
  list_instance(service, "a");
  auto options = fake::options_for(service);
  {
    client::Client writer(options);
    REQUIRE(client::Resolver::open(writer, "web", {.cache_file = folder.file}));
    REQUIRE(writer.follow("app/", {.cache_file = settings_file}));
  }
  service.stop_member(0);
  options.call_timeout = 200ms;
  client::Client client(options);
  const auto settings = client.follow("app/", {.cache_file = settings_file});
  const auto resolver = client::Resolver::open(client, "web", {.cache_file = folder.file});
  REQUIRE((settings && resolver));
  for (const char* method : {"registry.watch", "config.get"})
    service.fault(method, {fake::Fault::Kind::kRefuse, Errc::kNotLoggedIn});
  service.start_member(0);
  clock.advance(5s);
  CHECK(fake::eventually([&] { return std::filesystem::is_empty(folder.path); }));
}

TEST_CASE("a cache file is no way around a refusal") {
  const CacheFolder folder;
  REQUIRE(write_cache_file(folder.file, "web", {{.listed = shared({{.id = "a"}})}}));
  fake::Service service;
  service.fault("registry.watch", {fake::Fault::Kind::kRefuse, Errc::kPermissionDenied});
  client::Client client(fake::options_for(service));
  const auto resolver = client::Resolver::open(client, "web", {.cache_file = folder.file});
  REQUIRE_FALSE(resolver);
  CHECK(resolver.error().code == client::Errc::kPermissionDenied);
}

}  // namespace holdfast::sdk
