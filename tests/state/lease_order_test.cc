#include <string>

#include "lock/judgement.h"
#include "tests/catch.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {
namespace {

using registry::Health;

struct OrderedLease : ClusterOfOne {
  OrderedLease() {
    apply(RaiseFeatureLevel{level::kLeaseOrder});
    lease = grant();
  }
  Applied request(const std::string& name, std::uint64_t sequence, bool queue = true) {
    lock::Acquire acquire{name, lease, lock::Mode::kExclusive, "me", queue, {}, sequence};
    acquire.sequence = sequence;
    return apply(acquire);
  }
  Applied register_as(Health health, std::uint64_t sequence) {
    RegisterInstance request{.service = "web", .instance = {}, .sequence = sequence};
    request.instance.id = "web-1";
    request.instance.health = health;
    request.instance.lease = lease;
    return apply(request);
  }
  Applied report(Health health, std::uint64_t sequence) {
    return apply(MarkInstance{"web", "web-1", health, "", lease, sequence});
  }
  const registry::Instance* instance() const { return machine.registry().find("web", "web-1"); }
  ClaimVerdict judge(ClaimBelief belief) const {
    return lock::judge_claim(machine.locks(), lease, belief, milliseconds(10'000), now);
  }

  LeaseId lease;
};

}  // namespace

TEST_CASE("a sequence number needs feature level 12 and a lease") {
  ClusterOfOne cluster;
  cluster.apply(RaiseFeatureLevel{level::kClocks});
  const Applied granted = cluster.apply(GrantLease{milliseconds(1000)});
  const auto [lease, ttl, reported_level] = std::get<LeaseGranted>(*granted.reply);
  CHECK(reported_level == 0);
  CHECK(code_of(cluster.apply(CancelAcquire{"a", lease, 1, 1})) == Errc::kNotEnabled);
  CHECK(validate(DeregisterInstance{"web", "web-1", {}, 1}).error().code == Errc::kInvalidArgument);
}

TEST_CASE_METHOD(OrderedLease,
                 "a copy of an acquire returns its token, but creates no claim after the release") {
  const Token token = acquired_of(request("a", 1)).token;
  CHECK(acquired_of(request("a", 1)).token == token);
  REQUIRE(apply(ReleaseLock{"a", token}).reply);
  CHECK(code_of(request("a", 1)) == Errc::kLeaseNotFound);
  const Token next = acquired_of(request("b", 2)).token;
  CHECK(code_of(request("a", 1)) == Errc::kCancelled);
  CHECK(machine.locks().find("a") == nullptr);
  CHECK(machine.locks().find_holder("b", next) != nullptr);
}

TEST_CASE_METHOD(OrderedLease, "a repeated release differs from the release of a lost lock") {
  const Token released = acquired_of(request("a", 1)).token;
  apply(ReleaseLock{"a", released});
  const Token lost = acquired_of(request("a", 2)).token;
  apply(RevokeLease{lease});
  CHECK(apply(ReleaseLock{"a", released}).reply.error().reason == Reason::kAlreadyReleased);
  CHECK(apply(ReleaseLock{"a", lost}).reply.error().reason == Reason::kNone);
}

TEST_CASE_METHOD(OrderedLease, "a copy of a finished wait for a run shows that the run is unused") {
  acquire("a", grant());
  lock::Acquire waiter{"a", lease, lock::Mode::kExclusive, "me", true, milliseconds(1), 1};
  waiter.terms.once = "monday";
  waiter.sequence = 1;
  REQUIRE(acquired_of(apply(waiter)).position == 1);
  apply(CancelAcquire{"a", lease, 1, 1});
  CHECK(code_of(apply(waiter)) == Errc::kWaitTimedOut);
}

TEST_CASE_METHOD(OrderedLease, "a rejected or cancelled acquire stays finished") {
  const Token other = acquired_of(acquire("a", grant())).token;
  CHECK(code_of(request("a", 1, false)) == Errc::kLockHeld);
  REQUIRE(apply(ReleaseLock{"a", other}).reply);
  CHECK(code_of(request("a", 1, false)) == Errc::kLockHeld);
  REQUIRE(apply(CancelAcquire{"a", lease, 2, 2}).reply);
  CHECK(code_of(request("a", 2)) == Errc::kLeaseNotFound);
  CHECK(machine.locks().all().empty());
}

TEST_CASE_METHOD(OrderedLease, "a new acquisition inherits neither the token nor the place of an older one") {
  const Token first = acquired_of(request("a", 1)).token;
  acquire("a", grant());
  CHECK(acquired_of(request("a", 2)) == lock::Acquired{Token(), 1});
  CHECK(machine.locks().find("a")->holders.begin()->first > first);
}

TEST_CASE_METHOD(OrderedLease, "a late registration, report or deregistration undoes no newer request") {
  REQUIRE(register_as(Health::kCritical, 1).reply);
  REQUIRE(report(Health::kPassing, 3).reply);
  CHECK(code_of(report(Health::kCritical, 2)) == Errc::kCancelled);
  CHECK(code_of(register_as(Health::kCritical, 1)) == Errc::kCancelled);
  CHECK(code_of(apply(DeregisterInstance{"web", "web-1", lease, 2})) == Errc::kCancelled);
  CHECK(instance()->health == Health::kPassing);
  REQUIRE(apply(DeregisterInstance{"web", "web-1", lease, 5}).reply);
  CHECK(code_of(register_as(Health::kPassing, 4)) == Errc::kCancelled);
  CHECK(instance() == nullptr);
}

TEST_CASE_METHOD(OrderedLease, "a repeated registration succeeds, but does not undo an operator's change") {
  REQUIRE(register_as(Health::kPassing, 1).reply);
  REQUIRE(apply(MarkInstance{"web", "web-1", Health::kCritical}).reply);
  CHECK(register_as(Health::kPassing, 1).reply);
  CHECK(instance()->health == Health::kCritical);
  REQUIRE(apply(DeregisterInstance{"web", "web-1", {}}).reply);
  CHECK(code_of(register_as(Health::kPassing, 1)) == Errc::kNotHolder);
  CHECK(instance() == nullptr);
}

TEST_CASE_METHOD(OrderedLease, "a renewal's claim is judged by its attempt and its token") {
  const Token other = acquired_of(acquire("a", grant())).token;
  CHECK(judge({1}).status == ClaimStatus::kAbsent);
  request("a", 1);
  CHECK(judge({1}).status == ClaimStatus::kWaiting);
  CHECK(judge({1, other}).status == ClaimStatus::kLost);
  apply(ReleaseLock{"a", other});
  const Token token = other.next();
  CHECK(judge({2, token}).status == ClaimStatus::kLost);

  now += milliseconds(10'000);
  CHECK(judge({1}) == ClaimVerdict{ClaimStatus::kHeld, token});
  now += milliseconds(1);
  CHECK(judge({1}).status == ClaimStatus::kLost);
  CHECK(judge({1, token}) == ClaimVerdict{ClaimStatus::kHeld, token});

  REQUIRE(apply(lock::Downgrade{"a", lease, token}).reply);
  CHECK(judge({1, token}).status == ClaimStatus::kLost);
  CHECK(judge({1, token, true}) == ClaimVerdict{ClaimStatus::kHeld, token.next()});
}

TEST_CASE_METHOD(OrderedLease, "a finished claim is lost if the lease has that claim or an earlier one") {
  const auto finished = [&](std::uint64_t attempt) {
    return judge({.attempt = attempt, .is_finished = true}).status;
  };
  const bool has_to_wait = GENERATE(false, true);
  if (has_to_wait) acquire("a", grant());
  CHECK(finished(2) == ClaimStatus::kAbsent);
  REQUIRE(request("a", 2).reply);
  CHECK(finished(1) == ClaimStatus::kAbsent);
  CHECK(finished(2) == ClaimStatus::kLost);
  CHECK(finished(3) == ClaimStatus::kLost);
}

}  // namespace holdfast::state
