#include <cstdint>
#include <string>

#include "tests/catch.h"
#include "tests/node/watched_machine.h"

namespace holdfast::node {
namespace {

struct WatchedClaims : WatchedMachine {
  static constexpr lock::ClaimGroup kGroup = 7;
  static constexpr std::uint64_t kAttempt = (std::uint64_t{kGroup} << 32) + 1;
  static constexpr std::uint64_t kAttemptOfNextGroup = (std::uint64_t{kGroup + 1} << 32) + 1;

  Revision publish(const state::Applied& applied) {
    REQUIRE(applied.reply);
    hub.on_events(applied.events);
    return machine.revision();
  }
  Revision enqueue(const std::string& name, LeaseId lease, std::uint64_t attempt = kAttempt) {
    return publish(acquire(name, lease, true, attempt));
  }
  static std::string summary(const ClaimsBatch& batch) {
    std::string text = batch.snapshot ? "snapshot" : "changes";
    for (const ClaimReport& claim : batch.claims) {
      text += " " + claim.lock + "=";
      text +=
          claim.token ? std::to_string(claim.token->value()) : std::string(name_of(claim.token.error().code));
    }
    return text;
  }
  std::string next() { return summary(hub.take_claims(watch)); }

  const LeaseId first = grant();
  const LeaseId second = grant();
  const WatchId watch = hub.open_claims(kGroup, sink);
};

TEST_CASE_METHOD(WatchedClaims, "a snapshot lists only the holders and waiters of its group") {
  enqueue("b", first, 1);
  enqueue("a", second);
  enqueue("b", second);
  enqueue("c", second, kAttemptOfNextGroup);
  CHECK(next() == "snapshot a=2 b=0");
}

TEST_CASE_METHOD(WatchedClaims, "only a claim that leaves its queue is reported after the snapshot") {
  CHECK(next() == "snapshot");
  enqueue("a", first);
  enqueue("a", second);
  publish(apply(lock::Downgrade{"a", first, Token(1)}));
  CHECK(next() == "changes");
  publish(apply(state::ReleaseLock{"a", Token(2)}));
  CHECK(next() == "changes a=3");
}

TEST_CASE_METHOD(WatchedClaims, "every report from before an enqueue has a lower revision") {
  enqueue("a", first);
  const Revision snapshot = hub.take_claims(watch).snapshot.value_or(Revision(UINT64_MAX));
  CHECK(snapshot < enqueue("a", second));
  publish(apply(state::CancelAcquire{"a", second, kAttempt}));
  const Revision queued_again = enqueue("a", second);
  publish(apply(state::ReleaseLock{"a", Token(1)}));
  const ClaimsBatch batch = hub.take_claims(watch);
  REQUIRE(summary(batch) == "changes a=cancelled a=2");
  CHECK(batch.claims[0].revision < queued_again);
  CHECK(batch.claims[1].revision > queued_again);
}

TEST_CASE_METHOD(WatchedClaims, "a newer attempt moves a holder or a waiter to its own group") {
  const lock::ClaimGroups& groups = machine.locks().groups();
  for (const LeaseId lease : {first, second}) {
    enqueue("a", lease);
    enqueue("a", lease, kAttemptOfNextGroup);
  }
  CHECK(groups.leases(kGroup).empty());
  CHECK(groups.leases(kGroup + 1).size() == 2);
  apply(state::EndLeases{{first, second}});
  CHECK(groups.leases(kGroup + 1).empty());
}

TEST_CASE_METHOD(WatchedClaims, "a watch of claims whose queue overflows starts again with a snapshot") {
  Bounds bounds;
  bounds.watch_queue_bytes = 1;
  WatchHub small(machine, checkpoints, loop, bounds);
  const WatchId slow = small.open_claims(kGroup, sink);
  CHECK(summary(small.take_claims(slow)) == "snapshot");
  enqueue("a", first);
  enqueue("a", second);
  small.on_events(apply(state::ReleaseLock{"a", Token(1)}).events);
  Held held;
  small.count(held);
  CHECK(held.largest_watch_queue_bytes == 0);
  CHECK(summary(small.take_claims(slow)) == "snapshot a=2");
}

}  // namespace
}  // namespace holdfast::node
