#include <string>
#include <vector>

#include "registry/registry_table.h"
#include "tests/catch.h"

namespace holdfast::registry {
namespace {

using Ids = std::vector<std::string>;
using std::chrono::seconds;

const LeaseId kOwn(1);
const Check kTtl{.kind = Check::Kind::kTtl, .interval = seconds(10)};
const Check kRemovedLater{.kind = Check::Kind::kTcp, .remove_after = seconds(30)};

/// The service "web", at the level that has health.
struct CheckedService {
  Moment next() {
    changes.clear();
    revision = revision.next();
    return {revision, now, true, WallTime(1'000'000) + now, has_health, has_health && has_routing};
  }
  static Instance instance(const std::string& id, const Check& check = {}, LeaseId lease = kOwn) {
    Instance made;
    made.id = id;
    made.address = "10.0.0.1";
    made.port = 80;
    made.lease = lease;
    made.check = check;
    return made;
  }
  void put(const Instance& one, const std::string& service = "web") {
    table.put(service, one, next(), changes);
  }
  void put_all(const Ids& ids, const Check& check) {
    for (const std::string& id : ids) put(instance(id, check));
  }
  Result<void> try_mark(const std::string& id, Health health, const std::string& note, LeaseId lease) {
    return table.mark({"web", id}, health, note, lease, next(), changes);
  }
  void mark(const std::string& id, Health health, const std::string& note = "") {
    REQUIRE(try_mark(id, health, note, {}));
  }
  void expire_at(ClusterTime time, std::size_t most = 100) {
    now = time;
    table.expire_checks(most, next(), changes);
  }
  void end_lease(LeaseId lease) { table.end_lease(lease, 100, next(), changes); }
  /// "a" is removed, and "b" passes.
  void remove_one() {
    put_all({"a", "b"}, kRemovedLater);
    mark("a", Health::kCritical);
    expire_at(now + seconds(30));
    REQUIRE(listed() == Ids{"b"});
  }
  std::optional<ClusterTime> deadline() const { return table.next_deadline(has_routing); }
  static Instance starting(const std::string& id, LeaseId lease = kOwn) {
    Instance made = instance(id, kRemovedLater, lease);
    made.health = Health::kCritical;
    return made;
  }
  const Instance& row(const std::string& id) const { return table.all().at({"web", id}); }
  Ids listed() const {
    Ids ids;
    const RegistryTable::Snapshot snapshot = table.listed("web");
    for (const auto& one : *snapshot) ids.push_back(one->id);
    return ids;
  }

