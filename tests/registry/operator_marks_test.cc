#include "registry/operator_marks.h"

#include <string>

#include "registry/registry_table.h"
#include "tests/catch.h"

using namespace holdfast;
using namespace holdfast::registry;

namespace {

constexpr ClusterTime kWeek = std::chrono::hours(7 * 24);

/// A registry that an operator looks after.
struct Operated {
  RegistryTable table;
  std::vector<Change> changes;
  Moment at{Revision(1), ClusterTime(0), true};

  void add(const std::string& id, LeaseId lease, bool maintenance = false) {
    Instance instance;
    instance.id = id;
    instance.lease = lease;
    instance.maintenance = maintenance;
    at.revision = at.revision.next();
    table.put("web", instance, at, changes);
  }
  void end(LeaseId lease) { table.end_lease(lease, 100, at, changes); }
  Result<void> maintenance(const std::string& id, bool on) {
    at.revision = at.revision.next();
    return table.set_maintenance("web", id, on, at, changes);
  }
  Result<void> remove(const std::string& id, LeaseId lease = {}) {
    at.revision = at.revision.next();
    return table.remove("web", id, lease, at, changes);
  }
  bool in_maintenance(const std::string& id) const { return table.find("web", id)->maintenance; }
};

}  // namespace

TEST_CASE("maintenance stays when the owner registers again, after its lease or its end") {
  Operated web;
  web.add("1", LeaseId(1));
  REQUIRE(web.maintenance("1", true));
  web.add("1", LeaseId(2));
  CHECK(web.in_maintenance("1"));
  CHECK(web.changes.back().kept_out);
  web.end(LeaseId(2));
  web.add("1", LeaseId(3));
  CHECK(web.in_maintenance("1"));
  REQUIRE(web.remove("1", LeaseId(3)));
  web.add("1", LeaseId(4));
  CHECK(web.in_maintenance("1"));

  REQUIRE(web.maintenance("1", false));
  CHECK_FALSE(web.in_maintenance("1"));
  web.add("1", LeaseId(5));
  CHECK_FALSE(web.in_maintenance("1"));
}

TEST_CASE("maintenance off clears the owner's flag, too") {
  Operated web;
  web.add("1", LeaseId(1), true);
  REQUIRE(web.maintenance("1", true));
  REQUIRE(web.maintenance("1", false));
  CHECK_FALSE(web.in_maintenance("1"));
}

TEST_CASE("maintenance is set and cleared while the instance is away, but not of one that never was") {
  Operated web;
  CHECK(web.maintenance("1", true).error().code == Errc::kServiceNotFound);
  web.add("1", LeaseId(1));
  web.add("2", LeaseId(2));
  CHECK(web.maintenance("3", true).error().code == Errc::kInstanceNotFound);
  web.end(LeaseId(1));
  REQUIRE(web.maintenance("1", true));
  web.add("1", LeaseId(3));
  CHECK(web.in_maintenance("1"));
  web.end(LeaseId(3));
  REQUIRE(web.maintenance("1", false));
  web.add("1", LeaseId(4));
  CHECK_FALSE(web.in_maintenance("1"));
}

TEST_CASE("maintenance ends after a week without the instance, however long that was registered") {
  Operated web;
  web.add("1", LeaseId(1));
  REQUIRE(web.maintenance("1", true));
  web.at.time += 3 * kWeek;
  web.end(LeaseId(1));
  web.at.time += kWeek - ClusterTime(1);
  web.add("1", LeaseId(2));
  CHECK(web.in_maintenance("1"));
  web.end(LeaseId(2));
  web.at.time += kWeek;
  CHECK(web.maintenance("1", true).error().code == Errc::kServiceNotFound);
  web.add("1", LeaseId(3));
  CHECK_FALSE(web.in_maintenance("1"));
  CHECK(web.table.marks().flags().empty());
}

TEST_CASE("an operator's removal ends the maintenance, also of an instance that is away") {
  Operated web;
  web.add("1", LeaseId(1));
  REQUIRE(web.maintenance("1", true));
  REQUIRE(web.remove("1"));
  web.add("1", LeaseId(2));
  CHECK_FALSE(web.in_maintenance("1"));

  REQUIRE(web.maintenance("1", true));
  web.end(LeaseId(2));
  REQUIRE(web.remove("1"));
  CHECK(web.remove("1").error().code == Errc::kServiceNotFound);
  web.add("1", LeaseId(3));
  CHECK_FALSE(web.in_maintenance("1"));
}

TEST_CASE("an operator's removal is remembered for a week, over those of owners") {
  Operated web;
  const InstanceKey key("web", "1");
  web.add("1", LeaseId(1));
  const Revision registered = web.at.revision;
  REQUIRE(web.remove("1", LeaseId(1)));
  CHECK_FALSE(web.table.marks().is_deregistered_after(key, registered, web.at.time));
  web.add("1", LeaseId(2));
  REQUIRE(web.remove("1"));
  const Revision removed = web.at.revision;
  web.add("1", LeaseId(3));
  REQUIRE(web.remove("1", LeaseId(3)));
  CHECK(web.table.marks().is_deregistered_after(key, registered, web.at.time));
  CHECK_FALSE(web.table.marks().is_deregistered_after(key, removed, web.at.time));
  CHECK_FALSE(web.table.marks().is_deregistered_after(key, registered, web.at.time + kWeek));
}

TEST_CASE("what is remembered of instances is bounded") {
  OperatorMarks marks;
  const auto key = [](std::size_t number) { return InstanceKey("web", std::to_string(number)); };
  for (std::size_t i = 0; i < OperatorMarks::kMaxMaintenanceFlags; ++i) {
    REQUIRE(marks.set_maintenance(key(i), i != 0, ClusterTime(0)));
    marks.disappear(key(i), {ClusterTime(static_cast<std::int64_t>(i)), {}});
  }
  const std::size_t next = OperatorMarks::kMaxMaintenanceFlags;
  CHECK(marks.set_maintenance(key(next), true, ClusterTime(9)).error().code == Errc::kLimitExceeded);
  CHECK(marks.set_maintenance(key(1), true, ClusterTime(9)));
  CHECK(marks.set_maintenance(key(next), true, kWeek));  // the first has ended

  marks.disappear(key(next), {ClusterTime(static_cast<std::int64_t>(next)), {}});
  CHECK(marks.departures().size() == OperatorMarks::kMostDepartures);
  CHECK_FALSE(marks.was_there(key(0), ClusterTime(0)));
  CHECK(marks.was_there(key(1), ClusterTime(1)));
}
