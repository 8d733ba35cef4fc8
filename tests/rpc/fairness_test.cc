#include <string>
#include <utility>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/calls.h"
#include "tests/sanitized.h"

namespace holdfast::test {

TEST_CASE("thousands that wait for a lock through a follower hold up nobody else there") {
  constexpr std::uint64_t kWaiting = kSanitized ? 300 : 3'000;
  Cluster cluster(3, {}, milliseconds(5000));
  auto through = cluster.connect(cluster.follower());
  auto leases = through.leasesRequest().send().getLeases();
  auto locks = through.locksRequest().send().getLocks();
  const LeaseId holder = grant(cluster, leases, milliseconds(600'000));
  const LeaseId waiter = grant(cluster, leases, milliseconds(600'000));
  std::vector<kj::Promise<void>> waiting;
  for (std::uint64_t i = 0; i < kWaiting; ++i) {
    const std::string lock = "l" + std::to_string(i);
    REQUIRE(error_of(cluster.call(acquire_request(locks, lock, holder, true))));
    waiting.push_back(acquire_request(locks, lock, waiter, true).send().ignoreResult());
  }
  put(cluster, through.configRequest().send().getConfig(), "a", "1");
  auto revoke = leases.revokeRequest();
  revoke.setLease(holder.value());
  REQUIRE(error_of(cluster.call(revoke)));
  for (auto& granted : waiting) cluster.wait(kj::mv(granted));
}

TEST_CASE("one entry of many keys is read with their number, and without a walk over them") {
  Cluster cluster;
  auto config = cluster.connect(cluster.leader()).configRequest().send().getConfig();
  for (int i = 0; i < 3'000; ++i) put(cluster, config, "k" + std::to_string(i), "v");
  auto request = get_request(config, "k", "l");
  request.getGet().setLimit(1);
  auto results = cluster.call(request);
  REQUIRE(error_of(results));
  const auto page = results.getOutcome().getOk();
  CHECK(page.getCount() == 3'000);
  CHECK(page.getEntries().size() == 1);
  CHECK(page.getMore());
}

}  // namespace holdfast::test
