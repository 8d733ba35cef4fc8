#include "base/instance_choice.h"

#include <map>
#include <string>
#include <vector>

#include "tests/catch.h"

namespace holdfast {
namespace {

enum class Condition { kPassing, kWarning, kCritical };

struct Listed {
  Condition health = Condition::kPassing;
  bool maintenance = false;
  bool removed = false;
  std::string zone = {};
  std::string version = {};
  std::vector<std::string> tags = {};
  std::map<std::string, std::string> metadata = {};
  std::string id = "one";
  bool has_passed = true;
  bool strict_health = false;
};

struct Wish {
  std::vector<std::string> tags = {};
  std::map<std::string, std::string> metadata = {};
  bool healthy_only = false;
  std::vector<Condition> health = {};
  std::string zone = {};
  std::string version = {};
  bool with_removed = false;
  std::string id = {};
};

/// A letter for each instance: passing, warning, critical; in capitals it is in maintenance.
/// "n" is critical and has never passed, and "s" is critical and strict.
std::vector<Listed> service_of(std::string_view letters) {
  std::vector<Listed> instances;
  for (const char letter : letters) {
    if (letter == 'n' || letter == 's') {
      instances.push_back(
          {.health = Condition::kCritical, .has_passed = letter != 'n', .strict_health = letter == 's'});
      continue;
    }
    const std::size_t place = std::string_view("pwcPWC").find(letter);
    instances.push_back({static_cast<Condition>(place % 3), place >= 3});
  }
  return instances;
}

std::string in_use(std::string_view letters) {
  const std::vector<Listed> instances = service_of(letters);
  const HealthCount count(instances);
  std::string used;
  for (std::size_t i = 0; i < letters.size(); ++i) {
    if (count.is_in_use(instances[i])) used += letters[i];
  }
  return used;
}

}  // namespace

TEST_CASE("an instance is wanted if it meets every condition of the filter") {
  const Listed one{Condition::kWarning, false, false, "eu-1", "2.0", {"blue", "big"}, {{"rack", "7"}}};
  for (const Wish& wish :
       {Wish{}, Wish{.tags = {"big", "blue"}}, Wish{.metadata = {{"rack", "7"}}},
        Wish{.health = {Condition::kPassing, Condition::kWarning}}, Wish{.zone = "eu-1", .version = "2.0"},
        Wish{.with_removed = true}, Wish{.id = "one"}}) {
    CHECK(is_wanted(wish, one));
  }
  CHECK(!is_wanted(Wish{.id = "on"}, one));
  for (const Wish& wish :
       {Wish{.tags = {"blue", "green"}}, Wish{.metadata = {{"rack", "8"}}}, Wish{.metadata = {{"row", ""}}},
        Wish{.healthy_only = true}, Wish{.health = {Condition::kCritical}}, Wish{.zone = "eu"},
        Wish{.zone = "eu-1", .version = "2"}}) {
    CHECK_FALSE(is_wanted(wish, one));
  }
}

TEST_CASE("healthy means passing and in rotation, and a removed instance has to be asked for") {
  CHECK(is_wanted(Wish{.healthy_only = true}, Listed{}));
  CHECK_FALSE(is_wanted(Wish{.healthy_only = true}, Listed{.maintenance = true}));
  CHECK(is_wanted(Wish{.health = {Condition::kPassing}}, Listed{.maintenance = true}));
  CHECK_FALSE(is_wanted(Wish{}, Listed{.removed = true}));
  CHECK(is_wanted(Wish{.with_removed = true}, Listed{.removed = true}));
}

TEST_CASE("the same zone comes first, then those that begin most alike, and equals keep their order") {
  const std::vector<std::string> given = {"us-east-1a", "eu-west-1ab", "", "eu-west-2a", "eu-west-1a"};
  const auto from = [&given](std::string_view zone) {
    std::vector<Listed> instances;
    for (const std::string& each : given) instances.push_back({.zone = each});
    sort_nearest_first(instances, zone);
    std::vector<std::string> zones;
    for (const Listed& instance : instances) zones.push_back(instance.zone);
    return zones;
  };
  CHECK(from("eu-west-1a") ==
        std::vector<std::string>{"eu-west-1a", "eu-west-1ab", "eu-west-2a", "us-east-1a", ""});
  CHECK(from("") == given);
  CHECK(from("ap-south-1") == given);
  CHECK(zone_nearness("", "") == 0);
}

TEST_CASE("only healthy instances receive traffic while one is in rotation") {
  CHECK(in_use("").empty());
  CHECK(in_use("pwc") == "pw");
  CHECK(in_use("ppnnn") == "pp");
  CHECK(in_use("pcc") == "p");
  CHECK(in_use("wcCC") == "w");
  CHECK(in_use("PC").empty());
}

TEST_CASE("a service fails open to the critical instances that have passed and are not strict") {
  CHECK(in_use("ccns") == "cc");
  CHECK(in_use("PPc") == "c");
  CHECK(in_use("nsC").empty());
}

TEST_CASE("the routing of a service follows the instances that come and go") {
  HealthCount count(service_of("pcn"));
  CHECK(count.routing() == Routing::kHealthy);
  count.remove(Listed{});
  CHECK(count.routing() == Routing::kFailingOpen);
  CHECK((count.all() == 2 && count.critical() == 2));
  count.remove(Listed{Condition::kCritical});
  CHECK(count.routing() == Routing::kUnavailable);
  CHECK(HealthCount(service_of("PP")).routing() == Routing::kUnavailable);
}

}  // namespace holdfast
