// The deadline of a call on a member, on simulated time.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "rpc/call.h"
#include "tests/catch.h"
#include "tests/rpc/gates.h"

namespace holdfast::rpc {
namespace {

constexpr Duration kTick{1};
/// The node expires its reads and writes this long after the earliest deadline, so that it can batch them.
constexpr Duration kSlack = milliseconds(10);

/// Starts immediately, and records its outcome and its duration.
class TimedCall final : public Call {
 public:
  TimedCall(GatedMember& member, Request request, const CallOptions& options, WriteOrder* order = nullptr)
      : Call(member.context, std::move(request), options, order), loop_(member.loop) {
    start();
  }

  std::string outcome = "pending";
  Duration took{-1};

 private:
  void answered(Result<Answer> answer) override {
    outcome = answer ? "ok" : name_of(answer.error().code);
    took = loop_.now() - started_;
  }

  const node::FakeLoop& loop_;
  const Instant started_ = loop_.now();
};

CallOptions within(Duration timeout) {
  CallOptions options;
  options.timeout = timeout;
  return options;
}

config::Put a_put() {
  config::Put put;
  put.key = "a/k";
  return put;
}

}  // namespace

TEST_CASE("a call without a quorum ends 10 ms after its deadline") {
  Gates cluster;
  const Duration timeout = GENERATE(milliseconds(1), milliseconds(100), kDefaultCallTimeout);
  cluster.leader().is_cut_off = true;
  const TimedCall read(cluster.leader(), kGet, within(timeout));
  const TimedCall write(cluster.leader(), a_put(), within(timeout));
  const TimedCall forwarded(cluster.follower(), a_put(), within(timeout));
  cluster.pass(timeout + seconds(1));
  CHECK(read.outcome == "unavailable");
  CHECK(write.outcome == "unknown");
  CHECK(forwarded.outcome == "unknown");
  for (const TimedCall* call : {&read, &write, &forwarded}) CHECK(call->took == timeout + kSlack);
}

TEST_CASE("a quorum counts until the last instant before the call expires") {
  Gates cluster;
  const Duration timeout = GENERATE(milliseconds(1), kDefaultCallTimeout);
  const bool is_in_time = GENERATE(true, false);
  cluster.leader().is_cut_off = true;
  const TimedCall read(cluster.leader(), kGet, within(timeout));
  const TimedCall write(cluster.leader(), a_put(), within(timeout));
  cluster.pass(timeout + kSlack - (is_in_time ? kTick : Duration(0)));
  cluster.leader().is_cut_off = false;
  cluster.pass(seconds(1));
  CHECK(read.outcome == (is_in_time ? "ok" : "unavailable"));
  CHECK(write.outcome == (is_in_time ? "ok" : "unknown"));
  CHECK(cluster.leader().node.machine().config().find("a/k"));
}

TEST_CASE("a call is retried only while more than the longest backoff remains") {
  Gates cluster;
  cluster.forwarding_fails = ForwardResult::Fate::kNotSent;
  // The attempts start after 0, 2, 6, 14 and 24 ms.
  const TimedCall shorter(cluster.follower(), a_put(), within(milliseconds(24)));
  const TimedCall longer(cluster.follower(), a_put(), within(milliseconds(24) + kTick));
  cluster.pass(seconds(1));
  CHECK(shorter.took == milliseconds(14));
  CHECK(longer.took == milliseconds(24));
  CHECK(shorter.outcome == "unavailable");
  CHECK(longer.outcome == "unavailable");
}

TEST_CASE("a repeatable write that lost a response is unknown when its time is over") {
  Gates cluster;
  cluster.forwarding_fails = ForwardResult::Fate::kLost;
  const TimedCall acquire(cluster.follower(), Gates::claim("a/l", LeaseId(1)), within(milliseconds(24)));
  cluster.pass(milliseconds(1));
  cluster.forwarding_fails = ForwardResult::Fate::kNotSent;
  cluster.pass(seconds(1));
  CHECK(acquire.took == milliseconds(14));
  CHECK(acquire.outcome == "unknown");
}

TEST_CASE("a forwarded retry gets only the remaining time") {
  Gates cluster;
  cluster.forwarding_fails = ForwardResult::Fate::kNotSent;
  const TimedCall write(cluster.follower(), a_put(), within(milliseconds(100)));
  cluster.pass(milliseconds(13));
  cluster.forwarding_fails.reset();
  cluster.leader().is_cut_off = true;
  cluster.pass(seconds(1));
  CHECK(write.took == milliseconds(100) + kSlack);
  CHECK(write.outcome == "unknown");
  // The follower allows 50 ms for the network.
  CHECK(cluster.last_forwarding_limit == milliseconds(100 - 14 + 50));
}

TEST_CASE("a write that waits behind another ends exactly at its deadline, and never runs") {
  Gates cluster;
  WriteOrder order(cluster.follower().loop);
  cluster.forwarding_fails = ForwardResult::Fate::kNotSent;
  const TimedCall first(cluster.follower(), a_put(), within(seconds(1)), &order);
  cluster.pass(milliseconds(1));
  const TimedCall second(cluster.follower(), a_put(), within(Duration(500)), &order);
  cluster.forwarding_fails.reset();
  const Revision before = cluster.leader().node.machine().revision();
  cluster.pass(seconds(2));
  CHECK(first.outcome == "ok");
  CHECK(second.took == Duration(500));
  CHECK(second.outcome == "unavailable");
  CHECK(cluster.leader().node.machine().revision().value() == before.value() + 1);
}

TEST_CASE("a lagging follower forwards a read after 250 ms, unless the deadline comes first") {
  Gates cluster;
  cluster.follower().is_cut_off = true;
  const TimedCall patient(cluster.follower(), kGet, within(seconds(1)));
  const TimedCall hurried(cluster.follower(), kGet, within(milliseconds(100)));
  cluster.pass(seconds(2));
  CHECK(patient.took == milliseconds(250) + kSlack + milliseconds(2));  // and the first backoff
  CHECK(patient.outcome == "ok");
  CHECK(hurried.took == milliseconds(100) + kSlack);
  CHECK(hurried.outcome == "unavailable");
}

TEST_CASE("a blocking read waits exactly for its limit, and its last read gets a new timeout") {
  Gates cluster;
  CallOptions options = within(milliseconds(100));
  REQUIRE(cluster.begin(cluster.leader(), nullptr, a_put())->verdict() == "ok");
  options.wait = Wait{cluster.leader().node.machine().revision(), milliseconds(700)};
  const TimedCall read(cluster.leader(), kGet, options);
  cluster.pass(milliseconds(1));
  const bool has_quorum = GENERATE(true, false);
  cluster.leader().is_cut_off = !has_quorum;
  cluster.pass(seconds(2));
  CHECK(read.took == milliseconds(700) + (has_quorum ? Duration(0) : options.timeout + kSlack));
  CHECK(read.outcome == (has_quorum ? "ok" : "unavailable"));
}

TEST_CASE("the call's deadline does not limit the wait in a lock's queue") {
  Gates cluster;
  const std::string token = cluster.log_in();
  const LeaseId holder = cluster.lease_of(token);
  REQUIRE(cluster.ask(cluster.leader(), token, Gates::claim("a/l", holder)) == "ok");
  const TimedCall acquire(cluster.follower(), Gates::claim("a/l", cluster.lease_of(token)),
                          within(milliseconds(100)));
  cluster.pass(minutes(1));
  CHECK(acquire.outcome == "pending");
  CHECK_FALSE(cluster.last_forwarding_limit);
  REQUIRE(cluster.ask(cluster.leader(), token, state::RevokeLease{holder}) == "ok");
  CHECK(acquire.outcome == "ok");
}

}  // namespace holdfast::rpc
