#include "node/node.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"

namespace holdfast::node {
namespace {

using std::chrono::seconds;

/// A cluster of one, with a lease that has a TTL of 5 s.
struct LeaseHolder : OneNode {
  LeaseHolder() {
    node.start();
    pass(node, seconds(4));
    lease = std::get<state::LeaseGranted>(propose(state::GrantLease{seconds(5)}).value()).lease;
  }

  state::Reply propose(state::Operation operation) {
    std::optional<state::Reply> reply;
    node.propose(std::move(operation), {}, seconds(2),
                 [&reply](state::Reply answer) { reply = std::move(answer); });
    settle();
    return reply.value();
  }
  Token acquire(const lock::Terms& terms) {
    const lock::Acquire request{"job", lease, lock::Mode::kExclusive, "me", true, {}, 1, {}, terms};
    return std::get<state::LockAnswer>(propose(request).value()).acquired.token;
  }
  /// Returns: whether the lease was extended.
  bool renew_after(Duration time, ClaimBelief belief) {
    pass(node, time);
    std::optional<milliseconds> ttl;
    node.keep_alive({lease}, seconds(1),
                    [&](Result<std::vector<KeptAlive>> kept) { ttl = kept.value().front().ttl; }, {belief});
    pass(node, milliseconds(10));
    return ttl.value() > milliseconds(0);
  }

  Node node{options(), ports(), alone(), std::make_unique<state::Machine>()};
  LeaseId lease;
};

}  // namespace

TEST_CASE_METHOD(LeaseHolder, "after the maximum hold time, a lock lasts only as long as its last renewal") {
  const Token token = acquire({.at_most = seconds(4)});
  CHECK(renew_after(seconds(3), {1, token}));
  CHECK_FALSE(renew_after(seconds(2), {1, token}));
  pass(node, milliseconds(2900));
  CHECK(node.machine().locks().held() == 1);
  pass(node, seconds(1));
  CHECK(node.machine().locks().held() == 0);
}

TEST_CASE_METHOD(LeaseHolder, "the renewal of a spare extends its lease only if the finished claim is gone") {
  const bool is_released = GENERATE(true, false);
  const Token token = acquire({});
  if (is_released) REQUIRE(propose(state::ReleaseLock{"job", token}));
  CHECK(renew_after(seconds(3), {.attempt = 1, .is_finished = true}) == is_released);
  pass(node, seconds(3));
  CHECK(node.machine().leases().is_live(lease) == is_released);
}

TEST_CASE_METHOD(LeaseHolder, "a spare from before authentication was enabled is not renewed") {
  using Action = auth::Change::Action;
  REQUIRE(propose(auth::Change{Action::kAddUser, "root", {}, {}, "hash"}));
  REQUIRE(propose(auth::Change{Action::kGrantRoles, "root", {"root"}}));
  REQUIRE(propose(auth::Change{Action::kEnable}));
  CHECK(renew_after(seconds(1), {}));
  CHECK_FALSE(renew_after(seconds(1), {.attempt = 1, .is_finished = true}));
}

}  // namespace holdfast::node
