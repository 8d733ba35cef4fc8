#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "tests/catch.h"
#include "tests/node/one_node.h"

namespace holdfast::node {
namespace {

using std::chrono::seconds;

/// One of three members; its process ends when it is told that its state is wrong.
struct Member : OneNode {
  Member(std::uint64_t number, const std::string& value) {
    Options options;
    options.raft.self = MemberId(number);
    options.raft.info.data_id = "data-" + std::to_string(number);
    options.raft.seed = number;
    options.name = "n" + std::to_string(number);
    options.client_endpoint = "host:" + std::to_string(number);
    options.state_differs = [this](const Error& error) { wrong = error; };
    node = std::make_unique<Node>(options, ports(), restored(value), std::make_unique<state::Machine>());
  }

  /// A log of one entry that all members have, though not all with the same bytes: a disk or a memory that
  /// nobody noticed changed them.
  static raft::Restored restored(const std::string& value) {
    raft::Restored restored;
    for (std::uint64_t id : {1, 2, 3}) {
      const std::string number = std::to_string(id);
      restored.membership.voters.push_back({MemberId(id), "n" + number, "peer:" + number, "data-" + number});
    }
    restored.hard_state.term = Term(1);
    raft::Entry entry;
    entry.term = Term(1);
    entry.index = Index(1);
    entry.payload = state::encode({{}, {}, config::Put{"/a", Blob(value), {}, {}}}).value();
    restored.entries.push_back(std::move(entry));
    return restored;
  }
  bool runs() const { return !wrong; }

  std::unique_ptr<Node> node;
  std::optional<Error> wrong;
};

/// Three members whose messages arrive at once.
struct Three {
  explicit Three(const std::array<std::string, 3>& values) {
    for (std::uint64_t i = 0; i < 3; ++i) members[i] = std::make_unique<Member>(i + 1, values[i]);
    for (auto& member : members) member->node->start();
    for (std::uint64_t to = 1; to <= 3; ++to) {
      for (std::uint64_t from = 1; from <= 3; ++from) {
        if (from != to) connect(to, from);
      }
    }
  }

  Member& member(std::uint64_t number) { return *members[number - 1]; }
  void connect(std::uint64_t to, std::uint64_t from) {
    const std::string number = std::to_string(from);
    member(to).node->peer_connected(MemberId(from), "host:" + number, {"data-" + number});
  }
  void turn() {
    for (auto& member : members) {
      if (!member->runs()) continue;
      member->settle();
      member->checkpoints.sync();
      for (raft::Message& message : std::exchange(member->transport.sent, {})) {
        Member& to = this->member(message.to.value());
        if (to.runs()) to.node->receive(std::move(message));
      }
    }
  }
  void pass(Duration time) {
    constexpr milliseconds kStep{10};
    for (Duration passed{0}; passed < time; passed += kStep) {
      for (auto& member : members) {
        member->loop.pass(kStep);
        if (member->runs() && member->loop.alarm() <= member->loop.now()) member->node->on_alarm();
      }
      turn();
    }
  }
  Member* leader() {
    for (auto& member : members) {
      if (member->runs() && member->node->is_leader()) return member.get();
    }
    return nullptr;
  }
  bool can_write() {
    Member* leads = leader();
    if (!leads) return false;
    auto done = std::make_shared<bool>(false);  // owners: this, and the callback, which may come later
    leads->node->propose(config::Put{"/b", Blob("v"), {}, {}}, {}, seconds(5),
                         [done](const state::Reply& reply) { *done = reply.has_value(); });
    pass(seconds(1));
    return *done;
  }

  std::array<std::unique_ptr<Member>, 3> members;
};

}  // namespace

TEST_CASE("the member whose state differs ends, whether it leads or follows, and the others go on") {
  const std::uint64_t wrong = GENERATE(1, 2, 3);
  std::array<std::string, 3> values = {"right", "right", "right"};
  values[wrong - 1] = "wrong";
  Three three(values);
  three.pass(seconds(15));
  for (std::uint64_t number = 1; number <= 3; ++number) {
    INFO("member " << number << ", wrong is " << wrong);
    CHECK(three.member(number).wrong.has_value() == (number == wrong));
  }
  CHECK(three.member(wrong).wrong->code == Errc::kStateDiffers);
  CHECK(three.can_write());
}

TEST_CASE("members whose states are alike go on comparing, and nobody ends") {
  Three three({"right", "right", "right"});
  for (int round = 0; round < 5; ++round) {
    three.pass(seconds(15));
    CHECK(three.can_write());
  }
  for (auto& member : three.members) {
    CHECK(member->runs());
    CHECK(member->node->conditions().empty());
  }
}

TEST_CASE("without a majority nobody ends, and everybody says so") {
  Three three({"one", "two", "three"});
  three.pass(seconds(15));
  for (auto& member : three.members) {
    REQUIRE(member->runs());
    REQUIRE(member->node->conditions().size() == 1);
    CHECK(member->node->conditions().front().name == "state_disputed");
  }
  CHECK(three.can_write());
}

}  // namespace holdfast::node
