#include "node/leader/timeline_duty.h"

#include <algorithm>
#include <utility>

namespace holdfast::node {

namespace {

constexpr std::chrono::seconds kBetweenLossLines{10};
constexpr std::uint64_t kQuotaPerTimelineByte = 8;

}  // namespace

void TimelineDuty::start_leading(ElectionReason election) {
  election_ = std::move(election);
  is_new_leader_ = is_record_due_ = true;
  user_.clear();
  counted_ = machine_.tables().timeline.last_number();
}

void TimelineDuty::members_checked(SilentMembers silent) {
  silent_ = std::move(silent);
  for (const auto& [id, member] : machine_.tables().timeline.rows().members.all()) {
    if (silent_.since.contains(id) != (member.silent_since != WallTime(0))) is_record_due_ = true;
  }
}

std::optional<state::RecordCluster> TimelineDuty::run(Instant now, const raft::Membership& membership,
                                                      std::uint64_t quota_bytes) {
  count_losses();
  if (const std::uint64_t count = take_due(instances_, now)) {
    logging_.write(LogLevel::kWarn, "instances_expired",
                   {{"count", count}, {"service", instances_.last.subject}, {"id", instances_.last.id}});
  }
  if (const std::uint64_t count = take_due(locks_, now)) {
    logging_.write(LogLevel::kWarn, "locks_lost",
                   {{"count", count}, {"lock", locks_.last.subject}, {"owner", locks_.last.id}});
  }

  if (!is_record_due_ || membership.is_joint()) return std::nullopt;
  is_record_due_ = false;
  state::RecordCluster record;
  for (const raft::Member& voter : membership.voters) record.members[voter.id] = {voter.name, true};
  for (const raft::Member& learner : membership.learners) record.members[learner.id] = {learner.name, false};
  for (const auto& [id, since] : silent_.since) {
    if (record.members.contains(id)) record.members[id].silent_since = since;
  }
  record.disconnected = silent_.disconnected;
  if (std::exchange(is_new_leader_, false)) {
    record.new_leader = name_;
    record.election_reason = election_.text;
    record.is_election_requested = election_.is_requested;
  } else if (std::ranges::equal(record.members, machine_.tables().timeline.rows().members.all())) {
    return std::nullopt;
  }
  record.user = std::exchange(user_, {});
  if (quota_bytes > 0) record.max_bytes = std::min(record.max_bytes, quota_bytes / kQuotaPerTimelineByte);
  return record;
}

Instant TimelineDuty::due() const {
  return std::min(instances_.count > 0 ? instances_.not_before : kNever,
                  locks_.count > 0 ? locks_.not_before : kNever);
}

void TimelineDuty::count_losses() {
  using timeline::Type;
  const timeline::Timeline& all = machine_.tables().timeline;
  if (counted_ == all.last_number()) return;
  const auto& events = all.rows().events.all();
  for (auto row = events.upper_bound(std::exchange(counted_, all.last_number())); row != events.end();
       ++row) {
    const timeline::Event& event = row->second;
    const bool is_instance = event.type == Type::kInstanceExpired;
    const bool is_lock = event.type == Type::kLockLost || event.type == Type::kKeyLockLost;
    const bool was_given_up =
        event.cause == timeline::Cause::kLeaseRevoked || event.cause == timeline::Cause::kFailed;
    if ((!is_instance && !is_lock) || was_given_up) continue;
    (is_instance ? counters_.instances_expired : counters_.locks_lost).add();
    Unlogged& unlogged = is_instance ? instances_ : locks_;
    ++unlogged.count;
    unlogged.last = event;
  }
}

std::uint64_t TimelineDuty::take_due(Unlogged& losses, Instant now) {
  if (losses.count == 0 || now < losses.not_before) return 0;
  losses.not_before = now + kBetweenLossLines;
  return std::exchange(losses.count, 0);
}

}  // namespace holdfast::node
