#include "node/leader/timeline_duty.h"
#include "tests/catch.h"
#include "tests/rpc/gates.h"

namespace holdfast::rpc {
namespace {

struct LosingCluster : Gates {
  LosingCluster() { change({{kDisable}}); }

  /// Registers an instance of "web", and lets its lease expire.
  void lose(const std::string& id) {
    state::RegisterInstance registration{"web", {}};
    registration.instance.id = id;
    registration.instance.address = "10.0.0.1";
    registration.instance.lease =
        answer_to<state::LeaseGranted>(leader(), "", state::GrantLease{seconds(5)}).lease;
    REQUIRE(ask(leader(), "", registration) == "ok");
    pass(minutes(1));
  }
};

TEST_CASE_METHOD(LosingCluster, "a lost instance is listed for 24 hours") {
  lose("a");
  GatedMember& member = leader();
  const auto losses = [&] {
    return ListLosses().read(member.node, member.context.gate, {}).value().services;
  };
  member.loop.pass(std::chrono::hours(24) - minutes(2));
  CHECK(losses().size() == 1);
  member.loop.pass(minutes(2));
  CHECK(losses().empty());
}

TEST_CASE_METHOD(LosingCluster, "losses are logged at most every 10 seconds, and all of them are counted") {
  GateLog log;
  node::Counters counters;
  node::TimelineDuty duty("n1", leader().node.machine(), counters, log);
  duty.start_leading();
  const auto lines_at = [&](int second) {
    duty.run(Instant(seconds(second)), leader().node.membership(), 0);
    return std::exchange(log.lines, {});
  };
  lose("a");
  CHECK(lines_at(1) == std::vector<std::string>{"instances_expired 1 web a"});
  lose("b");
  CHECK(lines_at(2).empty());
  lose("c");
  CHECK(lines_at(10).empty());
  CHECK(duty.due() == Instant(seconds(11)));
  CHECK(lines_at(11) == std::vector<std::string>{"instances_expired 2 web c"});
  CHECK(duty.due() == kNever);
}

TEST_CASE_METHOD(Gates, "the timeline distinguishes a crashed leader, a paused leader and a lost quorum") {
  GatedMember& old = leader();
  const std::string name = old.context.identity.name;
  const auto set_away = [](GatedMember& member, bool is_away) {
    member.is_cut_off = member.is_silent = is_away;
  };
  const auto newest = [this](timeline::Type type) {
    timeline::Event found;
    for (const auto& [number, event] : leader().node.machine().tables().timeline.rows().events.all()) {
      if (event.type == type) found = event;
    }
    return found;
  };
  using enum timeline::Type;
  CHECK(newest(kClusterLeaderElected).reason == "the cluster started");

  SECTION("a crash") {
    set_away(old, true);
    for (GatedMember& member : members()) {
      if (&member != &old) member.node.peer_lost(old.node.id());
    }
    pass(minutes(2));
    CHECK_THAT(newest(kClusterLeaderElected).reason, Catch::StartsWith(name + " closed its connections"));
    CHECK_THAT(newest(kMemberUnreachable).reason, Catch::StartsWith("closed its connections"));
  }
  SECTION("a pause") {
    set_away(old, true);
    pass(minutes(2));
    CHECK_THAT(newest(kClusterLeaderElected).reason, Catch::StartsWith(name + " stopped responding"));
    CHECK(newest(kMemberUnreachable).subject == name);
    CHECK(newest(kMemberReturned).subject.empty());
    set_away(old, false);
    pass(minutes(1));
    CHECK_THAT(newest(kMemberReturned).detail, Catch::Matches("after 12\\ds"));
  }
  SECTION("a lost quorum") {
    for (GatedMember& member : members()) set_away(member, &member != &old);
    pass(minutes(10));
    for (GatedMember& member : members()) set_away(member, false);
    pass(minutes(2));
    CHECK_THAT(newest(kClusterLeaderElected).reason,
               Catch::Matches("the cluster lost its quorum; no leader for about 6[0-4]\\ds"));
  }
}

}  // namespace
}  // namespace holdfast::rpc
