#include <asio/ip/tcp.hpp>
#include <asio/write.hpp>

#include "peer/codec.h"
#include "tests/peer/cluster.h"

/// Several processes that say that they are one member, and members whose cluster knows another disk.
namespace holdfast::peer::test {
namespace {

using raft::RunId;

/// A process of member 2, whose data directory remembers these starts.
Member process_of_two(std::initializer_list<std::uint64_t> runs) {
  Member member;
  member.self = identity(2);
  member.self.runs = std::vector<RunId>(runs.begin(), runs.end());
  return member;
}

struct Pair {
  Pair() {
    one.open(loop);
    two.open(loop);
    one.start({two.as_peer()});
    two.start({one.as_peer()});
    run_until(loop, [&] { return one.connected.size() == 1 && two.connected.size() == 1; });
  }
  /// Another process begins as member 2, where nobody dials it.
  void begin(Member& other) {
    other.open(loop);
    other.start({one.as_peer()});
  }
  bool hears(Member& other) {
    const std::size_t before = one.received.size();
    other.transport->send(vote(other, one, 1));
    run_until(loop, [&] { return one.received.size() > before; });
    return true;
  }

  net::EventLoop loop;
  Member one{process_of_one()};
  Member two{process_of_two({1, 2})};

 private:
  static Member process_of_one() {
    Member member;
    member.self = identity(1);
    member.self.runs = {RunId(1)};
    return member;
  }
};

TEST_CASE("a copy of a member is refused while the member is there, and both log it") {
  Pair pair;
  Member copy = process_of_two({1, 3});
  pair.begin(copy);
  run_until(pair.loop, [&] { return copy.lines.count({"refused_by_peer", "reason=second_copy"}) == 1; });
  run_until(pair.loop, [&] { return pair.two.lines.count({"second_copy", "address=127.0.0.1:"}) == 1; });
  CHECK(copy.refused.empty());  // the first one might be gone, and that not be known yet

  // It is no member any more after so many refusals.
  run_until(pair.loop, [&] { return copy.refused.size() == 1; });
  CHECK(copy.connected.empty());
  CHECK_FALSE(copy.is_proven_copy);
  CHECK(pair.two.lost == 0);
  CHECK(pair.one.lost == 0);
  CHECK(pair.hears(pair.two));
  CHECK(pair.two.lines.count({"second_copy"}) == 1);
}

TEST_CASE("a snapshot of a running member is proven to be a copy, and is never connected") {
  Pair pair;
  const std::size_t greetings = pair.one.greeted.size();
  Member copy = process_of_two({1, 2, 3});
  pair.begin(copy);
  run_until(pair.loop, [&] { return copy.is_proven_copy; });
  CHECK(copy.connected.empty());
  CHECK(pair.one.greeted.size() == greetings);
  CHECK(pair.two.lost == 0);
  CHECK_FALSE(pair.two.is_proven_copy);
  CHECK(pair.hears(pair.two));
}

TEST_CASE("a process that was started again is accepted when the connection of its predecessor closes") {
  Pair pair;
  pair.two.transport.reset();
  Member successor = process_of_two({1, 2, 3});
  pair.begin(successor);
  run_until(pair.loop, [&] { return successor.connected.size() == 1; });
  CHECK(pair.hears(successor));
  CHECK_FALSE(successor.is_proven_copy);
}

TEST_CASE("a restarted member or a copy is let in when the connected process has fallen silent") {
  net::EventLoop loop;
  Member one;
  one.self = identity(1);
  one.timing.alive_interval = milliseconds(10);
  one.open(loop);
  const bool is_restart = GENERATE(true, false);
  Member copy = is_restart ? process_of_two({1, 2, 3}) : process_of_two({1, 3});
  copy.open(loop);
  one.start({Peer{MemberId(2), "n2", free_endpoint()}});

  // The original's machine is gone: its connection stays, and nothing comes over it.
  asio::ip::tcp::socket original(loop.io());
  const Endpoint& door = one.transport->endpoint();
  original.connect(asio::ip::tcp::endpoint(asio::ip::make_address(door.host), door.port));
  const Frame hello = encode(hello_of(process_of_two({1, 2}).self, MemberId(1)));
  asio::write(original, asio::buffer(hello.asBytes().begin(), hello.asBytes().size()));
  run_until(loop, [&] { return original.available() > 0; });

  copy.start({one.as_peer()});
  run_until(loop, [&] { return copy.connected.size() == 1; });
  CHECK_FALSE(copy.is_proven_copy);
}

TEST_CASE("a copy that answers where the member was dialled is given up while the member is there") {
  Pair pair;
  Member copy = process_of_two({1, 3});
  copy.open(pair.loop);
  copy.start({pair.one.as_peer()});
  pair.one.transport->set_peers({copy.as_peer()});
  run_until(pair.loop, [&] {
    return pair.one.lines.count({"peer_unreachable", "another running process"}) == 1;
  });
  CHECK(pair.one.connected.empty());
  CHECK(pair.two.lost == 0);
}

TEST_CASE(
    "a founder that the cluster knows with another data directory hears of it, from either side of the "
    "connection") {
  net::EventLoop loop;
  Member one(loop, identity(1));
  Member wiped;
  wiped.self = identity(2);
  wiped.self.is_founder = true;
  wiped.self.data_id = "data-of-an-empty-disk";
  wiped.open(loop);
  const bool is_dialled = GENERATE(true, false);
  Peer record = wiped.as_peer();
  record.data_id = "data-2";
  Peer first = one.as_peer();
  (is_dialled ? first : record).endpoint = free_endpoint();
  one.start({});
  one.transport->set_peers({record}, Index(4));
  wiped.start({first});
  run_until(loop, [&] { return !wiped.displaced.empty(); });
  CHECK(wiped.displaced.front() == std::pair<std::string, std::string>("n1", is_dialled ? "data-2" : ""));
  CHECK(wiped.connected.empty());
}

TEST_CASE("a member hears what a refused one has on record of its starts") {
  net::EventLoop loop;
  Member alone(loop, identity(1));
  Member two(loop, identity(2));
  Peer record = alone.as_peer();
  record.data_id = "data-1";
  record.run = raft::RunId(7);
  alone.start({});
  alone.transport->set_peers({}, Index(90));  // it has led by itself for long
  two.start({});
  two.transport->set_peers({record}, Index(5));
  run_until(loop, [&] { return !two.refused.empty(); });
  CHECK(two.refused[MemberId(1)].find("unknown_member") == 0);
  REQUIRE_FALSE(alone.greeted.empty());
  CHECK(alone.greeted[0].recorded_run == raft::RunId(7));
  CHECK(alone.greeted[0].membership_index == Index(5));
}

}  // namespace
}  // namespace holdfast::peer::test
