#include "peer/calls.h"

#include <optional>

#include "tests/peer/cluster.h"
#include "tests/peer/played_member.h"

namespace holdfast::peer::test {
namespace {

using Answered = node::MemberCalls::Answered;

/// What became of a call.
struct Outcome {
  std::optional<Result<Blob>> answer;

  Answered keep() {
    return [this](Result<Blob> result) {
      REQUIRE(!answer);
      answer = std::move(result);
    };
  }
  Errc error() const {
    REQUIRE(answer);
    REQUIRE(!*answer);
    return answer->error().code;
  }
};

/// Two members that call each other. Member 2 answers "echo ..." at once, and keeps all else.
struct Pair {
  Pair() : one(loop, identity(1)), two(loop, identity(2)) {
    two.transport->calls().serve([this](MemberId from, const Blob& call, Answered answered) {
      CHECK(from == MemberId(1));
      if (call.view().starts_with("echo")) {
        answered(call);
      } else {
        kept.emplace_back(call, std::move(answered));
      }
      return [this] { ++cancelled; };
    });
    one.start({two.as_peer()});
    two.start({one.as_peer()});
    run_until(loop, [&] { return one.connected.size() == 1 && two.connected.size() == 1; });
    run_until(loop, [&] { return can_call(); });
  }
  bool can_call() { return one.transport->calls().can_call(MemberId(2)); }
  std::uint64_t call(std::string text, Answered answered) {
    return one.transport->calls().call(MemberId(2), Blob(text), std::move(answered));
  }
  Result<Blob> call_and_wait(std::string text) {
    Outcome outcome;
    call(std::move(text), outcome.keep());
    run_until(loop, [&] { return outcome.answer.has_value(); });
    return *outcome.answer;
  }

