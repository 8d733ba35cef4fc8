#include "client/cpp/session/claim.h"

#include <memory>

#include "tests/catch.h"

namespace holdfast::session {
namespace {

using namespace std::chrono_literals;
using State = Claim::State;

Instant at(Duration time) { return Instant(time); }

struct Requested {
  explicit Requested(bool is_reused = false) : lease(std::make_shared<Lease>(LeaseId(1), 3s, at(0s))) {
    claim.use(lease, is_reused);
    claim.request_sent();
  }
  void renew(Duration time, ClaimVerdict verdict) {
    const auto renewed = lease->answered(lease->renewal(at(time)), {3s, verdict}, at(time));
    claim.renewed(renewed.value(), at(time));
  }

  std::shared_ptr<Lease> lease;
  Claim claim{7};
};

TEST_CASE("a grant is accepted only while more than a third of the TTL is safe") {
  Requested waiter;
  waiter.claim.granted(Token(5), at(1700ms));
  CHECK_FALSE(waiter.claim.accept(at(1700ms)));
  CHECK(waiter.lease->renewal(at(1700ms)).claim == ClaimBelief{7});
  SECTION("a renewal confirms it") {
    waiter.renew(1800ms, {ClaimStatus::kHeld, Token(5)});
    CHECK(waiter.claim.accept(at(1800ms)));
    CHECK(waiter.lease->renewal(at(1800ms)).claim == ClaimBelief{7, Token(5)});
  }
  SECTION("a restored cluster lacks it") {
    waiter.renew(1800ms, {GENERATE(ClaimStatus::kWaiting, ClaimStatus::kAbsent)});
    CHECK_FALSE(waiter.claim.accept(at(1800ms)));
    CHECK(waiter.claim.state() == State::kRequesting);
  }
  SECTION("it is given back after one TTL") {
    CHECK_FALSE(waiter.claim.accept(at(4699ms)));
    CHECK(waiter.claim.state() == State::kGranted);
    CHECK_FALSE(waiter.claim.accept(at(4700ms)));
    CHECK(waiter.claim.withdraw().first == Cleanup::First::kCancel);
    CHECK(waiter.claim.state() == State::kLeasing);
    CHECK(waiter.claim.may_have_been_granted());
  }
}

TEST_CASE("a waiter learns of its grant from a renewal") {
  Requested waiter;
  waiter.claim.queued();
  waiter.renew(1s, {ClaimStatus::kHeld, Token(5)});
  CHECK(waiter.claim.accept(at(1s)));
  CHECK(waiter.claim.token() == Token(5));
}

TEST_CASE("a rejection is final unless it may concern the previous user of a reused lease") {
  const bool is_reused = GENERATE(false, true);
  const Errc error = GENERATE(Errc::kInvalidArgument, Errc::kNotEnabled, Errc::kPermissionDenied);
  Requested waiter(is_reused);
  waiter.claim.request_failed();
  const bool restarts = is_reused && error == Errc::kPermissionDenied;
  CHECK(waiter.claim.rejected(error) == !restarts);
  CHECK(waiter.claim.state() == (restarts ? State::kRestarting : State::kRequesting));
}

TEST_CASE("the cleanup depends on how the hold ended") {
  Requested holder;
  holder.claim.granted(Token(5), at(0s));
  REQUIRE(holder.claim.accept(at(0s)));
  SECTION("a lost hold keeps its lock delay") {
    holder.claim.lost();
    CHECK(holder.claim.withdraw().first == Cleanup::First::kNothing);
  }
  SECTION("a release without a response is repeated") {
    holder.claim.begin_release();
    CHECK(holder.claim.withdraw().first == Cleanup::First::kRelease);
  }
  SECTION("the lease of a released hold is reused") {
    holder.claim.begin_release();
    CHECK(holder.claim.released(at(0s)));
  }
}

}  // namespace
}  // namespace holdfast::session
