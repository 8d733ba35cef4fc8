#include "tests/catch.h"
#include "tests/state/catalog_cluster.h"

namespace holdfast::state {
namespace {

using namespace std::chrono_literals;

/// A catalog in which deployment jobs register the instance "db-1" at 10.1.0.9:5432.
struct SharedCatalog : CatalogCluster {
  using Kind = catalog::Check::Kind;

  void upgrade() { apply(RaiseFeatureLevel{level::kSharedCatalog}); }
  static catalog::Register db(const std::string& node,
                              std::vector<catalog::Check> checks = {check_for("db-1")},
                              const std::string& address = "10.1.0.9") {
    return {
        agent(node), {{.id = "db-1", .name = "web", .address = address, .port = 5432}}, std::move(checks)};
  }
  static catalog::Check probe(const std::string& target, const std::string& origin) {
    catalog::Check check = check_for("db-1", Kind::kTcp);
    check.probe = {.target = target, .origin = origin, .is_local = origin == "127.0.0.1"};
    return check;
  }
  std::size_t instances() const { return machine.registry().all().size(); }
  catalog::Shared<catalog::Check> stored() const { return table().check({"n1", "service:db-1"}); }
};

TEST_CASE("an instance that three agents register is stored once, and each agent can use it") {
  SharedCatalog cluster;
  cluster.upgrade();
  for (const char* node : {"n1", "n2", "n3"}) cluster.commit(SharedCatalog::db(node));
  CHECK(cluster.instances() == 1);
  const LeaseId session = cluster.open_session({.node = "n3", .service_checks = {"service:db-1"}});
  cluster.check_checkpoint();

  cluster.commit(catalog::Maintain{CatalogCluster::agent("n2"), "db-1", true});
  CHECK(cluster.mirror("n1/db-1").maintenance);
  cluster.commit(catalog::ReportTtl{{"n2", "service:db-1"}, catalog::Health::kCritical});
  CHECK(cluster.mirror("n1/db-1").health == catalog::Health::kCritical);
  CHECK_FALSE(cluster.machine.leases().is_live(session));

  CHECK(cluster.edit(catalog::Deregister{"n4", "db-1", {}, true}).reply.error().code ==
        Errc::kInstanceNotFound);
  CHECK(cluster.instances() == 1);
  cluster.commit(catalog::Deregister{"n3", "db-1", {}, true});
  CHECK(cluster.instances() == 0);
  CHECK(cluster.table().rows().nodes.all().empty());
}

TEST_CASE(
    "a new port keeps the hosts and the sessions of an instance, and a new address is another instance") {
  SharedCatalog cluster;
  cluster.upgrade();
  for (const char* node : {"n1", "n2", "n3"}) cluster.commit(SharedCatalog::db(node));
  const LeaseId session = cluster.open_session({.node = "n3", .service_checks = {"service:db-1"}});
  catalog::Register moved = SharedCatalog::db("n2");
  moved.service.front().port = 5433;
  cluster.commit(moved);
  CHECK(cluster.instances() == 1);
  CHECK(cluster.mirror("n1/db-1").port == 5433);
  CHECK(cluster.machine.leases().is_live(session));

  cluster.commit(catalog::ReportTtl{{"n3", "service:db-1"}, catalog::Health::kCritical});
  cluster.commit(SharedCatalog::db("n2", {}, "10.1.0.8"));
  CHECK(cluster.mirror("n1/db-1").address == "10.1.0.9");
  CHECK(cluster.mirror("n2/db-1").address == "10.1.0.8");
}

TEST_CASE("a shared instance is in maintenance for exactly as long as its host") {
  SharedCatalog cluster;
  cluster.upgrade();
  for (const char* node : {"n1", "n2"}) cluster.commit(SharedCatalog::db(node, {}, "10.0.0.2"));
  cluster.commit(catalog::Maintain{CatalogCluster::agent("n2"), {}, true});
  catalog::Register deployment = SharedCatalog::db("n1", {}, "10.0.0.2");
  deployment.service.front().port = 5433;
  deployment.replaces_checks = true;
  cluster.commit(deployment);
  CHECK_FALSE(cluster.edit(catalog::Deregister{"n1", {}, "_node_maintenance:db-1", true}).reply);
  CHECK(cluster.mirror("n1/db-1").maintenance);

  SECTION("the maintenance ends") {
    cluster.commit(catalog::Maintain{CatalogCluster::agent("n2"), {}, false});
  }
  SECTION("its check is removed") {
    cluster.commit(catalog::Deregister{"n2", {}, "_node_maintenance", true});
  }
  SECTION("the host is removed") { cluster.commit(catalog::Deregister{"n2", {}, {}, false}); }
  SECTION("the host registers another instance") { cluster.commit(SharedCatalog::db("n2")); }
  CHECK_FALSE(cluster.mirror("n1/db-1").maintenance);
  cluster.check_checkpoint();
}

TEST_CASE("the maintenance of an instance's own host applies although another host registered it first") {
  SharedCatalog cluster;
  cluster.upgrade();
  for (const char* node : {"n1", "n2", "n3"}) cluster.commit(SharedCatalog::db(node, {}, "10.0.0.2"));
  cluster.commit(catalog::Maintain{CatalogCluster::agent("n3"), {}, true});
  CHECK_FALSE(cluster.mirror("n1/db-1").maintenance);
  for (const bool is_enabled : {true, false}) {
    cluster.commit(catalog::Maintain{CatalogCluster::agent("n2"), {}, is_enabled});
    CHECK(cluster.mirror("n1/db-1").maintenance == is_enabled);
  }
}

TEST_CASE("the hosts of finished jobs do not displace a host with a session") {
  SharedCatalog cluster;
  cluster.upgrade();
  for (const char* node : {"n1", "n2"}) cluster.commit(SharedCatalog::db(node));
  const LeaseId session = cluster.open_session({.node = "n2", .service_checks = {"service:db-1"}});
  for (int host = 3; host < 100; ++host) cluster.commit(SharedCatalog::db("n" + std::to_string(host)));
  CHECK(cluster.machine.leases().is_live(session));
  CHECK(cluster.table().service({"n1", "db-1"})->other_nodes.size() == catalog::kMaxOtherNodes);
}

// The second registration canceled the deadline, except on members that loaded a checkpoint afterwards.
TEST_CASE("an unreachable instance is unlisted on time although another agent registers it") {
  SharedCatalog cluster;
  cluster.upgrade();
  cluster.commit(CatalogCluster::web("other", {}, "n3"));
  const catalog::Check probe = SharedCatalog::probe("10.1.0.9:5432", "10.0.0.1");
  cluster.commit(SharedCatalog::db("n1", {probe}));
  cluster.commit(catalog::ReportProbes{
      {{{"n1", probe.id}, cluster.stored()->revisions.modified, catalog::Health::kCritical, "", 1min}}});
  cluster.commit(SharedCatalog::db("n2", {probe}));
  cluster.pass(1min);
  CHECK(cluster.table().service({"n1", "db-1"})->unlisted_since);
}

TEST_CASE("equal IDs stay separate if their addresses differ or belong to each host") {
  for (const std::string address : {"", "127.0.0.1", "::1", "localhost", "/run/db.sock", "10.1.0.8"}) {
    SharedCatalog cluster;
    cluster.upgrade();
    cluster.commit(SharedCatalog::db("n1", {}, address == "10.1.0.8" ? "10.1.0.7" : address));
    cluster.commit(SharedCatalog::db("n2", {}, address));
    cluster.commit(catalog::Deregister{"n2", "db-1", {}, true});
    CHECK(cluster.table().service({"n1", "db-1"}));
  }
}

TEST_CASE("copies from before the upgrade are merged unless a session depends on them") {
  SharedCatalog cluster;
  for (const char* node : {"n1", "n2", "n3"}) cluster.commit(SharedCatalog::db(node));
  CHECK(cluster.instances() == 3);
  const LeaseId session = cluster.open_session({.node = "n3", .service_checks = {"service:db-1"}});
  cluster.upgrade();
  for (const char* node : {"n3", "n2", "n1"}) cluster.commit(SharedCatalog::db(node));
  CHECK(cluster.instances() == 2);
  CHECK(cluster.machine.leases().is_live(session));
  cluster.commit(catalog::Deregister{"n2", "db-1", {}, true});
  CHECK(cluster.instances() == 0);
}

TEST_CASE("merging never lets a check call an address that its author could not") {
  SharedCatalog cluster;
  cluster.upgrade();
  const auto origin_after = [&](const char* node, const char* target, const char* origin) {
    cluster.commit(SharedCatalog::db(node, {SharedCatalog::probe(target, origin)}));
    return cluster.stored()->probe.origin;
  };
  CHECK(origin_after("n1", "10.1.0.9:5432", "10.0.0.1") == "10.0.0.1");
  CHECK(origin_after("n9", "10.1.0.9:5432", "10.1.0.9") == "10.1.0.9");
  CHECK(origin_after("n2", "10.1.0.9:5432", "10.0.0.2") == "10.1.0.9");
  CHECK(origin_after("n2", "10.1.0.9:22", "10.0.0.2") == "10.0.0.2");
  CHECK(origin_after("n3", "localhost:22", "127.0.0.1") == "10.0.0.2");
  CHECK_FALSE(cluster.stored()->probe.is_local);
}

TEST_CASE("a check that is written back keeps running, and is not renewed") {
  SharedCatalog cluster;
  cluster.upgrade();
  cluster.commit(SharedCatalog::db("n1"));
  catalog::Register copy =
      SharedCatalog::db("n1", {CatalogCluster::check_for("db-1", SharedCatalog::Kind::kManual)});
  copy.node = {.name = "n1", .address = "10.0.0.1", .is_permanent = true};
  cluster.pass(9s);
  cluster.commit(copy);
  cluster.pass(1s);
  CHECK(cluster.stored()->status == catalog::Health::kCritical);
  cluster.commit(copy);
  CHECK(cluster.stored()->status == catalog::Health::kCritical);
}

TEST_CASE("outages extend a TTL, but at most to twice its length") {
  SharedCatalog cluster;
  cluster.upgrade();
  cluster.commit(SharedCatalog::db("n1"));
  const ClusterTime start = cluster.now;
  const auto passes_at = [&](milliseconds time, milliseconds outage_end) {
    cluster.now = start + time;
    cluster.apply(ExpireChecks{start + outage_end});
    return cluster.stored()->status == catalog::Health::kPassing;
  };
  CHECK(passes_at(10s, 7s));
  cluster.check_checkpoint();
  SECTION("one outage") {
    CHECK(passes_at(16'999ms, 7s));
    CHECK_FALSE(passes_at(17s, 7s));
  }
  SECTION("outages that never end") {
    CHECK(passes_at(19'999ms, 19s));
    CHECK_FALSE(passes_at(20s, 20s));
  }
  SECTION("a report ends the grace period") {
    cluster.now = start + 11s;
    cluster.commit(catalog::ReportTtl{{"n1", "service:db-1"}});
    CHECK_FALSE(passes_at(21s, 7s));
  }
}

}  // namespace
}  // namespace holdfast::state
