#include "rpc/stages/renewals.h"

#include <memory>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/gates.h"

/// Renewals that wait for each other, and that a follower forwards together.
namespace holdfast::rpc {
namespace {

struct Fleet : Gates {
  LeaseId grant(milliseconds ttl) {
    return answer_to<state::LeaseGranted>(leader(), token, state::GrantLease{ttl}).lease;
  }
  /// On a new connection to a follower.
  std::unique_ptr<Asking> renew(KeepAlive renewal, const std::string& shown) {
    return start(follower(), connect(follower(), "client:1", shown), std::move(renewal));
  }
  std::unique_ptr<Asking> renew(LeaseId id) { return renew({{id}}, token); }
  /// Advances to just after the start of a tick, with several renewals in the previous tick.
  void make_busy() {
    const auto pass_tick = [this] {
      const Instant now = follower().loop.now();
      pass(node::next_tick(now, RenewalTicks::kTick) - now);
    };
    pass_tick();
    const auto earlier = std::pair(renew(lease), renew(lease));
    pass_tick();
    renewals_passed_on = merged_renewals = 0;
  }
  static const KeptAlive& kept(const std::unique_ptr<Asking>& asking) {
    REQUIRE(asking->verdict() == "ok");
    return std::get<KeptAlive>(*asking->answer);
  }

  const std::string token = log_in();
  const LeaseId lease = grant(minutes(60));
};

}  // namespace

TEST_CASE_METHOD(Fleet, "merged renewals keep their own permissions, claims and results") {
  const LeaseId holder = grant(minutes(30));
  const Token granted = answer_to<node::Grant>(leader(), token, claim("a/l", holder)).token;
  const LeaseId of_root = lease_of(log_in("root"));
  REQUIRE(ask(follower(), token, kGet) == "ok");  // renews the login
  renewals_passed_on = 0;

  const auto plain = renew({{lease, LeaseId(99)}}, token);
  const auto denied = renew(of_root);
  const auto anonymous = renew({{lease}}, "");
  const auto held = renew({{holder}, {{1, granted}}}, token);
  const auto lost = renew({{holder}, {{1, granted.next()}}}, token);
  pass(milliseconds(100));
  CHECK(merged_renewals == 1);
  CHECK(renewals_passed_on == 2);
  CHECK(kept(plain).ttls == std::vector<milliseconds>{minutes(60), {}});
  CHECK(kept(plain).ended == std::vector{LeaseId(99)});
  CHECK(kept(plain).claims.empty());
  CHECK(denied->verdict() == "permission_denied");
  CHECK(anonymous->verdict() == "not_logged_in");
  CHECK(kept(held).claims == std::vector<ClaimVerdict>{{ClaimStatus::kHeld, granted}});
  CHECK(kept(held).ttls == std::vector<milliseconds>{minutes(30)});
  CHECK(kept(lost).claims.at(0).status == ClaimStatus::kLost);
  CHECK(kept(lost).ended.empty());
}

TEST_CASE_METHOD(Fleet, "a cancelled renewal does not shift the results of its batch") {
  const LeaseId other = grant(minutes(30));
  auto cancelled = renew(lease);
  const auto first = renew(other);
  const auto second = renew(lease);
  cancelled.reset();
  pass(milliseconds(100));
  CHECK(kept(first).ttls.at(0) == minutes(30));
  CHECK(kept(second).ttls.at(0) == minutes(60));
}

TEST_CASE_METHOD(Fleet, "a lease whose end is undecided delays no other renewal of its batch") {
  const LeaseId ending = grant(minutes(30));
  for (GatedMember& member : members()) member.holds_log_writes = true;
  const auto revocation = start(leader(), nullptr, state::RevokeLease{ending});
  pass(milliseconds(10));
  const auto waiting = renew(ending);
  const auto innocent = renew(lease);
  pass(milliseconds(100));
  CHECK(innocent->verdict() == "ok");
  CHECK(waiting->verdict() == "waits");
  for (GatedMember& member : members()) member.holds_log_writes = false;
  pass(milliseconds(100));
  CHECK(kept(waiting).ended == std::vector{ending});
}

TEST_CASE_METHOD(Fleet, "a merged renewal is checked again if logins become required while it waits") {
  change({{kDisable}});
  leader().is_cut_off = true;
  const auto enabling = begin(leader(), nullptr, ChangeAuth{{kEnable}});
  const auto anonymous = renew({{lease}}, "");
  const auto other = renew({{lease}}, "");
  pass(milliseconds(100));
  REQUIRE(merged_renewals == 1);
  REQUIRE(anonymous->verdict() == "waits");
  leader().is_cut_off = false;
  pass(milliseconds(100));
  CHECK(enabling->verdict() == "ok");
  CHECK(anonymous->verdict() == "not_logged_in");
  CHECK(other->verdict() == "not_logged_in");
}

TEST_CASE_METHOD(Fleet, "renewals wait for the next tick only while many clients renew") {
  const LeaseId brief = grant(seconds(1));
  make_busy();
  SECTION("for the whole tick") {
    const auto first = renew(lease);
    pass(RenewalTicks::kTick - milliseconds(1));
    const auto second = renew(lease);
    CHECK(renewals_passed_on + merged_renewals == 0);
    pass(milliseconds(1));
    CHECK(merged_renewals == 1);
  }
  SECTION("for a small part of a short TTL") {
    const auto renewal = renew(brief);
    pass(milliseconds(4));
    CHECK(renewals_passed_on == 0);
    pass(milliseconds(1));
    CHECK(renewals_passed_on == 1);
  }
  SECTION("not after a quiet tick") {
    pass(RenewalTicks::kTick);
    const auto renewal = renew(lease);
    pass(Duration(0));
    CHECK(renewals_passed_on == 1);
  }
  SECTION("not if the client renews its leases one by one") {
    const auto connection = connect(follower(), "client:1", token);
    const auto first = start(follower(), connection, KeepAlive{{lease}});
    const auto second = start(follower(), connection, KeepAlive{{brief}});
    pass(Duration(0));
    CHECK(renewals_passed_on == 1);
  }
}

}  // namespace holdfast::rpc
