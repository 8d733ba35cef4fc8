#include "client/cpp/session/lease.h"

#include "tests/catch.h"

namespace holdfast::session {
namespace {

using namespace std::chrono_literals;
using State = Lease::State;

Instant at(Duration time) { return Instant(time); }
Lease lease_of(milliseconds ttl) { return {LeaseId(1), ttl, at(0s)}; }
RenewalResult extended(milliseconds ttl) { return {ttl}; }
const RenewalResult kClaimLost{0ms, {ClaimStatus::kLost}};

TEST_CASE("a lease is safe for 90% of its TTL from the sending of the last acknowledged renewal") {
  const milliseconds ttl = GENERATE(100ms, 1000ms, 10'000ms);
  Lease lease = lease_of(ttl);
  CHECK(lease.due() == at(Duration(ttl) / 3));
  lease.attempt_started();
  const Renewal sent = lease.renewal(at(ttl / 2));
  CHECK(lease.due() == kNever);
  CHECK(lease.until() == at(ttl * 9 / 10));
  REQUIRE(lease.answered(sent, extended(ttl), at(ttl * 8 / 10)));
  CHECK(lease.safe_for(at(ttl * 14 / 10 - Duration(1))) == Duration(1));
  CHECK(lease.safe_for(at(ttl * 14 / 10)) == 0s);
  CHECK(lease.due() == at(ttl / 2 + Duration(ttl) / 3));
}

TEST_CASE("a holder is unsafe before the cluster can expire its lease, with both clocks off by 5%") {
  CHECK(lease_of(10s).until().time_since_epoch() * 100 / 95 < Duration(10s) * 100 / 105);
}

TEST_CASE("two members in a row can hang, and the third still renews a lock in time") {
  const milliseconds ttl = GENERATE(100ms, 1000ms, 10'000ms, 3'600'000ms);
  Lease lease = lease_of(ttl);
  lease.guard();
  for (int hung = 0; hung < 2; ++hung) {
    const Instant late = lease.due() + lease.late_after();
    lease.attempt_started();
    lease.attempt_failed(late);
  }
  CHECK(lease.due() < lease.until());
}

TEST_CASE("retries get rarer unless the lease guards a lock") {
  Lease lease = lease_of(12s);
  const bool guards = GENERATE(false, true);
  if (guards) lease.guard();
  for (const milliseconds pause : {250ms, 500ms, 1000ms, 2000ms, 2000ms}) {
    lease.attempt_started();
    lease.attempt_failed(at(4s));
    CHECK(lease.due() == at(4s + (guards ? 250ms : pause)));
  }
}

TEST_CASE("a late response counts from its own request, and a slow link is not late again") {
  Lease lease = lease_of(6s);
  const Renewal first = lease.renewal(at(2s));
  const Renewal second = lease.renewal(at(3s));
  CHECK(lease.late_after() == 1s);
  CHECK(lease.attempt_limit() == 4s);
  REQUIRE(lease.answered(second, extended(6s), at(4200ms)));
  REQUIRE(lease.answered(first, extended(6s), at(4300ms)));
  CHECK(lease.until() == at(8400ms));
  CHECK(lease.late_after() == 1500ms);
}

TEST_CASE("a response revives the lease of a waiter, but not that of a holder") {
  Lease lease = lease_of(1s);
  const bool holds = GENERATE(false, true);
  lease.believe({7, holds ? Token(3) : Token()});
  const Renewal sent = lease.renewal(at(800ms));
  CHECK(lease.answered(sent, extended(1s), at(900ms)).has_value() == !holds);
  CHECK(lease.state() == (holds ? State::kLapsed : State::kRenewing));
}

TEST_CASE("a lost claim ends the lease only if the client still believes the same") {
  Lease lease = lease_of(1s);
  lease.believe({7, Token(3)});
  const Renewal sent = lease.renewal(at(300ms));
  SECTION("the same belief") {
    CHECK_FALSE(lease.answered(sent, kClaimLost, at(310ms)));
    CHECK(lease.state() == State::kRefuted);
  }
  SECTION("the renewal crossed a release and the next grant") {
    lease.believe({8, Token(4)});
    CHECK_FALSE(lease.answered(sent, kClaimLost, at(310ms)));
    CHECK(lease.state() == State::kGuarding);
    CHECK(lease.until() == at(900ms));
    CHECK(lease.due() == at(310ms));
  }
}

TEST_CASE("an instance is outdated if the cluster cannot show its newest request") {
  const auto is_outdated = [](std::uint64_t confirmed, std::uint64_t reported) {
    Lease lease = lease_of(1s);
    lease.instance_confirmed(confirmed);
    return lease.answered(lease.renewal(at(0s)), {.ttl = 1s, .sequence = reported}, at(0s))
        .value()
        .is_outdated;
  };
  CHECK_FALSE(is_outdated(3, 3));
  CHECK(is_outdated(3, 2));
  CHECK_FALSE(is_outdated(3, 4));
}

}  // namespace
}  // namespace holdfast::session
