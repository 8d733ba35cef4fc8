#include <memory>
#include <vector>

#include "node/driver.h"
#include "tests/catch.h"
#include "tests/rpc/gates.h"

/// Authorization by a leader that is still applying its log.
namespace holdfast::rpc {
namespace {

struct NoOtherMembers final : OtherMembers {
  std::unique_ptr<Waiting> call(const Target&, const Request&, const CallOptions&, std::optional<Duration>,
                                Callback<void(ForwardResult)>) override {
    FAIL("a single member forwarded a call");
    return nullptr;
  }
};

void pass_milliseconds(GatedMember& member, int count) {
  for (int i = 0; i < count; ++i) {
    member.pass(member.node, milliseconds(1));
    member.timers.run_due();
  }
}

/// The log of a single member that enables authentication after several slices of other entries.
raft::Restored log_with_late_users(OtherMembers& others) {
  raft::Restored restored;
  restored.membership.voters = {{MemberId(1), "n1", "h:1", "data-n1"}};
  GatedMember member(MemberId(1), restored, others);
  member.node.start();
  member.pass(member.node, seconds(60));
  const auto apply = [&member](Request request) {
    const auto asking = Gates::start(member, nullptr, std::move(request));
    pass_milliseconds(member, 10);
    REQUIRE(asking->verdict() == "ok");
  };
  for (std::size_t i = 0; i < 4 * node::Driver::kApplySlice; ++i) apply(state::GrantLease{minutes(60)});
  apply(ChangeAuth{{kAddUser, "root", {}, {}, test::FakeSecrets::hash_of("pw")}});
  apply(ChangeAuth{{kGrantRoles, "root", {"root"}}});
  apply(ChangeAuth{{kEnable}});
  restored.entries = member.log.written;
  restored.hard_state.term = restored.entries.back().term;
  return restored;
}

}  // namespace

// A membership change is not a command, so it is not authorized again when it is applied.
TEST_CASE("a restarted leader accepts no anonymous membership change before it has applied its users") {
  NoOtherMembers others;
  GatedMember member(MemberId(1), log_with_late_users(others), others);
  member.node.start();
  std::vector<std::unique_ptr<Gates::Asking>> attempts;
  for (int turn = 0; turn < 100 && !member.node.is_serving_leader(); ++turn) {
    if (!member.node.is_leader()) {
      member.loop.pass(seconds(1));
      member.node.on_alarm();
    }
    member.log.sync();
    if (member.node.is_leader() && member.node.machine().auth().revision() == 0)
      attempts.push_back(Gates::start(member, Gates::showing(member, ""), AddMember{"n2", "h:2", true}));
    member.loop.turn();
  }
  REQUIRE(member.node.is_serving_leader());
  REQUIRE(attempts.size() > 1);
  pass_milliseconds(member, 1000);
  for (const auto& attempt : attempts) CHECK(attempt->verdict() == "not_logged_in");
  CHECK(member.node.membership().learners.empty());
}

}  // namespace holdfast::rpc