  RegistryTable table;
  std::vector<Change> changes;
  Revision revision;
  ClusterTime now{0};
  bool has_health = true;
  bool has_routing = true;
};

}  // namespace

TEST_CASE_METHOD(CheckedService, "a mark is a change only if the health or the note is another") {
  put(instance("a"));
  now = seconds(1);
  mark("a", Health::kWarning, "slow");
  CHECK(changes == std::vector<Change>{{false, "web", row("a")}});
  CHECK((row("a").health == Health::kWarning && row("a").note == "slow"));
  CHECK(row("a").mod_revision == revision);

  now = seconds(2);
  const Instance before = row("a");
  mark("a", Health::kWarning, "slow");
  CHECK(changes.empty());
  CHECK(row("a") == before);

  mark("a", Health::kWarning, "slower");
  CHECK(changes.size() == 1);
  CHECK(row("a").health_since == WallTime(1'001'000));
  CHECK(row("a").since == WallTime(1'000'000));
}

TEST_CASE_METHOD(CheckedService, "a process that was replaced does not mark its successor") {
  put(instance("a"));
  put(instance("a", {}, LeaseId(GENERATE(0, 2))));
  CHECK(try_mark("a", Health::kCritical, "", kOwn).error().code == Errc::kNotHolder);
  CHECK(try_mark("b", Health::kCritical, "", {}).error().code == Errc::kInstanceNotFound);
  CHECK(row("a").health == Health::kPassing);
  CHECK(try_mark("a", Health::kCritical, "", row("a").lease));
}

TEST_CASE_METHOD(CheckedService, "an instance is critical a TTL after its last mark, and no sooner") {
  put(instance("a", kTtl));
  CHECK(deadline() == ClusterTime(seconds(10)));
  now = seconds(4);
  SECTION("the same mark") {
    mark("a", Health::kPassing);
    CHECK(changes.empty());
  }
  SECTION("a warning") { mark("a", Health::kWarning); }
  SECTION("a registration") { put(instance("a", kTtl)); }
  expire_at(milliseconds(13'999));
  CHECK(changes.empty());
  expire_at(seconds(14));
  CHECK(changes == std::vector<Change>{{false, "web", row("a")}});
  CHECK((row("a").health == Health::kCritical && row("a").note == "not marked in time"));
  CHECK_FALSE(deadline());
  mark("a", Health::kPassing);
  CHECK(deadline() == ClusterTime(seconds(24)));
  end_lease(kOwn);
  CHECK_FALSE(deadline());
}

TEST_CASE_METHOD(CheckedService, "a TTL that no clock reaches has no deadline") {
  now = seconds(1);
  put(instance("a", {.kind = Check::Kind::kTtl, .interval = milliseconds::max()}));
  CHECK_FALSE(deadline());
}

TEST_CASE_METHOD(CheckedService,
                 "an instance that is critical for too long is not listed until it recovers") {
  put_all({"a", "b"}, kRemovedLater);
  now = seconds(100);
  mark("a", Health::kCritical, "refused");
  now = seconds(110);
  mark("a", Health::kCritical, "timed out");
  expire_at(milliseconds(129'999));
  CHECK(listed() == Ids{"a", "b"});
  expire_at(seconds(130));
  REQUIRE(changes.size() == 1);
  CHECK((changes[0].removed && changes[0].instance.id == "a"));
  CHECK(listed() == Ids{"b"});
  CHECK(table.services().at("web") == 1);
  CHECK(table.resolve("web", {}).size() == 1);
  CHECK(table.resolve("web", {{}, {}, false, {}, "", "", true}).size() == 2);
  CHECK(table.attached_to(kOwn)->size() == 2);

  mark("a", Health::kCritical, "refused");
  CHECK(listed() == Ids{"b"});
  mark("a", GENERATE(Health::kPassing, Health::kWarning));
  CHECK(changes == std::vector<Change>{{false, "web", row("a")}});
  CHECK(listed() == Ids{"a", "b"});
  CHECK_FALSE(deadline());
}

TEST_CASE_METHOD(CheckedService, "an instance without a limit is never removed") {
  put_all({"a", "b"}, {});
  mark("a", Health::kCritical);
  CHECK_FALSE(deadline());
}

TEST_CASE_METHOD(CheckedService, "a removed instance stays away when its owner or an operator changes it") {
  remove_one();
  Instance again = instance("a", kRemovedLater);
  again.health = Health::kCritical;
  again.weight = 2;
  SECTION("its owner") { put(again); }
  SECTION("an operator") { REQUIRE(table.set_maintenance("web", "a", true, next(), changes)); }
  CHECK(changes.at(0).removed);
  CHECK(listed() == Ids{"b"});
  again.lease = LeaseId(2);  // a new process
  put(again);
  CHECK(listed() == Ids{"a", "b"});
  CHECK(deadline() == now + seconds(30));
}

TEST_CASE_METHOD(CheckedService, "a removed instance goes with its lease, or when it is deregistered") {
  remove_one();
  REQUIRE(table.remove("web", "b", kOwn, next(), changes));
  CHECK(table.services().empty());
  SECTION("its lease") { end_lease(kOwn); }
  SECTION("deregistered") { REQUIRE(table.remove("web", "a", {}, next(), changes)); }
  CHECK((table.all().empty() && table.by_lease().empty() && table.services().empty()));
}

TEST_CASE_METHOD(CheckedService, "the time before a removal counts from when the instance has a limit") {
  has_health = false;
  Instance critical = instance("a");
  critical.health = Health::kCritical;
  put(critical);
  put(instance("b"));
  has_health = true;
  now = seconds(1000);
  critical.check = kRemovedLater;
  put(critical);
  CHECK(deadline() == ClusterTime(seconds(1030)));
}

TEST_CASE_METHOD(CheckedService, "overdue instances are removed while one instance in rotation is healthy") {
  put_all({"a", "b", "c"}, kRemovedLater);
  for (const char* id : {"a", "b", "c"}) mark(id, Health::kCritical);
  put(starting("new"));
  CHECK_FALSE(deadline());
  expire_at(seconds(1000));
  CHECK(changes.empty());
  mark("new", GENERATE(Health::kPassing, Health::kWarning));
  expire_at(now);
  CHECK(listed() == Ids{"new"});
}

TEST_CASE_METHOD(CheckedService, "having passed belongs to the process that registered the instance") {
  const bool passes = GENERATE(false, true);
  put(starting("a"));
  if (passes) mark("a", Health::kWarning);
  mark("a", Health::kCritical);
  CHECK(row("a").has_passed == passes);
  SECTION("it registers again under the same lease") {
    Instance moved = starting("a");
    moved.port = 81;
    put(moved);
    CHECK(row("a").has_passed == passes);
  }
  SECTION("it returns after losing its lease") {
    if (GENERATE(false, true)) end_lease(kOwn);
    table.put("web", starting("a", LeaseId(2)), next(), changes, true);
    CHECK(row("a").has_passed == passes);
  }
  SECTION("another process takes its id") {
    if (GENERATE(false, true)) end_lease(kOwn);
    put(starting("a", LeaseId(2)));
    CHECK_FALSE(row("a").has_passed);
  }
}

TEST_CASE_METHOD(CheckedService, "without a lease, having passed belongs to the address and port") {
  Instance database = starting("a", {});
  put(database);
  mark("a", Health::kPassing);
  database.check.failures = 5;
  put(database);
  CHECK((row("a").health == Health::kCritical && row("a").has_passed));
  database.port = 81;
  put(database);
  CHECK_FALSE(row("a").has_passed);
}

TEST_CASE_METHOD(CheckedService, "an identical registration is no change from level 10 on") {
  has_routing = GENERATE(false, true);
  const Instance same = instance("a", GENERATE(Check(), kTtl, kRemovedLater), LeaseId(GENERATE(0, 1)));
  put(same);
  const Revision first = row("a").mod_revision;
  now = seconds(1);
  put(same);
  CHECK(changes.empty() == has_routing);
  CHECK((row("a").mod_revision == first) == has_routing);
  Instance strict = same;
  strict.strict_health = true;
  put(strict);
  CHECK(changes.size() == 1);
}

TEST_CASE_METHOD(CheckedService, "registering again restarts a ttl check only for an instance with a lease") {
  has_routing = GENERATE(false, true);
  const Instance same = instance("a", kTtl, LeaseId(GENERATE(0, 1)));
  put(same);
  now = seconds(4);
  put(same);
  CHECK(deadline() == (same.lease ? seconds(14) : seconds(10)));
}

TEST_CASE_METHOD(CheckedService, "below level 10 every instance counts as having passed") {
  has_routing = false;
  put(starting("a"));
  CHECK(row("a").has_passed);
}

TEST_CASE_METHOD(CheckedService, "below level 10 none is removed while more than half are critical") {
  has_routing = false;
  put_all({"a", "b", "c", "d"}, kRemovedLater);
  for (const char* id : {"a", "b", "c"}) mark(id, Health::kCritical);
  CHECK_FALSE(deadline());
  expire_at(seconds(1000));
  CHECK(changes.empty());
  SECTION("one recovers: half is not more than half") {
    mark("c", Health::kPassing);
    CHECK(deadline() == ClusterTime(seconds(30)));
    expire_at(now);
    CHECK(listed() == Ids{"c", "d"});
  }
  SECTION("another service does not count") {
    for (const char* id : {"x", "y", "z"}) put(instance(id), "mail");
    CHECK_FALSE(deadline());
  }
}

TEST_CASE_METHOD(CheckedService, "the last instance in rotation is not removed") {
  has_routing = GENERATE(false, true);
  put_all({"a", "b", "c"}, kRemovedLater);
  mark("a", Health::kCritical);
  for (const char* id : {"b", "c"}) REQUIRE(table.set_maintenance("web", id, true, next(), changes));
  expire_at(seconds(1000));
  CHECK(listed().size() == 3);
  REQUIRE(table.set_maintenance("web", "c", false, next(), changes));
  expire_at(now);
  CHECK(listed() == Ids{"b", "c"});
}

TEST_CASE_METHOD(CheckedService, "overdue marks count before anything is removed, however many they are") {
  Check check = kTtl;
  check.remove_after = seconds(1);
  put_all({"a", "b", "c", "d"}, check);
  mark("a", Health::kCritical);
  expire_at(seconds(10), 2);
  CHECK(changes.size() == 2);
  expire_at(now, 2);
  CHECK(changes.size() == 1);
  CHECK(listed().size() == 4);
  CHECK_FALSE(deadline());
}

TEST_CASE_METHOD(CheckedService, "an instance without a lease keeps its health while it is checked alike") {
  Instance database = instance("a", kRemovedLater, {});
  put(database);
  CHECK(table.by_lease().empty());
  mark("a", Health::kCritical, "refused");
  database.tags = {"primary"};
  put(database);
  CHECK((row("a").health == Health::kCritical && row("a").note == "refused" && row("a").tags.size() == 1));
  SECTION("another address") { database.address = "10.0.0.2"; }
  SECTION("another port") { database.port = 81; }
  SECTION("another check") { database.check.failures = 5; }
  SECTION("a lease") { database.lease = kOwn; }
  put(database);
  CHECK((row("a").health == Health::kPassing && row("a").note.empty()));
}

TEST_CASE_METHOD(CheckedService,
                 "an instance without a lease outlasts the lease of the one that it replaced") {
  put(instance("a"));
  put(instance("a", {}, {}));
  end_lease(kOwn);
  CHECK(listed() == Ids{"a"});
  REQUIRE(table.remove("web", "a", {}, next(), changes));
  CHECK(table.all().empty());
}

TEST_CASE_METHOD(CheckedService, "an empty service names the instances that went last with their leases") {
  put(instance("long ago", {}, LeaseId(3)));
  put(instance("a"));
  put(instance("b", {}, LeaseId(2)));
  put(instance("x"), "web2");
  end_lease(LeaseId(3));
  now = seconds(100);
  end_lease(kOwn);
  CHECK(table.lost("web").empty());
  now = seconds(103);
  SECTION("all of them") {
    end_lease(LeaseId(2));
    CHECK(table.lost("web") == Ids{"a", "b"});
    put(instance("c", {}, LeaseId(4)));
    CHECK(table.lost("web").empty());
  }
  SECTION("except those in maintenance") {
    end_lease(LeaseId(2));
    REQUIRE(table.set_maintenance("web", "a", true, next(), changes));
    CHECK(table.lost("web") == Ids{"b"});
  }
  SECTION("none, if the last one was deregistered") {
    REQUIRE(table.remove("web", "b", LeaseId(GENERATE(0, 2)), next(), changes));
    CHECK(table.lost("web").empty());
  }
  SECTION("none below the level") {
    has_health = false;
    end_lease(LeaseId(2));
    CHECK(table.lost("web").empty());
  }
}

TEST_CASE_METHOD(CheckedService, "maintenance of a lost instance is a change from level 10 on") {
  has_routing = GENERATE(false, true);
  put_all({"a", "b"}, {});
  end_lease(kOwn);
  for (const bool is_on : {true, false}) {
    REQUIRE(table.set_maintenance("web", "a", is_on, next(), changes));
    CHECK(changes.empty() != has_routing);
    CHECK(table.lost("web") == (is_on ? Ids{"b"} : Ids{"a", "b"}));
    REQUIRE(table.set_maintenance("web", "a", is_on, next(), changes));
    CHECK(changes.empty());
  }
  now = OperatorMarks::kKept;
  CHECK(table.set_maintenance("web", "a", true, next(), changes).has_value() == has_routing);
}

TEST_CASE_METHOD(CheckedService, "an operator can deregister a lost instance from level 10 on") {
  has_routing = GENERATE(false, true);
  put_all({"a", "b"}, {});
  const Revision registered = revision;
  put(instance("c", {}, LeaseId(2)));
  end_lease(kOwn);
  CHECK_FALSE(table.remove("web", "a", kOwn, next(), changes));
  const bool is_flagged = GENERATE(false, true);
  if (is_flagged) REQUIRE(table.set_maintenance("web", "a", true, next(), changes));
  const bool is_empty = GENERATE(false, true);
  if (is_empty) end_lease(LeaseId(2));

  now = seconds(30);
  CHECK(table.remove("web", "a", {}, next(), changes).has_value() == (has_routing || is_flagged));
  CHECK(changes.empty() != has_routing);
  CHECK(table.marks().is_deregistered_after({"web", "a"}, registered, now) == has_routing);
  CHECK_FALSE(table.remove("web", "a", {}, next(), changes));
  end_lease(LeaseId(2));
  CHECK(table.lost("web") == (has_routing ? Ids{"b", "c"} : Ids{"a", "b", "c"}));

  put(instance("a", {}, LeaseId(3)));
  end_lease(LeaseId(3));
  CHECK(table.lost("web") == Ids{"a", "b", "c"});
}

TEST_CASE_METHOD(CheckedService, "a service is found in any letter case while it has a listed instance") {
  for (const char* service : {"web", "Web", "web2", "we"}) put(instance("a"), service);
  CHECK(table.spellings("WEB") == Ids{"Web", "web"});
  REQUIRE(table.remove("Web", "a", {}, next(), changes));
  CHECK(table.spellings("Web") == Ids{"web"});
  CHECK(table.spellings("w").empty());
}

TEST_CASE_METHOD(CheckedService, "all who ask share one list until the service changes, and keep theirs") {
  put(instance("a", kTtl));
  const RegistryTable::Snapshot first = table.listed("web");
  now = seconds(1);
  mark("a", Health::kPassing);
  put(instance("a"), "mail");
  CHECK(table.listed("web") == first);
  mark("a", Health::kWarning);
  CHECK(table.listed("web")->at(0)->health == Health::kWarning);
  CHECK(first->at(0)->health == Health::kPassing);
  end_lease(kOwn);
  CHECK(listed().empty());
}

TEST_CASE_METHOD(CheckedService, "a new list copies only the instances that changed") {
  put_all({"a", "b", "d"}, {});
  const RegistryTable::Snapshot first = table.listed("web");
  mark("b", Health::kWarning);
  put(instance("c"));
  const RegistryTable::Snapshot second = table.listed("web");
  CHECK(listed() == Ids{"a", "b", "c", "d"});
  CHECK(second->at(0) == first->at(0));
  CHECK(second->at(1)->health == Health::kWarning);
  CHECK(second->at(3) == first->at(2));
}

}  // namespace holdfast::registry
