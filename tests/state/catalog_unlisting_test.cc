#include <string>

#include "tests/catch.h"
#include "tests/state/catalog_cluster.h"

namespace holdfast::state {
namespace {

using registry::Health;
using std::chrono::hours;
using std::chrono::minutes;

/// Nodes n1 and n2 each have the instance "a", with a passing HTTP check.
struct TwoInstances : CatalogCluster {
  TwoInstances() {
    for (const char* node : {"n1", "n2"}) add(node);
  }

  void add(const std::string& node, milliseconds deregister_after = {}, Health status = Health::kPassing) {
    catalog::Check check = check_for("a", catalog::Check::Kind::kHttp);
    check.deregister_after = deregister_after;
    check.status = status;
    commit(web("a", {check}, node));
  }
  void report(const std::string& node, Health status, milliseconds unlist_after = {}) {
    const catalog::Key key(node, "service:a");
    commit(catalog::ReportProbes{{{key, table().check(key)->revisions.modified, status, "", unlist_after}}});
  }
  void report_unreachable(const std::string& node) { report(node, Health::kCritical, minutes(1)); }
  void unlist_first() {
    report_unreachable("n1");
    pass(minutes(1));
    REQUIRE(is_unlisted("n1"));
  }
  bool is_unlisted(const std::string& node) const {
    return table().service({node, "a"})->unlisted_since.has_value();
  }
  bool is_in_registry_list(const std::string& node) const { return !mirror(node + "/a").removed; }
};

}  // namespace

TEST_CASE_METHOD(TwoInstances,
                 "an unreachable instance is unlisted after a minute, until it responds again") {
  report_unreachable("n1");
  CHECK(pass(minutes(1) - milliseconds(1)).events.empty());
  report_unreachable("n1");
  check_checkpoint();
  pass(milliseconds(1));
  CHECK(is_unlisted("n1"));
  CHECK_FALSE(is_in_registry_list("n1"));
  CHECK(table().index(catalog::Topic::kService, "web") == machine.revision());
  CHECK(table().index(catalog::Topic::kServiceNames) == machine.revision());
  check_checkpoint();

  report("n1", GENERATE(Health::kPassing, Health::kCritical));
  CHECK_FALSE(is_unlisted("n1"));
  CHECK(is_in_registry_list("n1"));
  CHECK(table().index(catalog::Topic::kServiceNames) == machine.revision());
  CHECK(table().all_failing().empty());
  CHECK(table().next_deadline() == nullptr);
}

TEST_CASE_METHOD(TwoInstances,
                 "a silent instance is unlisted, whatever its last report was, until it reports") {
  const auto pass_silently = [this](milliseconds time) {
    now += time;
    return apply(ExpireChecks{.unlist_after = minutes(1)});
  };
  CHECK(pass_silently({}).reply.error().code == Errc::kNotEnabled);
  apply(RaiseFeatureLevel{level::kDeadInstances});
  commit(web("a", {check_for("a")}, "n3"));
  const catalog::ReportTtl report{{"n3", "service:a"}, GENERATE(Health::kPassing, Health::kCritical)};
  for (int i = 0; i < 10; ++i) {
    commit(report);
    pass_silently(std::chrono::seconds(9));
  }
  pass_silently(std::chrono::seconds(1));
  check_checkpoint();
  pass_silently(minutes(1) - milliseconds(1));
  CHECK_FALSE(is_unlisted("n3"));
  pass_silently(milliseconds(1));
  CHECK(is_unlisted("n3"));
  check_checkpoint();
  commit(report);
  CHECK(is_in_registry_list("n3"));
  CHECK(table().all_failing().empty());
}

// Only a member that loaded a checkpoint afterwards kept the deadline, so the members diverged.
TEST_CASE_METHOD(TwoInstances, "registering a silent instance again restarts its deadline on every member") {
  apply(RaiseFeatureLevel{level::kDeadInstances});
  const auto pass_silently = [this](milliseconds time) {
    now += time;
    apply(ExpireChecks{.unlist_after = minutes(1)});
  };
  commit(web("a", {check_for("a")}, "n3"));
  pass_silently(std::chrono::seconds(10));
  pass_silently(std::chrono::seconds(30));
  commit(web("a", {check_for("a")}, "n3"));
  check_checkpoint();
  pass_silently(std::chrono::seconds(10));
  pass_silently(minutes(1) - milliseconds(1));
  CHECK_FALSE(is_unlisted("n3"));
  pass_silently(milliseconds(1));
  CHECK(is_unlisted("n3"));
}

TEST_CASE_METHOD(TwoInstances, "a native instance replaces a dead instance that awaits its deregistration") {
  apply(RaiseFeatureLevel{level::kDeadInstances});
  add("n1", minutes(10));
  report_unreachable("n1");
  RegisterInstance native{"mail", {}};
  native.instance.id = "m";
  native.instance.address = table().node("n1")->address;
  native.instance.port = 80;
  native.is_without_lease = true;
  REQUIRE(apply(native).reply);
  CHECK(table().service({"n1", "a"}) == nullptr);
  check_checkpoint();
}

TEST_CASE_METHOD(TwoInstances,
                 "a new instance replaces only an instance that has passed and does not respond") {
  const bool has_level = GENERATE(false, true);
  if (has_level) apply(RaiseFeatureLevel{level::kDeadInstances});
  add("n3", {}, Health::kCritical);
  add("n4");
  add("n5");
  report("n2", Health::kCritical);
  for (const char* node : {"n1", "n3", "n5"}) report_unreachable(node);
  check_checkpoint();
  for (const char* node : {"n1", "n2", "n3", "n4"})
    commit(catalog::Register{agent(node), {{.id = "b", .name = "mail", .port = 80}}});
  commit(catalog::Register{agent("n5"), {{.id = "a", .name = "web", .port = 80, .tags = {"restarted"}}}});
  CHECK((table().service({"n1", "a"}) == nullptr) == has_level);
  for (const char* node : {"n2", "n3", "n4", "n5"}) CHECK(table().service({node, "a"}) != nullptr);
  check_checkpoint();
}

// Only a member that loaded a checkpoint afterwards scheduled the second instance for unlisting.
TEST_CASE_METHOD(TwoInstances, "an instance counts as passing when its failed check moves to its node") {
  unlist_first();
  report_unreachable("n2");
  RegisterInstance other{"web", {}};
  other.instance.id = "other";
  other.instance.health = Health::kWarning;
  other.is_without_lease = true;
  REQUIRE(apply(other).reply);
  commit(catalog::Register{agent(), {}, {{.id = "service:a", .name = "check", .status = Health::kPassing}}});
  REQUIRE(is_in_registry_list("n1"));
  pass(minutes(1));
  CHECK(is_unlisted("n2"));
}

TEST_CASE_METHOD(TwoInstances, "an instance that responds with an error stays listed") {
  report("n1", Health::kCritical);
  CHECK(table().next_deadline() == nullptr);
  CHECK(pass(hours(48)).events.empty());
}

TEST_CASE_METHOD(TwoInstances, "an unreachable instance stays listed until another instance passes") {
  const bool is_other_in_catalog = GENERATE(false, true);
  report_unreachable("n1");
  SECTION("the other instance is unreachable") { report_unreachable("n2"); }
  SECTION("the other instance warns") { report("n2", Health::kWarning); }
  SECTION("the other instance is in maintenance") { apply(SetMaintenance{"web", "n2/a", true}); }
  SECTION("the other instance is deregistered") { commit(catalog::Deregister{"n2", "a"}); }
  CHECK(pass(hours(1)).events.empty());
  check_checkpoint();
  if (is_other_in_catalog) {
    add("n3");
  } else {
    REQUIRE(register_instance("web", "native", grant()).reply);
  }
  pass(milliseconds(0));
  CHECK(is_unlisted("n1"));
}

TEST_CASE_METHOD(TwoInstances, "DeregisterCriticalServiceAfter counts uninterrupted critical time") {
  add("n1", minutes(5));
  report("n2", Health::kCritical);
  report("n1", Health::kCritical);
  pass(minutes(4));
  report("n1", Health::kWarning);
  report("n1", Health::kCritical);
  pass(minutes(4));
  add("n1", minutes(5));
  CHECK_FALSE(is_unlisted("n1"));
  pass(minutes(1));
  CHECK(is_unlisted("n1"));
}

TEST_CASE_METHOD(TwoInstances, "a manual check never unlists its service") {
  catalog::Check check = check_for("a", catalog::Check::Kind::kManual);
  check.status = Health::kCritical;
  check.deregister_after = minutes(1);
  commit(web("a", {check}));
  CHECK(pass(hours(1)).events.empty());
}

TEST_CASE_METHOD(TwoInstances, "the registry fails open to the unlisted instances that once passed") {
  add("n3", minutes(1), Health::kCritical);
  unlist_first();
  REQUIRE(is_unlisted("n3"));
  SECTION("the last healthy instance fails") { report("n2", Health::kCritical); }
  SECTION("the last healthy instance is deregistered") { commit(catalog::Deregister{"n2", "a"}); }
  SECTION("the last healthy instance enters maintenance") { apply(SetMaintenance{"web", "n2/a", true}); }
  CHECK(is_unlisted("n1"));
  CHECK(is_in_registry_list("n1"));
  CHECK_FALSE(is_in_registry_list("n3"));
  check_checkpoint();

  const LeaseId lease = grant();
  register_instance("web", "native", lease);
  CHECK_FALSE(is_in_registry_list("n1"));
  apply(RevokeLease{lease});
  CHECK(is_in_registry_list("n1"));
}

TEST_CASE_METHOD(TwoInstances, "the registry does not fail open to an unlisted instance with strict health") {
  catalog::Register registration = web("a");
  registration.service.front().tags = {std::string(catalog::kStrictHealthTag)};
  commit(registration);
  unlist_first();
  report("n2", Health::kCritical);
  CHECK_FALSE(is_in_registry_list("n1"));
  check_checkpoint();
}

TEST_CASE_METHOD(TwoInstances, "registering again lists an instance and restarts its deadlines") {
  unlist_first();
  add("n1");
  CHECK_FALSE(is_unlisted("n1"));
  CHECK((is_in_registry_list("n1") && mirror("n1/a").health == Health::kCritical));
  report_unreachable("n1");
  CHECK(pass(minutes(1) - milliseconds(1)).events.empty());
  pass(milliseconds(1));
  CHECK(is_unlisted("n1"));
}

TEST_CASE_METHOD(TwoInstances, "an unlisted instance is deleted after 24 hours") {
  unlist_first();
  CHECK(pass(hours(24) - milliseconds(1)).events.empty());
  pass(milliseconds(1));
  CHECK_FALSE(table().node("n1"));
  CHECK(machine.registry().find("web", "n1/a") == nullptr);
  CHECK(table().all_failing().empty());
  check_checkpoint();
}

TEST_CASE_METHOD(TwoInstances, "an unlisted instance is deleted when another takes its address and port") {
  const auto port = GENERATE(as<std::uint16_t>(), 80, 81);
  const bool was_unlisted = GENERATE(false, true);
  was_unlisted ? unlist_first() : report_unreachable("n1");
  SECTION("a service of the catalog") {
    commit(
        catalog::Register{agent("n3"), {{.id = "m", .name = "mail", .address = "10.0.0.1", .port = port}}});
  }
  SECTION("a native instance") {
    RegisterInstance native{"mail", {}};
    native.instance.id = "m";
    native.instance.address = "10.0.0.1";
    native.instance.port = port;
    native.is_without_lease = true;
    REQUIRE(apply(native).reply);
  }
  const bool is_deleted = was_unlisted && port == 80;
  CHECK((table().service({"n1", "a"}) == nullptr) == is_deleted);
  CHECK((machine.registry().find("web", "n1/a") == nullptr) == is_deleted);
}

}  // namespace holdfast::state
