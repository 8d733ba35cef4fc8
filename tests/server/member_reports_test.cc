#include <chrono>
#include <string>
#include <vector>

#include "server/reports/condition_changes.h"
#include "server/reports/slowness.h"
#include "tests/catch.h"

namespace holdfast::server {
namespace {

using namespace std::chrono_literals;

constexpr Duration kReportSampleInterval = 200ms;

struct SampledConditions {
  ConditionChanges conditions;
  std::vector<ConditionChanges::Change> changes;
  Instant now{};

  /// An empty name stands for a healthy member.
  void run(const std::string& name, Duration time) {
    for (const Instant end = now + time; now < end; now += kReportSampleInterval) {
      if (!name.empty()) conditions.observe({name, "why"}, now, now);
      for (const ConditionChanges::Change& change : conditions.take_changes(now)) changes.push_back(change);
    }
  }
};

TEST_CASE_METHOD(SampledConditions, "a condition is reported once, and so is its end") {
  run("low_memory", 60s);
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].has_started);
  CHECK(changes[0].condition == node::Condition{"low_memory", "why"});
  run("", 60s);
  REQUIRE(changes.size() == 2);
  CHECK_FALSE(changes[1].has_started);
  CHECK(changes[1].lasted == 60s - kReportSampleInterval);
  CHECK(changes[1].episodes == 1);
}

TEST_CASE_METHOD(SampledConditions,
                 "the conditions of a start or an election are reported only if they last") {
  run("no_leader", 2s);
  run("behind", 2s);
  run("no_leader", 2s);
  CHECK(changes.empty());
  run("no_leader", 2s);
  REQUIRE(changes.size() == 1);
  CHECK(now - changes[0].time == 4s);
}

TEST_CASE_METHOD(SampledConditions, "a flapping condition causes few reports, which count all episodes") {
  const Duration gap = GENERATE(as<Duration>(), 1s, 10s, 5min);
  const std::uint64_t episodes = 100;
  for (std::uint64_t i = 0; i < episodes; ++i) {
    run("slow_disk", 1s);
    run("", gap);
  }
  run("", 2h);
  CHECK(changes.size() <= 12);
  std::uint64_t counted = 0;
  for (const ConditionChanges::Change& change : changes) counted += change.episodes;
  CHECK(counted == episodes);

  changes.clear();
  run("slow_disk", 1s);
  run("", 4s);
  CHECK(changes.size() == 2);
}

TEST_CASE_METHOD(SampledConditions, "an episode is reported only if it has a new reason or is much longer") {
  const auto episode = [this](const std::string& reason, Duration length) {
    conditions.observe({"paused", reason}, now - length, now);
    const std::size_t reports = conditions.take_changes(now).size();
    now += kReportSampleInterval;
    run("", 1s);
    return reports;
  };
  CHECK(episode("did not run for 2s", 2s) == 1);
  CHECK(episode("did not run for 3s", 3s) == 0);
  CHECK(episode("did not run for 25s", 25s) == 1);
  CHECK(episode("was busy", 2s) == 1);
  CHECK(episode("did not run for 2s", 2s) == 0);
  std::size_t reports = 0;
  for (std::string reason = "a"; reason.size() < 50; reason += "a") reports += episode(reason, 2s);
  CHECK(reports == 3);
}

struct SampledMember {
  Slowness slowness;
  Slowness::Sample sample{};

  /// The member writes to its log once per sample, unless `write_time` is zero.
  std::optional<node::Condition> step(Duration lag, int cpu_percent, Duration write_time = {}) {
    sample.lag = lag;
    sample.time += kReportSampleInterval + lag;
    sample.cpu_time += (kReportSampleInterval + lag) * cpu_percent / 100;
    sample.log_writes += write_time > 0s ? 1 : 0;
    sample.log_write_time += write_time;
    return slowness.add(sample);
  }
  std::string warning_after(Duration lag, int cpu_percent, Duration write_time = {}) {
    for (int i = 0; i < 30; ++i) CHECK_FALSE(step(lag, cpu_percent, write_time));
    const std::vector<node::Condition> warnings = slowness.warnings();
    return warnings.empty() ? "" : warnings[0].name + ": " + warnings[0].reason;
  }
};

TEST_CASE_METHOD(SampledMember, "a lack of CPU time is not mistaken for a slow disk") {
  CHECK(warning_after(5ms, 95, 5ms).empty());
  CHECK(warning_after(200ms, 5, 300ms)
            .starts_with("short_of_cpu: its event loop runs about 200 ms late, and it gets only 5% of"));
  CHECK(warning_after(200ms, 99, 5ms).find("needs more than one core") != std::string::npos);
  CHECK(warning_after(1ms, 5, 150ms).starts_with("slow_disk: a write to its log takes 150 ms"));
  CHECK(warning_after(1ms, 5).empty());
}

TEST_CASE_METHOD(SampledMember, "a pause is reported once, and causes no warning") {
  CHECK(warning_after(0ms, 5, 1ms).empty());
  CHECK(step(25s, 0).value().reason.starts_with("did not run for 25s"));
  step(0ms, 5, 25s);
  for (int i = 0; i < 30; ++i) {
    step(0ms, 5, 1ms);
    CHECK(slowness.warnings().empty());
  }
  CHECK(step(3s, 100).value().reason.find("event loop was busy") != std::string::npos);
}

// A pause of a second caused an election, and no event named its cause.
TEST_CASE_METHOD(SampledMember, "a short pause is reported only by a member that was the leader") {
  step(0ms, 5);
  CHECK_FALSE(step(1900ms, 0));
  sample.election_timeout = 1s;
  step(0ms, 5);
  CHECK_FALSE(step(500ms, 0));
  sample.election_timeout.reset();
  CHECK(step(700ms, 0).value().reason.starts_with("did not run for 1s"));
}

}  // namespace
}  // namespace holdfast::server
