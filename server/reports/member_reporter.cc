#include "server/reports/member_reporter.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <string>
#include <utility>

#include "base/text.h"
#include "base/version.h"
#include "node/migration/migration.h"
#include "rpc/methods/member_status.h"

namespace holdfast::server {

namespace {

constexpr std::size_t kMaxWaitingReports = 64;
constexpr Duration kReportRetryTime = std::chrono::seconds(1);
// An event has the time at which it was recorded, so a longer delay is mentioned.
constexpr Duration kNotableDelay = std::chrono::seconds(2);

std::string whole_seconds_text(Duration time) {
  return duration_text(std::max(std::chrono::round<std::chrono::seconds>(time), std::chrono::seconds(1)));
}

Slowness::Sample measure_slowness(Instant now, Duration lag, const node::WriteCounters* log) {
  timespec cpu{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
  Slowness::Sample sample{
      now, lag,
      std::chrono::seconds(cpu.tv_sec) + std::chrono::floor<Duration>(std::chrono::nanoseconds(cpu.tv_nsec))};
  if (log == nullptr) return sample;
  for (std::size_t bucket = 0; bucket <= Durations::kBounds; ++bucket)
    sample.log_writes += log->commits.count(bucket);
  sample.log_write_time = log->commits.sum();
  return sample;
}

}  // namespace

MemberReporter::MemberReporter(rpc::ServiceContext& context, LogSink& logging, const RunStart& start,
                               Duration election_timeout, std::uint64_t seed)
    : context_(context),
      logging_(logging),
      election_timeout_(election_timeout),
      random_(seed),
      calls_(context) {
  add({.type = timeline::Type::kMemberStarted,
       .id = std::string(release_version()),
       .detail = start.number > 1 ? "start " + std::to_string(start.number) : "",
       .reason = start.reason,
       .has_failed = start.has_failed},
      context.loop.now());
}

void MemberReporter::sample(Instant now, Duration lag) {
  const std::vector<node::Condition> conditions = context_.node.conditions();
  if (std::ranges::count(conditions, "stopping", &node::Condition::name) > 0) return;
  Slowness::Sample measured = measure_slowness(now, lag, context_.data_directory.log);
  if (context_.node.is_leader()) measured.election_timeout = election_timeout_;
  if (const auto pause = slowness_.add(measured)) conditions_.observe(*pause, now - lag, now);
  if (std::string rejection = std::exchange(context_.counters.last_rejection, {}); !rejection.empty())
    conditions_.observe({"writes_rejected", std::move(rejection)}, now, now);
  for (const node::Condition& condition : conditions) conditions_.observe(condition, now, now);
  for (const node::Condition& warning : rpc::own_warnings(context_.member))
    conditions_.observe(warning, now, now);
  for (const ConditionChanges::Change& change : conditions_.take_changes(now)) add(change);
  // One rejection per sample limits the writes that clients can cause.
  if (waiting_.empty()) {
    if (auto rejection = context_.watchers.take_event()) waiting_.push_back({*std::move(rejection), now});
  }
  send();
}

void MemberReporter::report_stop() {
  add({.type = timeline::Type::kConditionStarted, .id = "stopping", .reason = "was asked to stop"},
      context_.loop.now());
  send();
}

void MemberReporter::add(const ConditionChanges::Change& change) {
  const auto& [name, reason] = change.condition;
  if (change.has_started) {
    logging_.write(LogLevel::kInfo, "condition_started", {{"condition", name}, {"explanation", reason}});
    return add({.type = timeline::Type::kConditionStarted,
                .id = name,
                .reason = utf8_prefix(reason, timeline::Timeline::kMaxTextBytes)},
               change.time);
  }
  const std::string lasted = whole_seconds_text(change.lasted);
  logging_.write(LogLevel::kInfo, "condition_ended",
                 {{"condition", name}, {"lasted", lasted}, {"episodes", change.episodes}});
  const std::string episodes =
      change.episodes > 1 ? " with " + std::to_string(change.episodes) + " episodes" : "";
  add({.type = timeline::Type::kConditionEnded, .id = name, .detail = "after " + lasted + episodes},
      change.time);
}

void MemberReporter::add(state::RecordMember record, Instant time) {
  record.report = random_.next() | 1;  // other events have zero
  record.member = context_.identity.name;
  // The first reports of an outage name its cause, and the first one may be on its way.
  if (waiting_.size() == kMaxWaitingReports) waiting_.erase(waiting_.begin() + kMaxWaitingReports / 2);
  waiting_.push_back({std::move(record), time});
}

void MemberReporter::send() {
  const Instant now = context_.loop.now();
  if (waiting_.empty() || now < next_attempt_ || context_.node.freshness().leaderless ||
      node::needs_migration(context_.node.machine()))
    return;
  state::RecordMember record = waiting_.front().record;
  if (const Duration delay = now - waiting_.front().time; delay >= kNotableDelay)
    record.detail +=
        (record.detail.empty() ? "" : ", ") + ("reported " + whole_seconds_text(delay) + " late");
  next_attempt_ = kNever;
  calls_.ask(std::move(record), {}, [this](const Result<rpc::Answer>& answer) {
    next_attempt_ = answer ? Instant::min() : context_.loop.now() + kReportRetryTime;
    if (answer) waiting_.pop_front();
    send();
  });
}

}  // namespace holdfast::server
