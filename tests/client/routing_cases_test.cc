// Runs the cases of docs/internals/client-protocol.md#routing. tests/sdk/README.md describes their format.
#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>
#include <set>

#include "client/cpp/resolver/known_instances.h"
#include "client/cpp/resolver/picker.h"
#include "tests/catch.h"

namespace holdfast::sdk {

namespace {

using Json = nlohmann::json;

/// The library has no HTTP transport, so it has no retries and no open calls, and `unreachable` is its only
/// outcome.
bool needs_transport(const Json& step) {
  return step.contains("tried") || step.contains("requests") || step.contains("retries") ||
         step.contains("open") || step.contains("close") || step.contains("shares") ||
         step.value("record", "unreachable") != "unreachable";
}

InstancesById instances_of(const Json& list) {
  InstancesById instances;
  for (const Json& item : list) {
    const std::string id = item.at("id");
    client::Instance instance{.id = id};
    instance.port = item.value("port", std::uint16_t{80});
    instance.weight = item.value("weight", 1U);
    instance.zone = item.value("zone", "");
    instances[id] = std::make_shared<const client::Instance>(instance);
  }
  return instances;
}

void run_case(const Json& routing_case) {
  const client::ResolverOptions options{.filter = {.near = routing_case.value("near", "")}};
  KnownInstances known;
  Picker picker(options, Random(7));
  InstancesById instances;
  Instant now;
  for (const Json& step : routing_case.at("steps")) {
    INFO(step.dump());
    if (step.contains("list")) {
      instances = instances_of(step.at("list"));
      RegistryUpdate update;
      update.is_whole = true;
      update.services["web"] = instances;
      known.apply(update, now);
      picker.set(known.in_use(options.filter).instances);
    } else if (step.contains("record")) {
      for (int i = 0; i < step.at("times").get<int>(); ++i)
        picker.failed(instances.at(step.at("id").get<std::string>()), now);
    } else if (step.contains("advance_ms")) {
      now += milliseconds(step.at("advance_ms").get<int>());
    } else {
      const int within = step.value("within", 300);
      for (int run = 0; run < 300 / within; ++run) {
        std::set<std::string> picked;
        for (int i = 0; i < within; ++i) picked.insert(picker.pick(now)->id);
        CHECK(picked == step.at("picks").get<std::set<std::string>>());
      }
    }
  }
}

}  // namespace

TEST_CASE("the picker passes the routing cases that all SDKs share") {
  int count = 0;
  for (const Json& routing_case : Json::parse(std::ifstream(HOLDFAST_ROUTING_CASES))) {
    const Json& steps = routing_case.at("steps");
    if (std::any_of(steps.begin(), steps.end(), needs_transport)) continue;
    INFO(routing_case.at("name").get<std::string>());
    run_case(routing_case);
    ++count;
  }
  CHECK(count >= 10);
}

}  // namespace holdfast::sdk
