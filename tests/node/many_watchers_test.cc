#include <array>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "node/watch/registry_watchers.h"
#include "tests/catch.h"
#include "tests/growth.h"
#include "tests/node/watched_machine.h"

namespace holdfast::node {
namespace {

constexpr std::size_t kUnlimited = SIZE_MAX;

struct WatchedService : WatchedMachine {
  state::Applied place(const std::string& id, std::size_t metadata_bytes = 0) {
    state::RegisterInstance request{"web", {}, {}, true};
    request.instance.id = id;
    request.instance.address = "127.0.0.1";
    request.instance.metadata["padding"] = std::string(metadata_bytes, 'x');
    return apply(request);
  }
  /// The versions of the instances, by id.
  std::map<std::string, Revision> listed() const {
    std::map<std::string, Revision> versions;
    for (const auto* instance : machine.registry().resolve("web", {}))
      versions[instance->id] = instance->mod_revision;
    return versions;
  }
};

TEST_CASE_METHOD(WatchedService,
                 "a batch of instances is bounded by bytes, and is never empty for that reason") {
  for (int i = 10; i < 40; ++i) place(std::to_string(i), 4000);
  const WatchId watch = hub.open_registry("web", sink);
  CHECK(hub.take_registry(watch, 10'000).changes.size() == 3);
  CHECK(hub.take_registry(watch, 1).changes.size() == 1);
  CHECK(hub.take_registry(watch, kUnlimited).changes.size() == 26);
  for (int i = 10; i < 40; ++i) hub.on_events(place(std::to_string(i), 4001).events);
  const RegistryBatch changed = hub.take_registry(watch, 10'000);
  CHECK(changed.changes.size() == 3);
  CHECK_FALSE(changed.complete);
}

TEST_CASE_METHOD(WatchedService, "service watchers of any speed receive only what is news to them") {
  struct View {
    WatchId watch = 0;
    std::map<std::string, Revision> versions = {};
  };
  Random random(GENERATE(1U, 2U, 3U));
  std::vector<View> views(5);
  for (View& view : views) view.watch = hub.open_registry("web", sink);
  int complete = 0;
  for (int step = 0; step < 3000; ++step) {
    const std::string id = std::to_string(random.below(12));
    View& view = views[random.below(views.size())];
    if (random.chance(30)) {
      hub.on_events((random.chance(60) ? place(id) : apply(state::DeregisterInstance{"web", id, {}})).events);
    } else if (random.chance(3)) {
      hub.close(view.watch);
      view = {hub.open_registry(random.chance(50) ? "web" : "", sink)};
    } else {
      const RegistryBatch batch = hub.take_registry(view.watch, random.between(1, 1000));
      for (const auto& [key, revision, instance, unroutable] : batch.changes) {
        if (instance) REQUIRE(std::exchange(view.versions[key.second], revision) < revision);
        if (!instance) REQUIRE(view.versions.erase(key.second) == 1);
      }
      if (batch.complete) REQUIRE(view.versions == listed());
      complete += batch.complete ? 1 : 0;
    }
  }
  CHECK(complete > 100);
}

TEST_CASE("recording changes of instances does not cost more with more watchers") {
  const auto prepare = [](std::size_t watchers) {
    const auto service = std::make_shared<WatchedService>();
    state::Events events;
    for (int i = 0; i < 2000; ++i)
      events.instances.push_back(service->place(std::to_string(i)).events.instances.at(0));
    for (std::size_t i = 0; i < watchers; ++i) {
      REQUIRE(
          service->hub.take_registry(service->hub.open_registry("web", service->sink), kUnlimited).complete);
    }
    return [service, events] { service->hub.on_events(events); };
  };
  CHECK(test::growth(prepare, 10) < test::kConstantGrowth);
}

TEST_CASE("deleting many keys does not cost much more with more watchers") {
  const auto prepare = [](std::size_t watchers) {
    const auto machines = std::make_shared<std::array<WatchedMachine, 5>>();  // one for each timed run
    for (WatchedMachine& one : *machines) {
      for (int i = 0; i < 1000; ++i) one.put("/k/" + std::to_string(i));
      for (std::size_t i = 0; i < watchers; ++i) one.open(one.machine.revision().next().value());
    }
    return [machines, next = std::size_t{0}]() mutable { machines->at(next++).remove("/k/"); };
  };
  CHECK(test::growth(prepare, 100) < test::kConstantGrowth);
}

TEST_CASE_METHOD(WatchedMachine, "watchers that fall behind during a large deletion miss no change") {
  constexpr std::size_t kKeys = 1000;
  for (std::size_t i = 0; i < kKeys; ++i) put("/k/" + std::to_string(i));
  const Revision next = machine.revision().next();
  std::vector<WatchId> all;
  for (int i = 0; i < 200; ++i) all.push_back(open(next.value()));
  CountingSink late_sink;
  const WatchId late = hub.open_config({{"/k/998", "/l"}, next}, late_sink);
  const WatchId one = open({config::KeyRange::one("/k/999"), next});
  remove("/k/");
  loop.run();
  CHECK(late_sink.told == 1);
  CHECK(take_all(late).size() == 2);
  CHECK(take(one).changes.size() == 1);
  for (const WatchId watch : all) CHECK(take(watch).changes.size() == kKeys);
}

}  // namespace
}  // namespace holdfast::node
