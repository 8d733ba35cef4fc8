#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "rpc/probes/check_results.h"
#include "rpc/probes/probe_scheduler.h"
#include "rpc/protocols/capnp/member_messages.h"
#include "schema/member_call.capnp.h"
#include "state/message.h"
#include "tests/catch.h"
#include "tests/rpc/gates.h"

namespace holdfast::rpc {
namespace {

using ProbeResults = schema::Internal::RunProbeResults;

catalog::Check http_check() {
  return {
      .id = "check", .kind = catalog::Check::Kind::kHttp, .interval = minutes(60), .probe = {"http://web/"}};
}

ProbeOutcome passing_outcome() { return {catalog::Health::kPassing, "200 OK"}; }
ProbeOutcome unreachable_outcome() {
  return {catalog::Health::kCritical, "refused", ProbeOutcome::Kind::kUnreachable};
}
ProbeOutcome not_allowed_outcome() { return ProbeOutcome::not_allowed("web:80", "a reason"); }

Blob encode_outcome(const ProbeOutcome& outcome) {
  return encode_member_answer(method_for(RunProbe{}), Answer(outcome));
}
ProbeOutcome decode_outcome(const Blob& response) {
  return std::get<ProbeOutcome>(decode_member_answer(method_for(RunProbe{}), response).answer.value());
}

/// Completes each run with the next outcome of a script that all members share.
class ScriptedProbes final : public ProbeExecutor {
 public:
  ScriptedProbes(Loop& loop, std::deque<ProbeOutcome>& script) : loop_(loop), script_(script) {}

  void run(catalog::Shared<catalog::Check>, MemberEndpoints, Done done) override {
    REQUIRE_FALSE(script_.empty());
    timer_ = loop_.after(milliseconds(1), [outcome = script_.front(), done = std::move(done)]() mutable {
      done(std::move(outcome));
    });
    script_.pop_front();
  }

 private:
  Loop& loop_;
  std::deque<ProbeOutcome>& script_;
  std::unique_ptr<Loop::Timer> timer_;
};

/// Runs a check once in a cluster of three. The leader gets the first outcome of the script, and the members
/// that it asks get the others. Returns: the stored output.
std::string output_after_probes(std::deque<ProbeOutcome> script) {
  Gates cluster;
  const catalog::Register registration{{"host", "10.0.0.5"}, {}, {http_check()}};
  REQUIRE(cluster.begin(cluster.leader(), nullptr, state::ChangeCatalog{registration})->verdict() == "ok");
  cluster.pass(seconds(5));  // the followers apply the registration
  std::deque<ProbeScheduler> schedulers;
  for (GatedMember& member : cluster.members()) {
    ServiceContext& context = member.context;
    const ProbeScheduler::Ports ports{context.loop,   context.node, context.identity,
                                      context.others, context,      context.prober};
    schedulers.emplace_back(ports, std::make_unique<ScriptedProbes>(member.timers, script), member.logging,
                            ProbeScheduler::Settings{});
    schedulers.back().start();
  }
  cluster.pass(seconds(5));
  CHECK(script.empty());
  return cluster.leader().node.machine().catalog().check({"host", "check"})->output;
}

TEST_CASE("the kind of a probe's outcome reaches another member whatever the output is") {
  using Kind = ProbeOutcome::Kind;
  const Kind kind = GENERATE(Kind::kCompleted, Kind::kUnreachable, Kind::kNotAllowed);
  for (const char* output : {"any text", "Not allowed to call "}) {
    const ProbeOutcome outcome{catalog::Health::kCritical, output, kind};
    CHECK(decode_outcome(encode_outcome(outcome)) == outcome);
  }
}

TEST_CASE("the leader asks for a second opinion only on an unreachable target") {
  CHECK(output_after_probes({passing_outcome()}) == "200 OK");
  CHECK(output_after_probes({not_allowed_outcome()}) == not_allowed_outcome().output);
  CHECK(output_after_probes({unreachable_outcome(), passing_outcome()}) == "200 OK");
  CHECK(output_after_probes({unreachable_outcome(), unreachable_outcome()}) == "refused");
}

TEST_CASE("a member that may not call the target gives no second opinion") {
  const ProbeOutcome denied{catalog::Health::kCritical, "any text", ProbeOutcome::Kind::kNotAllowed};
  CHECK(output_after_probes({unreachable_outcome(), denied, passing_outcome()}) == "200 OK");
  CHECK(output_after_probes({unreachable_outcome(), denied, denied}) == "refused");
}

TEST_CASE("a check that is stored as not run is reported again only after it has run") {
  const ProbeOutcome not_run = GENERATE(not_allowed_outcome(), ProbeOutcome::member_away("n2", seconds(30)));
  catalog::Check stored = http_check();
  stored.output = not_run.output;
  CheckResults results;
  CHECK_FALSE(results.add(stored, not_run, {}));
  CHECK(results.add(stored, {catalog::Health::kCritical, "503"}, {}));
}

TEST_CASE("only a result that changes a check is reported") {
  constexpr milliseconds kMinute{60'000};
  catalog::Check stored = http_check();
  stored.output = "500";
  CheckResults results;
  CHECK_FALSE(results.add(stored, {catalog::Health::kCritical, "500"}, kMinute));
  CHECK_FALSE(results.add(stored, {catalog::Health::kCritical, "503"}, kMinute));
  CHECK(results.add(stored, {catalog::Health::kPassing, "200"}, kMinute).value().unlist_after ==
        milliseconds(0));
  CHECK(results.add(stored, unreachable_outcome(), kMinute).value().unlist_after == kMinute);
  CHECK_FALSE(results.add(stored, unreachable_outcome(), milliseconds(0)));
  CHECK(results.add(stored, not_allowed_outcome(), kMinute));
  CHECK(CheckResults().add(stored, {catalog::Health::kCritical, "404 at a new URL"}, kMinute));
}

TEST_CASE("a threshold counts consecutive results, and does not delay a refusal") {
  catalog::Check stored = http_check();
  stored.status = catalog::Health::kPassing;
  stored.output = "200";
  stored.probe.failures = 2;
  CheckResults results;
  CHECK_FALSE(results.add(stored, {catalog::Health::kCritical, "503"}, {}));
  CHECK_FALSE(results.add(stored, {catalog::Health::kPassing, "200"}, {}));
  CHECK_FALSE(results.add(stored, {catalog::Health::kCritical, "503"}, {}));
  CHECK(results.add(stored, {catalog::Health::kCritical, "503"}, {}));
  CHECK(CheckResults().add(stored, not_allowed_outcome(), {}));
}

}  // namespace
}  // namespace holdfast::rpc
