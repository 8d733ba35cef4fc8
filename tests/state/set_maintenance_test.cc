#include "state/operations/set_maintenance.h"

#include "tests/catch.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {

TEST_CASE("an operator takes an instance out of rotation and puts it back, without its lease") {
  ClusterOfOne cluster;
  const LeaseId owner = cluster.grant();
  const Revision registered = revision_of(cluster.register_instance("web", "web-1", owner));
  CHECK(code_of(cluster.apply(SetMaintenance{"web", "web-1", true})) == Errc::kNotEnabled);
  cluster.apply(RaiseFeatureLevel{level::kSecondRelease});

  const Applied out = cluster.apply(SetMaintenance{"web", "web-1", true});
  CHECK(revision_of(out) == registered.next());
  REQUIRE(out.events.size() == 1);
  const auto& change = out.events.instances.at(0);
  CHECK((!change.removed && change.instance.maintenance && change.instance.lease == owner));
  CHECK(cluster.machine.registry().resolve("web", {{}, {}, true}).empty());

  const Applied again = cluster.apply(SetMaintenance{"web", "web-1", true});
  CHECK(revision_of(again) == registered.next());
  CHECK(again.events.empty());

  CHECK(revision_of(cluster.apply(SetMaintenance{"web", "web-1", false})) == registered.next().next());
  CHECK(cluster.machine.registry().resolve("web", {{}, {}, true}).size() == 1);

  // At this level the owner's word counts when it registers again, and its lease still ends the instance.
  cluster.apply(SetMaintenance{"web", "web-1", true});
  cluster.register_instance("web", "web-1", owner);
  CHECK_FALSE(cluster.machine.registry().find("web", "web-1")->maintenance);
  cluster.apply(SetMaintenance{"web", "web-1", true});
  cluster.apply(RevokeLease{owner});
  CHECK(code_of(cluster.apply(SetMaintenance{"web", "web-1", true})) == Errc::kServiceNotFound);
}

TEST_CASE("maintenance of what is not registered is refused as its removal is") {
  ClusterOfOne cluster;
  cluster.apply(RaiseFeatureLevel{level::kSecondRelease});
  cluster.register_instance("web", "web-1", cluster.grant());
  const Revision before = cluster.machine.revision();
  CHECK(code_of(cluster.apply(SetMaintenance{"api", "web-1", true})) == Errc::kServiceNotFound);
  CHECK(code_of(cluster.apply(SetMaintenance{"web", "web-2", true})) == Errc::kInstanceNotFound);
  CHECK(cluster.machine.revision() == before);
}

TEST_CASE("from the third release's level on maintenance stays when the owner registers again") {
  ClusterOfOne cluster;
  cluster.apply(RaiseFeatureLevel{level::kSecondRelease});
  cluster.register_instance("web", "web-1", cluster.grant());
  cluster.register_instance("web", "web-2", cluster.grant());
  cluster.apply(SetMaintenance{"web", "web-1", true});
  cluster.apply(RaiseFeatureLevel{level::kThirdRelease});
  cluster.apply(SetMaintenance{"web", "web-2", true});
  const auto in_maintenance = [&](const char* id) {
    return cluster.machine.registry().find("web", id)->maintenance;
  };
  CHECK(in_maintenance("web-1"));
  for (const char* id : {"web-1", "web-2"}) cluster.register_instance("web", id, cluster.grant());
  CHECK_FALSE(in_maintenance("web-1"));  // set by the old rule
  CHECK(in_maintenance("web-2"));
}

}  // namespace holdfast::state