  net::EventLoop loop;
  std::vector<std::pair<Blob, Answered>> kept;
  std::size_t cancelled = 0;
  Member one;
  Member two;
};

TEST_CASE("a thousand calls arrive in order, and each gets its own answer") {
  Pair pair;
  int answered = 0;
  for (int i = 0; i < 1000; ++i) {
    pair.call("call " + std::to_string(i), [&answered, i](const Result<Blob>& answer) {
      CHECK(answer->view() == "answer " + std::to_string(i));
      ++answered;
    });
  }
  run_until(pair.loop, [&] { return pair.kept.size() == 1000; });
  for (int i = 999; i >= 0; --i) {
    auto& [call, answer] = pair.kept[static_cast<std::size_t>(i)];
    CHECK(call.view() == "call " + std::to_string(i));
    answer(Blob("answer " + std::to_string(i)));
  }
  run_until(pair.loop, [&] { return answered == 1000; });
  CHECK(pair.cancelled == 0);
}

TEST_CASE("a failure arrives with its code, message and revision") {
  Pair pair;
  Outcome outcome;
  pair.call("get", outcome.keep());
  run_until(pair.loop, [&] { return pair.kept.size() == 1; });
  pair.kept[0].second(fail(Errc::kRevisionMismatch, "key 'a' has revision 7", Revision(7)));
  run_until(pair.loop, [&] { return outcome.answer.has_value(); });
  CHECK(outcome.answer->error() == Error{Errc::kRevisionMismatch, "key 'a' has revision 7", Revision(7)});
}

TEST_CASE("a call that its caller gives up is cancelled where it is carried out, and not answered") {
  Pair pair;
  const std::uint64_t call = pair.call("lock", [](const Result<Blob>&) { FAIL("nobody waits for it"); });
  run_until(pair.loop, [&] { return pair.kept.size() == 1; });
  pair.one.transport->calls().cancel(call);
  run_until(pair.loop, [&] { return pair.cancelled == 1; });
  pair.kept[0].second(Blob("too late"));
  CHECK(pair.call_and_wait("echo")->view() == "echo");
  pair.one.transport->calls().cancel(call);  // once more, which does nothing
  CHECK(pair.call_and_wait("echo")->view() == "echo");
  CHECK(pair.cancelled == 1);
}

TEST_CASE("calls under way have an unknown outcome when the connection breaks, and are cancelled") {
  Pair pair;
  std::vector<Outcome> outcomes(1000);
  for (Outcome& outcome : outcomes) pair.call("lock", outcome.keep());
  run_until(pair.loop, [&] { return pair.kept.size() == outcomes.size(); });
  pair.one.transport->reconnect(MemberId(2));
  run_until(pair.loop, [&] { return pair.cancelled == outcomes.size() && outcomes.back().answer; });
  for (const Outcome& outcome : outcomes) CHECK(outcome.error() == Errc::kUnknown);
  for (auto& [call, answer] : pair.kept) answer(Blob("to nobody"));
  run_until(pair.loop, [&] { return pair.can_call(); });
  CHECK(pair.call_and_wait("echo")->view() == "echo");
}

TEST_CASE("calls that wait hold up no other, and are bounded in number") {
  Pair pair;
  std::size_t answered = 0;
  const auto wait_for_locks = [&](std::size_t count) {
    while (pair.kept.size() < count) {
      const std::size_t more = std::min<std::size_t>(count - pair.kept.size(), 5000);
      for (std::size_t i = 0; i < more; ++i) {
        pair.call("lock", [&](const Result<Blob>& answer) { answered += answer ? 1 : 0; });
      }
      const std::size_t all = pair.kept.size() + more;
      run_until(pair.loop, [&] { return pair.kept.size() == all; });
    }
  };
  wait_for_locks(25'000);
  CHECK(pair.call_and_wait("echo")->view() == "echo");
  wait_for_locks(kMaxCallsUnderWay);
  const auto refused = pair.call_and_wait("echo");
  REQUIRE(!refused);
  CHECK(refused.error().code == Errc::kOverloaded);
  for (auto& [call, answer] : pair.kept) answer(Blob("yours"));
  run_until(pair.loop, [&] { return answered == kMaxCallsUnderWay; });
  CHECK(pair.call_and_wait("echo")->view() == "echo");
}

TEST_CASE("the largest calls and answers arrive whole, larger ones are refused") {
  Pair pair;
  const std::string largest = "echo" + std::string(kMaxCallBytes - 4, 'x');
  CHECK(pair.call_and_wait(largest)->view() == largest);
  const auto refused = pair.call_and_wait(largest + "x");
  REQUIRE(!refused);
  CHECK(refused.error().code == Errc::kLimitExceeded);

  Outcome outcome;
  pair.call("read", outcome.keep());
  run_until(pair.loop, [&] { return pair.kept.size() == 1; });
  pair.kept[0].second(Blob(largest + "x"));
  run_until(pair.loop, [&] { return outcome.answer.has_value(); });
  CHECK(outcome.error() == Errc::kUnknown);  // it was carried out
}

TEST_CASE("a member that is removed is not served any more") {
  Pair pair;
  Outcome outcome;
  pair.call("lock", outcome.keep());
  run_until(pair.loop, [&] { return pair.kept.size() == 1; });
  pair.two.transport->set_peers({});
  run_until(pair.loop, [&] { return pair.cancelled == 1 && outcome.answer && !pair.can_call(); });
  CHECK(outcome.error() == Errc::kUnknown);
  run_until(pair.loop, [&] { return pair.one.refused.size() == 1; });
  CHECK(!pair.can_call());
}

TEST_CASE("calls are refused until the member serves them") {
  Pair pair;
  run_until(pair.loop, [&] { return pair.two.transport->calls().can_call(MemberId(1)); });
  Outcome outcome;
  pair.two.transport->calls().call(MemberId(1), Blob("call"), outcome.keep());
  run_until(pair.loop, [&] { return outcome.answer.has_value(); });
  CHECK(outcome.error() == Errc::kUnavailable);
}

TEST_CASE("calls to a member that takes no bytes are bounded, and those never sent certainly had no effect") {
  net::EventLoop loop;
  PlayedMember two(loop);
  Member one;
  one.self = identity(1);
  one.max_queue_bytes = limits::kMiB;
  one.timing.alive_interval = one.timing.stall_timeout =
      milliseconds(60'000);  // the test decides when it ends
  one.open(loop);
  one.start({two.as_peer()});
  node::MemberCalls& calls = one.transport->calls();
  run_until(loop, [&] { return calls.can_call(MemberId(2)); });
  // Until the kernel takes no more, whose buffers grow, and then until nothing more is queued.
  struct Sent {
    std::uint64_t number = 0;
    Outcome outcome;
  };
  std::vector<std::unique_ptr<Sent>> sent;
  const Blob call(std::string(64 * limits::kKiB, 'c'));
  const auto is_last_answered = [&] { return !sent.empty() && sent.back()->outcome.answer.has_value(); };
  while (!is_last_answered()) {
    REQUIRE(sent.size() < 10'000);
    sent.push_back(std::make_unique<Sent>());
    sent.back()->number = calls.call(MemberId(2), call, sent.back()->outcome.keep());
    int turns = 0;
    run_until(loop, [&] { return ++turns > 2; });
  }
  CHECK(sent.back()->outcome.error() == Errc::kOverloaded);
  sent.pop_back();
  const std::unique_ptr<Sent> cancelled = std::move(sent.back());
  sent.pop_back();
  calls.cancel(cancelled->number);

  // The log goes on beside them.
  one.transport->send({MemberId(1), MemberId(2), Term(1), raft::TimeoutNow{}});
  run_until(loop, [&] { return two.received.size() == 1; });

  two.calls.clear();
  run_until(loop, is_last_answered);
  CHECK(sent.front()->outcome.error() == Errc::kUnknown);
  CHECK(sent.back()->outcome.error() == Errc::kUnavailable);
  CHECK(!cancelled->outcome.answer);
  CHECK(one.lost == 0);
  run_until(loop, [&] { return calls.can_call(MemberId(2)); });  // on another connection
}

TEST_CASE("a connection for calls on which nothing arrives any more is given up, and the log's stays") {
  net::EventLoop loop;
  PlayedMember two(loop);
  Member one;
  one.self = identity(1);
  one.timing.alive_interval = milliseconds(10);
  one.open(loop);
  one.start({two.as_peer()});
  run_until(loop, [&] { return two.calls.size() == 3; });
  CHECK(one.lines.count({"peer_calls_lost", "peer=n2", "the peer stopped responding"}) == 1);
  CHECK(one.lost == 0);
}

TEST_CASE("answers that nobody asked for, or that come twice, are passed over; anything else ends it") {
  net::EventLoop loop;
  PlayedMember two(loop);
  Member one(loop, identity(1));
  one.start({two.as_peer()});
  node::MemberCalls& calls = one.transport->calls();
  run_until(loop, [&] { return calls.can_call(MemberId(2)); });
  Outcome first;
  Outcome second;
  const std::uint64_t number = calls.call(MemberId(2), Blob("1"), first.keep());
  const std::uint64_t next = calls.call(MemberId(2), Blob("2"), second.keep());
  for (const std::uint64_t answered : {std::uint64_t{0}, ~std::uint64_t{0}, number, number, next}) {
    REQUIRE(two.calls[0]->send(encode(Answer{answered, Blob("answer")})));
  }
  run_until(loop, [&] { return first.answer && second.answer; });
  Outcome third;
  calls.call(MemberId(2), Blob("3"), third.keep());
  REQUIRE(two.calls[0]->send(encode(Call{1, Blob("call")})));
  run_until(loop, [&] { return third.answer.has_value(); });
  CHECK(third.error() == Errc::kUnknown);
  CHECK(one.lost == 0);
}

}  // namespace
}  // namespace holdfast::peer::test
