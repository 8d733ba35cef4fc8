#include "tests/sim/member.h"

#include "tests/catch.h"

namespace holdfast::sim {
namespace {

/// Member 1, which bootstraps a cluster alone, with no checkers and no other members.
struct SoleFounder {
  SoleFounder()
      : network(schedule, verdict, Random(1), {}, [](const Greeting&, raft::Message) {}),
        member(1, schedule, Clock(schedule, 0), network, verdict, Random(2), options(),
               raft::Membership{{{MemberId(1), "n1", "peer1"}}, {}, {}}, {}, false, observer()) {}

  static node::Options options() {
    node::Options options;
    options.name = "n1";
    options.raft.self = MemberId(1);
    return options;
  }
  static Member::Observer observer() {
    const auto ignore = [](auto&&...) {};
    const auto may_start = [](const Member&) { return true; };
    const auto find = [](MemberId) -> Member* { return nullptr; };
    return {ignore, ignore, ignore, ignore, ignore, may_start, find};
  }
  void run_and_crash() {
    member.start();
    const Instant end = schedule.now() + std::chrono::seconds(5);
    while (schedule.now() < end && schedule.step()) {
    }
    member.crash();
  }

  Schedule schedule;
  Verdict verdict{schedule};
  Network network;
  Member member;
};

// In seed 912002186, the operator removed a lone copy that had crashed before it received any entry, and
// added it again as a learner. The new record had the copy's latest run and no rolled_back mark. The
// simulator concluded that the copy had caught up and started it in a partition, where a lone copy becomes
// leader.
TEST_CASE("a lone copy is still a lone copy after it is added again as a learner") {
  SoleFounder founder;
  Member& member = founder.member;
  founder.run_and_crash();
  member.keep_copy();
  founder.run_and_crash();
  member.put_back();
  founder.run_and_crash();

  const raft::Member record = member.durable_membership().voters.at(0);
  REQUIRE(record.run == member.runs().back());
  const raft::Member other{MemberId(2), "n2", "peer2"};
  CHECK(member.is_lone_copy({{other}, {}, {record}}));
  // A member that has caught up may become the only voter again.
  CHECK_FALSE(member.is_lone_copy({{record}, {}, {other}}));
}

}  // namespace
}  // namespace holdfast::sim
