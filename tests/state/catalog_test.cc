#include <set>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/state/catalog_cluster.h"

namespace holdfast::state {
namespace {

using catalog::Deregister;
using catalog::Maintain;
using catalog::Register;
using catalog::ReportTtl;
using catalog::Topic;
using registry::Health;
using std::chrono::seconds;
using Kind = catalog::Check::Kind;
using Names = std::set<std::string>;

const catalog::Key kCheckOfA{"n1", "service:a"};

/// The indexes that a command announced.
Names topics_of(const Applied& applied) {
  Names topics;
  for (const catalog::Change& change : applied.events.topics) topics.insert(change.topic);
  return topics;
}

catalog::Check named(std::string id, catalog::Check check) {
  check.id = std::move(id);
  return check;
}

}  // namespace

// --- Registration

TEST_CASE_METHOD(CatalogCluster, "a service of the catalog is mirrored as an instance of the registry") {
  Register registration = web("a");
  catalog::Service& given = registration.service.front();
  given.tags = {"z", "", "b", "z"};
  given.meta = {{"version", "2"}};
  given.passing_weight = 5;
  const Revision revision = revision_of(commit(registration));

  const auto stored = table().service({"n1", "a"});
  CHECK(stored->tags == given.tags);
  CHECK(stored->address.empty());
  CHECK(stored->revisions == catalog::Revisions{revision, revision});
  const registry::Instance& instance = mirror("n1/a");
  CHECK((instance.address == "10.0.0.1" && instance.port == 80 && instance.weight == 5));
  CHECK(instance.tags == std::vector<std::string>{"b", "z"});
  CHECK(instance.metadata == given.meta);
  CHECK(instance.health == Health::kPassing);
  CHECK_FALSE(instance.lease);
  check_checkpoint();
}

TEST_CASE_METHOD(CatalogCluster, "an instance has its warning weight while it warns, but is never drained") {
  Register registration = web("a", {check_for("a")});
  registration.service.front().passing_weight = 10;
  const auto [given, expected] = GENERATE(std::pair(2U, 2U), std::pair(0U, 1U));
  registration.service.front().warning_weight = given;
  commit(registration);
  commit(ReportTtl{kCheckOfA, Health::kWarning});
  CHECK(mirror("n1/a").weight == expected);
  commit(ReportTtl{kCheckOfA});
  CHECK(mirror("n1/a").weight == 10);
}

TEST_CASE_METHOD(CatalogCluster, "a service ID is unique on its node, across all service names") {
  commit(web("a"));
  commit(web("a", {}, "n2"));
  CHECK(machine.registry().all().size() == 2);
  Register renamed = web("a");
  renamed.service.front().name = "mail";
  commit(renamed);
  CHECK(machine.registry().find("web", "n1/a") == nullptr);
  CHECK(machine.registry().find("mail", "n1/a") != nullptr);
  CHECK(mirror("n2/a").address == "10.0.0.2");
}

TEST_CASE_METHOD(CatalogCluster, "registering again keeps each check's status, and the checks it omits") {
  Register registration = web("a", {check_for("a")});
  commit(registration);
  commit(Register{agent(), {}, {named("extra", check_for("a"))}});
  commit(ReportTtl{kCheckOfA, Health::kWarning, "slow"});
  CHECK(commit(registration).events.empty());

  registration.service.front().port = 81;
  commit(registration);
  CHECK(table().check(kCheckOfA)->status == Health::kWarning);
  CHECK(table().check(kCheckOfA)->output == "slow");
  CHECK(table().checks_of({"n1", "a"}).size() == 2);

  registration.replaces_checks = true;
  commit(registration);
  CHECK_FALSE(table().check({"n1", "extra"}));
  CHECK(table().check(kCheckOfA)->status == Health::kWarning);
}

TEST_CASE_METHOD(CatalogCluster, "registering a manual check again sets its status") {
  catalog::Check check = check_for("a", Kind::kManual);
  commit(web("a", {check}));
  check.status = Health::kCritical;
  commit(web("a", {check}));
  CHECK(mirror("n1/a").health == Health::kCritical);
}

TEST_CASE_METHOD(CatalogCluster, "an agent cannot replace a passing service that has another address") {
  Register registration = web("a", {check_for("a")});
  commit(registration);
  registration.service.front().address = "10.9.9.9";
  const Applied rejected = edit(registration);
  CHECK(code_of(rejected) == Errc::kNotHolder);
  CHECK_THAT(rejected.reply.error().message, Catch::Contains("--trusted-proxies"));
  CHECK(mirror("n1/a").address == "10.0.0.1");

  SECTION("the service fails") { commit(ReportTtl{kCheckOfA, Health::kCritical}); }
  SECTION("the registration is direct") { registration.node.has_agent = false; }
  commit(registration);
  CHECK(mirror("n1/a").address == "10.9.9.9");
}

TEST_CASE_METHOD(CatalogCluster, "a rejected registration creates nothing, not even its node") {
  const Applied rejected = edit(web("a", {check_for("a"), check_for("missing")}));
  CHECK(code_of(rejected) == Errc::kInstanceNotFound);
  CHECK(rejected.events.empty());
  CHECK(table().rows().nodes.all().empty());
  CHECK(table().rows().indexes.all().empty());
}

TEST_CASE_METHOD(CatalogCluster, "a service has a limited number of checks, not counting its maintenance") {
  Register registration = web("a");
  for (std::size_t i = 0; i < catalog::kMaxChecks; ++i)
    registration.checks.push_back(named(std::to_string(i), check_for("a")));
  commit(registration);
  commit(Maintain{agent(), "a", true});
  commit(registration);
  Register another = web("a", {check_for("a")});
  CHECK(code_of(edit(another)) == Errc::kLimitExceeded);
  another.replaces_checks = true;
  commit(another);
  CHECK(table().checks_of({"n1", "a"}).size() == 1);
}

TEST_CASE_METHOD(CatalogCluster, "an agent's node is removed with its last service, check or session") {
  commit(web("a", {check_for("a"), named("disk", check_for(""))}));
  const LeaseId session = open_session();
  commit(Deregister{"n1", "a"});
  CHECK_FALSE(table().check(kCheckOfA));
  CHECK(machine.registry().all().empty());
  commit(Deregister{"n1", "", "disk"});
  CHECK(table().node("n1"));
  apply(RevokeLease{session});
  CHECK_FALSE(table().node("n1"));
  CHECK(table().memory_bytes() == 0);
  CHECK(commit(Deregister{"n1", "a"}).events.empty());
}

TEST_CASE_METHOD(CatalogCluster, "a directly registered node stays, and an agent changes only its address") {
  commit(Register{{.name = "n1", .address = "10.7.7.7", .meta = {{"rack", "4"}}, .is_permanent = true}});
  commit(web("a"));
  CHECK(table().node("n1")->meta.at("rack") == "4");
  CHECK(mirror("n1/a").address == "10.0.0.1");
  commit(Register{{.name = "n1", .address = "10.8.8.8", .is_permanent = true}});
  CHECK(mirror("n1/a").address == "10.8.8.8");
  commit(Deregister{"n1", "a"});
  CHECK(table().node("n1"));
  commit(web("b", {check_for("b")}));
  commit(Deregister{"n1"});
  CHECK(table().memory_bytes() == 0);
  CHECK(machine.registry().all().empty());
}

TEST_CASE_METHOD(CatalogCluster,
                 "a registration without a node address needs the node, and leaves it unchanged") {
  Register registration = web("b");
  registration.node = {.name = "n1", .meta = {{"rack", "4"}}, .is_permanent = true};
  CHECK(code_of(edit(registration)) == Errc::kInstanceNotFound);
  commit(web("a"));
  const catalog::Node before = *table().node("n1");
  commit(registration);
  CHECK(*table().node("n1") == before);
  CHECK(mirror("n1/b").address == "10.0.0.1");
}

// --- Health

TEST_CASE_METHOD(CatalogCluster, "an instance's health is the worst of its own and its node's checks") {
  commit(web("a", {check_for("a"), named("disk", check_for(""))}));
  commit(web("b"));
  commit(ReportTtl{kCheckOfA, Health::kWarning, "slow"});
  CHECK((mirror("n1/a").health == Health::kWarning && mirror("n1/a").note == "slow"));
  CHECK(mirror("n1/b").health == Health::kPassing);
  commit(ReportTtl{{"n1", "disk"}, Health::kCritical, "full"});
  for (const char* id : {"n1/a", "n1/b"})
    CHECK((mirror(id).health == Health::kCritical && mirror(id).note == "full"));
  commit(Deregister{"n1", "", "disk"});
  CHECK(mirror("n1/a").health == Health::kWarning);
  CHECK(mirror("n1/b").health == Health::kPassing);
}

TEST_CASE_METHOD(CatalogCluster, "an expired TTL check keeps the start of its last output") {
  commit(web("a", {check_for("a")}));
  commit(ReportTtl{kCheckOfA, Health::kWarning, std::string(catalog::kMaxOutputBytes, 'x')});
  pass(seconds(10));
  const std::string output = table().check(kCheckOfA)->output;
  CHECK(output.starts_with("TTL expired (last output before timeout follows): xxx"));
  CHECK(output.size() <= catalog::kMaxOutputBytes);
}

TEST_CASE_METHOD(CatalogCluster, "a TTL check becomes critical one TTL after its last report") {
  commit(web("a", {check_for("a")}));
  CHECK(pass(seconds(9)).events.empty());
  commit(ReportTtl{kCheckOfA});
  CHECK(std::get<ClusterTime>(*table().next_deadline()) == seconds(19));
  CHECK(pass(milliseconds(9999)).events.empty());
  check_checkpoint();
  pass(milliseconds(1));
  CHECK(table().check(kCheckOfA)->output == "TTL expired");
  CHECK(mirror("n1/a").health == Health::kCritical);
  CHECK_FALSE(mirror("n1/a").removed);
  CHECK(table().next_deadline() == nullptr);
  commit(ReportTtl{kCheckOfA});
  CHECK(mirror("n1/a").health == Health::kPassing);
}

TEST_CASE_METHOD(CatalogCluster, "a TTL report needs a check that has a TTL") {
  CHECK(code_of(edit(ReportTtl{kCheckOfA})) == Errc::kInstanceNotFound);
  commit(web("a", {check_for("a", Kind::kHttp)}));
  CHECK(code_of(edit(ReportTtl{kCheckOfA})) == Errc::kNotHolder);
}

TEST_CASE_METHOD(CatalogCluster, "a probe result is ignored if its check has changed since the run started") {
  catalog::Check check = check_for("a", Kind::kHttp);
  const Revision before = revision_of(commit(web("a", {check})));
  check.probe.target = "http://10.0.0.1/new";
  const Revision after = revision_of(commit(web("a", {check})));
  CHECK(commit(catalog::ReportProbes{{{kCheckOfA, before, Health::kCritical}}}).events.empty());
  commit(catalog::ReportProbes{{{{"n1", "missing"}, after}, {kCheckOfA, after, Health::kCritical}}});
  CHECK(mirror("n1/a").health == Health::kCritical);
}

// --- Indexes

TEST_CASE_METHOD(CatalogCluster, "a heartbeat takes no revision, even if its output is new") {
  const Revision registered = revision_of(commit(web("a", {check_for("a")})));
  const auto indexes = table().rows().indexes.all();
  now += seconds(1);
  const Applied heartbeat = commit(ReportTtl{kCheckOfA, Health::kPassing, "load 0.3"});
  CHECK(heartbeat.events.empty());
  CHECK(machine.revision() == registered);
  CHECK(table().rows().indexes.all() == indexes);
  CHECK(table().check(kCheckOfA)->output == "load 0.3");
  check_checkpoint();
}

TEST_CASE_METHOD(CatalogCluster, "a status raises the indexes of its service, its node and all checks only") {
  CHECK(topics_of(commit(web("a", {check_for("a")}))) == Names{"N", "c", "l", "nn1", "sweb"});
  Register mail = web("m", {}, "n2");
  mail.service.front().name = "Mail";
  const Revision registered = revision_of(commit(mail));
  const Applied failed = commit(ReportTtl{kCheckOfA, Health::kCritical});
  CHECK(topics_of(failed) == Names{"c", "nn1", "sweb"});
  CHECK(table().index(Topic::kService, "web") == revision_of(failed));
  CHECK(table().index(Topic::kService, "mail") == registered);
  CHECK(table().index(Topic::kServiceNames) == registered);
  CHECK(table().index(Topic::kNodes) == registered);
}

TEST_CASE_METHOD(CatalogCluster, "a removal raises an index, and removed names leave no rows behind") {
  commit(web("a"));
  commit(web("b"));
  const Revision first = revision_of(commit(Deregister{"n1", "a"}));
  CHECK(table().index(Topic::kService, "web") == first);
  CHECK_FALSE(table().index(Topic::kEmptyServices));
  const Revision last = revision_of(commit(Deregister{"n1", "b"}));
  for (const Topic topic : {Topic::kEmptyServices, Topic::kServiceNames, Topic::kNodes, Topic::kDepartures})
    CHECK(table().index(topic) == last);
  CHECK_FALSE(table().index(Topic::kService, "web"));
  CHECK_FALSE(table().index(Topic::kNode, "n1"));
}

TEST_CASE_METHOD(CatalogCluster, "native instances raise the indexes only after the catalog's first change") {
  const LeaseId lease = grant();
  register_instance("web", "early", lease);
  CHECK(table().rows().indexes.all().empty());
  const Revision start = revision_of(commit(web("a")));
  CHECK(table().index(Topic::kStart) == start);

  const Revision added = revision_of(register_instance("web", "late", lease));
  const Revision marked = revision_of(apply(MarkInstance{"web", "late", Health::kCritical}));
  CHECK(table().index(Topic::kServiceNames) == added);
  CHECK(table().index(Topic::kChecks) == marked);
  apply(RevokeLease{lease});
  CHECK(table().index(Topic::kService, "web") == machine.revision());
  CHECK(table().index(Topic::kServiceNames) == machine.revision());
}

// --- Maintenance and operators

TEST_CASE_METHOD(CatalogCluster,
                 "maintenance is a critical check in the catalog and a flag in the registry") {
  commit(web("a"));
  commit(web("b"));
  const bool is_of_node = GENERATE(false, true);
  Maintain maintenance{agent(), is_of_node ? "" : "a", true, "upgrade"};
  const catalog::Key key{"n1", is_of_node ? "_node_maintenance" : "_service_maintenance:a"};
  commit(maintenance);
  CHECK((table().check(key)->status == Health::kCritical && table().check(key)->notes == "upgrade"));
  CHECK((mirror("n1/a").maintenance && mirror("n1/a").health == Health::kPassing));
  CHECK(mirror("n1/b").maintenance == is_of_node);
  CHECK(commit(maintenance).events.empty());
  CHECK(commit(web("a")).events.empty());

  maintenance.is_enabled = false;
  commit(maintenance);
  CHECK_FALSE(table().check(key));
  CHECK_FALSE(mirror("n1/a").maintenance);
  CHECK(code_of(edit(Maintain{agent(), "missing", true})) == Errc::kInstanceNotFound);
}

TEST_CASE_METHOD(CatalogCluster, "a client cannot clear an operator's maintenance flag") {
  commit(web("a"));
  REQUIRE(apply(SetMaintenance{"web", "n1/a", true}).reply);
  commit(Maintain{agent(), "a", true});
  commit(Maintain{agent(), "a", false});
  CHECK(mirror("n1/a").maintenance);
  commit(Deregister{"n1", "a"});
  commit(web("a"));
  CHECK(mirror("n1/a").maintenance);
}

TEST_CASE_METHOD(CatalogCluster, "an operator ends the maintenance of a service, but not that of its node") {
  commit(web("a"));
  commit(Maintain{agent(), "a", true});
  const bool is_node_in_maintenance = GENERATE(false, true);
  commit(Maintain{agent(), "", is_node_in_maintenance});
  REQUIRE(apply(SetMaintenance{"web", "n1/a", false}).reply);
  CHECK(table().checks_of({"n1", "a"}).empty());
  CHECK(mirror("n1/a").maintenance == is_node_in_maintenance);
}

TEST_CASE_METHOD(CatalogCluster, "an operator can deregister a service of the catalog, but cannot mark it") {
  commit(web("a", {check_for("a")}));
  const LeaseId session = open_session({.service_checks = {"service:a"}});
  CHECK(code_of(apply(MarkInstance{"web", "n1/a", Health::kCritical})) == Errc::kInvalidArgument);
  CHECK(code_of(register_instance("web", "n1/a", grant())) == Errc::kInvalidArgument);
  REQUIRE(apply(DeregisterInstance{"web", "n1/a", {}}).reply);
  CHECK(table().memory_bytes() == 0);
  CHECK(machine.registry().all().empty());
  CHECK(machine.leases().find(session) == nullptr);
  commit(web("a"));
  CHECK_FALSE(mirror("n1/a").removed);
}

}  // namespace holdfast::state
