#include <string>
#include <vector>

#include "peer/codec.h"
#include "tests/catch.h"
#include "tests/peer/cluster.h"
#include "tests/streams/split_runs.h"

namespace holdfast::test {
namespace {

std::string bytes_of(const peer::Frame& frame) { return {frame.asChars().begin(), frame.asChars().size()}; }

std::vector<raft::Message> random_appends(Random& random) {
  std::vector<raft::Message> messages;
  for (std::uint64_t index = 1; index <= 20; ++index) {
    raft::AppendEntries append;
    append.previous_index = Index(index);
    append.previous_term = Term(1);
    append.entries.push_back(
        {Term(1), Index(index + 1), raft::EntryKind::kCommand, Blob(random_letters(random))});
    messages.push_back({MemberId(2), MemberId(1), Term(1), std::move(append)});
  }
  return messages;
}

TEST_CASE("a member receives the same Raft messages however they are split") {
  const bool uses_tls = GENERATE(false, true);
  const Transport transport(uses_tls);
  const Endpoint absent = peer::test::free_endpoint();
  for (const std::uint64_t seed : split_seeds()) {
    CAPTURE(seed, uses_tls);
    net::EventLoop loop;
    peer::test::Member member;
    member.self = peer::test::identity(1);
    member.encryption = transport.server(/*between_members=*/true);
    member.open(loop);
    member.start({{MemberId(2), "n2", absent}});

    Random random(seed);
    const std::vector<raft::Message> messages = random_appends(random);
    std::string bytes;
    for (const raft::Message& message : messages) bytes += bytes_of(peer::encode(message));
    peer::Identity sender = peer::test::identity(2);
    sender.peer_address = absent.to_string();

    SplitClient client(loop, member.transport->endpoint(), transport.client(),
                       Split::random(random.next(), bytes.size()));
    client.send(bytes_of(peer::encode(peer::hello_of(sender, MemberId(1)))));
    REQUIRE_FALSE(client.receive([](const std::string& hello) { return !hello.empty(); }).empty());
    client.send(bytes);
    client.receive([&](const std::string&) { return member.received.size() >= messages.size(); });
    const bool are_equal = member.received == messages;
    REQUIRE(are_equal);
  }
}

}  // namespace
}  // namespace holdfast::test
