#include <string>
#include <vector>

#include "registry/registry_table.h"
#include "tests/catch.h"

namespace holdfast::registry {
namespace {

using std::chrono::seconds;

/// "pay" has one instance, and other services register its address.
struct ReusedAddress {
  static constexpr seconds kTtl{10};

  Moment next() {
    changes.clear();
    revision = revision.next();
    return {.revision = revision,
            .time = now,
            .is_lasting = true,
            .wall_time = WallTime(1'000'000) + now,
            .has_health = true,
            .has_routing = true,
            .tracks_addresses = has_rule};
  }
  LeaseId add(const std::string& service, const std::string& host = "pod", std::uint16_t port = 80) {
    Instance instance;
    instance.id = "one";
    instance.address = host;
    instance.port = port;
    instance.lease = LeaseId(++leases);
    table.put(service, instance, next(), changes);
    return instance.lease;
  }
  void expire(LeaseId lease) { table.end_lease(lease, 100, next(), changes, kTtl); }
  bool has_last_known(const std::string& service = "pay") const { return !table.lost(service).empty(); }

  RegistryTable table;
  std::vector<Change> changes;
  Revision revision;
  ClusterTime now{0};
  std::uint64_t leases = 0;
  bool has_rule = true;
};

}  // namespace

TEST_CASE_METHOD(ReusedAddress, "a last known instance is dropped when another service takes its address") {
  has_rule = GENERATE(false, true);
  expire(add("pay"));
  add("other host", "pod2");
  add("other port", "pod", 81);
  CHECK(has_last_known());
  const LeaseId successor = add("reviews", "POD");
  CHECK(has_last_known() != has_rule);
  CHECK(changes.front().service == (has_rule ? "pay" : "reviews"));
  CHECK(table.marks().had_passed({"pay", "one"}, now));

  expire(successor);
  CHECK(has_last_known() != has_rule);
  expire(add("pay"));
  CHECK(has_last_known());
  CHECK(has_last_known("reviews") != has_rule);
}

TEST_CASE_METHOD(ReusedAddress, "an address can be taken before the lease of its instance expires") {
  const LeaseId pay = add("pay");
  const auto [taken, expired, is_kept] = GENERATE(Catch::Generators::table<int, int, bool>({
      {60, 65, false},  // during the last TTL
      {60, 71, true},   // "pay" renewed its lease afterward
      {1, 10, true},    // both started together
  }));
  now = seconds(taken);
  add("reviews");
  now = seconds(expired);
  expire(pay);
  CHECK(has_last_known() == is_kept);
}

TEST_CASE_METHOD(ReusedAddress, "a service that shared the address does not drop a last known instance") {
  const LeaseId pay = add("pay");
  const LeaseId admin = add("admin");
  now = seconds(60);
  expire(pay);
  SECTION("while it is registered") {}
  SECTION("after its own lease expired") { expire(admin); }
  SECTION("after a restart") { REQUIRE(table.remove("admin", "one", admin, next(), changes)); }
  add("admin");
  CHECK(has_last_known());
}

TEST_CASE_METHOD(ReusedAddress, "instances without a port have no address to take") {
  expire(add("pay", "pod", 0));
  add("reviews", "pod", 0);
  CHECK(has_last_known());
}

TEST_CASE_METHOD(ReusedAddress, "a maximum age drops lost instances, and leaves those that have returned") {
  expire(add("back", "pod2"));
  add("back", "pod2");
  now = seconds(5);
  expire(add("pay"));
  table.drop_lost(seconds(4), 100, next(), changes);
  CHECK(changes.empty());
  CHECK(table.marks().oldest_loss() == seconds(5));
  CHECK(has_last_known());
  table.drop_lost(seconds(5), 100, next(), changes);
  CHECK(changes.size() == 1);
  CHECK_FALSE(has_last_known());
  CHECK_FALSE(table.marks().oldest_loss());
}

}  // namespace holdfast::registry
