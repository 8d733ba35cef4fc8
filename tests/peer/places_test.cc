#include "tests/peer/cluster.h"

/// Members that come up with another address than the one on record.
namespace holdfast::peer::test {
namespace {

Member member_at(std::uint64_t number, const Endpoint& endpoint) {
  Member member;
  member.self = identity(number);
  member.self.runs = {raft::RunId(number)};
  member.self.peer_address = endpoint.to_string();
  return member;
}

Peer on_record(const Member& member, const Endpoint& endpoint) {
  return Peer{member.self.member, member.self.name, endpoint};
}

TEST_CASE("a member that has moved dials the others, and they find it where it says") {
  net::EventLoop loop;
  const Endpoint before = free_endpoint();
  const Endpoint after = free_endpoint();
  Member one(loop, identity(1));
  Member moved = member_at(2, after);
  one.start({on_record(moved, before)});
  run_until(loop, [&] { return one.lines.count({"peer_unreachable", before.to_string()}) == 1; });
  moved.open(loop, after);
  moved.start({one.as_peer()});
  run_until(loop, [&] { return one.connected.size() == 1; });
  CHECK(one.addresses[MemberId(2)] == after.to_string());

  // Its new address comes on record: the connection stays as it is.
  one.transport->set_peers({moved.as_peer()});
  one.transport->send(vote(one, moved, 1));
  run_until(loop, [&] { return moved.received.size() == 1; });
  CHECK(one.lost == 0);
}

TEST_CASE("members that have all moved at once find each other by the new list") {
  net::EventLoop loop;
  std::vector<Endpoint> before, after;
  for (int i = 0; i < 6; ++i) (i % 2 ? before : after).push_back(free_endpoint());
  std::vector<Member> members;
  for (std::uint64_t i = 0; i < 3; ++i) members.push_back(member_at(i + 1, after[i]));
  for (std::size_t i = 0; i < 3; ++i) {
    for (std::size_t other = 0; other < 3; ++other) members[i].hints[members[other].self.name] = after[other];
  }
  for (std::size_t i = 0; i < 3; ++i) {
    std::vector<Peer> peers;
    for (std::size_t other = 0; other < 3; ++other)
      if (other != i) peers.push_back(on_record(members[other], before[other]));
    members[i].open(loop, after[i]);
    members[i].start(peers);
  }
  run_until(loop, [&] {
    return std::all_of(members.begin(), members.end(),
                       [](const Member& member) { return member.connected.size() == 2; });
  });
}

TEST_CASE("another member at one of a member's places does not speak for it") {
  net::EventLoop loop;
  const Endpoint place = free_endpoint();
  Member three(loop, identity(3));
  Member one;
  one.self = identity(1);
  one.hints["n2"] = three.transport->endpoint();
  one.open(loop);
  Member two = member_at(2, place);
  three.start({one.as_peer(), on_record(two, place)});
  one.start({three.as_peer(), on_record(two, place)});
  run_until(loop, [&] { return one.lines.count({"refused_by_peer", "reason=wrong_member"}) == 1; });
  CHECK(one.lines.count({"refused_by_peer", "address=" + three.transport->endpoint().to_string()}) == 1);
  two.open(loop, place);
  two.start({one.as_peer()});
  run_until(loop, [&] { return one.connected.size() == 2; });
  CHECK(one.refused.empty());
}

}  // namespace
}  // namespace holdfast::peer::test
