#include <memory>

#include "client/cpp/session/claim.h"
#include "client/cpp/session/lease.h"
#include "tests/catch.h"

/// Spare leases, deferred runs and the maximum hold time.
namespace holdfast::session {
namespace {

using namespace std::chrono_literals;
using State = Claim::State;

Instant at(Duration time) { return Instant(time); }

/// A queueing request for a run, with attempt 7, that has been sent.
struct RunRequest {
  explicit RunRequest(milliseconds ttl = 3s) : lease(std::make_shared<Lease>(LeaseId(1), ttl, at(0s))) {
    claim.use(lease, false);
    claim.request_sent();
  }
  void renew(Duration time, ClaimVerdict verdict = {}) {
    const auto renewed = lease->answered(lease->renewal(at(time)), {lease->ttl(), verdict}, at(time));
    claim.renewed(renewed.value(), at(time));
  }
  void grant_after_a_wait() {
    claim.queued();
    claim.granted(Token(5), at(0s));
    REQUIRE_FALSE(claim.accept(at(0s)));
    REQUIRE(claim.state() == State::kStartingRun);
  }
  void hold() {
    claim.granted(Token(5), at(0s), /*is_run_started=*/true);
    REQUIRE(claim.accept(at(0s)));
  }
  void hold_and_release() {
    hold();
    claim.begin_release();
    REQUIRE(claim.released(at(0s)));
  }
  ClaimBelief belief() const { return lease->renewal(at(0s)).claim; }
  Instant spare_until() const { return lease->idle_until(at(0s), true); }

  std::shared_ptr<Lease> lease;
  Claim claim{7, true};
};

const ClaimBelief kFinishedClaim{.attempt = 7, .is_finished = true};

TEST_CASE("a spare is kept while it is safe, for 30 TTLs but at most five minutes") {
  const bool is_short = GENERATE(true, false);
  const Duration limit = is_short ? 90s : 300s;
  RunRequest idle(is_short ? 3s : 60s);
  idle.hold_and_release();
  CHECK(idle.belief() == kFinishedClaim);
  CHECK(idle.spare_until() == idle.lease->until());
  idle.renew(limit - 1s, {ClaimStatus::kAbsent});
  CHECK(idle.spare_until() == at(limit));
  CHECK(idle.lease->idle_until(at(0s), false) == at(1s));
}

TEST_CASE_METHOD(RunRequest, "a spare is given up if a restore has revived its claim") {
  hold_and_release();
  CHECK_FALSE(lease->answered(lease->renewal(at(1s)), {0ms, {ClaimStatus::kLost}}, at(1s)));
  CHECK_FALSE(lease->is_reusable(at(1s)));
  CHECK(spare_until() == at(1s));
}

TEST_CASE_METHOD(RunRequest, "the verdict on a finished claim does not end the next claim of the lease") {
  hold_and_release();
  const Renewal crossing = lease->renewal(at(1s));
  Claim next(8);
  next.use(lease, true);
  CHECK_FALSE(lease->answered(crossing, {0ms, {ClaimStatus::kLost}}, at(1s)));
  CHECK_FALSE(lease->is_over());
  CHECK(belief() == ClaimBelief{8});
}

TEST_CASE("a rejected request leaves a reusable lease only after a definite lock_held") {
  const Errc error = GENERATE(Errc::kLockHeld, Errc::kWaitTimedOut);
  const bool is_ambiguous = GENERATE(false, true);
  RunRequest request;
  if (is_ambiguous) request.claim.request_sent();
  request.claim.request_failed();
  REQUIRE(request.claim.rejected(error));
  const bool is_reusable = error == Errc::kLockHeld && !is_ambiguous;
  CHECK(request.claim.finish_rejected(error, at(0s)) == is_reusable);
  CHECK(request.belief().is_finished == is_reusable);
}

TEST_CASE_METHOD(RunRequest, "a grant is delivered after its run has started, if the lease is still safe") {
  grant_after_a_wait();
  CHECK(claim.is_pending());
  CHECK(belief() == ClaimBelief{7});
  claim.run_started();
  CHECK_FALSE(claim.accept(at(2s)));
  SECTION("a renewal confirms the grant") {
    renew(2s, {ClaimStatus::kHeld, Token(5)});
    CHECK(claim.accept(at(2s)));
  }
  SECTION("a restored cluster has made another grant") {
    renew(2s, {ClaimStatus::kHeld, Token(9)});
    CHECK_FALSE(claim.accept(at(2s)));
    CHECK(claim.state() == State::kStartingRun);
  }
}

// The old cluster's response arrives after the restored cluster has extended the lease.
TEST_CASE_METHOD(RunRequest,
                 "a grant that a renewal disproves during the start of its run is not delivered") {
  const ClaimStatus status = GENERATE(ClaimStatus::kWaiting, ClaimStatus::kAbsent, ClaimStatus::kHeld);
  grant_after_a_wait();
  renew(2s, {status, status == ClaimStatus::kHeld ? Token(9) : Token()});
  claim.run_started();
  CHECK_FALSE(claim.accept(at(2s)));
}

TEST_CASE_METHOD(RunRequest,
                 "a claim whose run cannot start is cancelled, and restarts unless the run is taken") {
  const bool is_taken = GENERATE(true, false);
  grant_after_a_wait();
  CHECK(claim.run_rejected(is_taken ? Errc::kLockHeld : Errc::kNotHolder) == is_taken);
  CHECK(claim.withdraw().first == Cleanup::First::kCancel);
  CHECK(claim.state() == (is_taken ? State::kFinished : State::kLeasing));
  CHECK(claim.may_have_been_granted() != is_taken);
}

TEST_CASE_METHOD(RunRequest,
                 "after the maximum hold time, the lock is lost and its lease is left to expire") {
  hold();
  claim.maximum_hold_ended();
  CHECK(claim.state() == State::kLost);
  CHECK(lease->is_over());
  const Cleanup cleanup = claim.withdraw();
  CHECK(cleanup.first == Cleanup::First::kNothing);
  CHECK_FALSE(cleanup.lease);
}

TEST_CASE_METHOD(RunRequest, "the maximum hold time of a released lock leaves its lease reusable") {
  hold_and_release();
  claim.maximum_hold_ended();
  CHECK(lease->is_reusable(at(0s)));
}

}  // namespace
}  // namespace holdfast::session
