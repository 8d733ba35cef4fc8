#include "node/checkpoint/checkpoint_repair.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"

namespace holdfast::node {

namespace {

using Step = raft::Repair::Step;

// In units of ask_again. The member gives up before the leader grants the next repair.
constexpr int kSilenceOfLeader = 4;
constexpr int kSilenceOfMember = 6;

}  // namespace

bool CheckpointRepair::is_allowed() const { return failures_ < kMaxFailures; }

bool CheckpointRepair::has_source() const {
  return std::ranges::any_of(driver_.membership().voters,
                             [this](const raft::Member& voter) { return voter.id != options_.self; });
}

bool CheckpointRepair::is_hopeless(Instant now) const {
  if (waiting_since_ == kNever || is_running() || has_only_copy()) return false;
  return !has_source() || !is_allowed() || not_before_ > now + options_.patience ||
         now >= std::max(waiting_since_, not_before_) + options_.patience;
}

/// The store reports its new checkpoint as intact before the node learns of the installation.
bool CheckpointRepair::is_wanted(Instant now) const {
  const bool can_start = (options_.lacks_state || store_.is_damaged()) && has_room();
  return (is_running() || can_start) && is_allowed() && now >= not_before_ &&
         driver_.own_disk_space() == raft::DiskSpace::kEnough;
}

void CheckpointRepair::run(Instant now) {
  if (!is_essential() || has_only_copy()) {
    waiting_since_ = kNever;
  } else if (is_running() || awaits_space() || waiting_since_ == kNever) {
    waiting_since_ = now;
  }
  is_running() ? supervise(now) : report_room();
  if (!is_wanted(now) || driver_.role() == raft::Role::kLeader || refused_in_ == driver_.term()) {
    next_run_ = kNever;
  } else if (next_run_ == kNever || now >= next_run_) {
    ask(now);
  }
}

void CheckpointRepair::supervise(Instant now) {
  const bool is_interrupted =
      term_ != driver_.term() || now > granted_at_ + kSilenceOfLeader * options_.ask_again || !is_wanted(now);
  if (transfers() > 0 && !receiver_.is_installing() &&
      (is_interrupted || receiver_.is_idle() || transfers() > 1)) {
    fail(now, "the transfer of the snapshot failed");
  } else if (is_interrupted) {
    logging_.write(LogLevel::kInfo, "repair_interrupted", {});
    end();
  } else if (now > deadline_) {
    fail(now, "the leader sent no snapshot");
  }
}

void CheckpointRepair::report_room() {
  const bool lacks_room = store_.is_damaged() && is_allowed() && has_source() && !has_room();
  if (std::exchange(lacks_room_, lacks_room) || !lacks_room) return;
  logging_.write(LogLevel::kWarn, "repair_postponed",
                 {{"reason", "a second checkpoint does not fit on the disk; free some space"},
                  {"needed_bytes", store_.size_bytes()},
                  {"available_bytes", store_.room_bytes()}});
}

void CheckpointRepair::ask(Instant now) {
  next_run_ = now + options_.ask_again;
  if (const MemberId leader = driver_.status().leader)
    driver_.send(leader, raft::Repair{is_running() ? Step::kReady : Step::kWanted, applied()});
}

void CheckpointRepair::receive(Instant now, Step step) {
  if (!is_wanted(now)) return;
  if (step == Step::kRefused && refused_in_ != driver_.term()) {
    refused_in_ = driver_.term();
    logging_.write(LogLevel::kWarn, "repair_failed", {{"reason", "the leader's checkpoint is damaged too"}});
    return end();
  }
  if (step != Step::kGranted || refused_in_ == driver_.term()) return;
  granted_at_ = now;
  if (is_running()) return;
  term_ = driver_.term();
  committed_at_grant_ = driver_.status().commit;
  transfers_at_grant_ = receiver_.transfers();
  extend_deadline(now);
  driver_.hold_for_repair(!HOLDFAST_SEEDED_BUG(repair_keeps_applying));
  logging_.write(LogLevel::kWarn, "repair_begun", {{"index", applied()}});
  ask(now);
}

void CheckpointRepair::installed(Instant now, Index index) {
  waiting_since_ = kNever;
  if (!is_running() && !options_.lacks_state) return;
  logging_.write(LogLevel::kInfo, "repair_finished", {{"index", index}});
  not_before_ = now + kRepairInterval;
  failures_ = handovers_ = 0;
  end();
}

void CheckpointRepair::fail(Instant now, const char* reason) {
  if (!is_running()) return;
  if (awaits_space()) {
    logging_.write(LogLevel::kWarn, "repair_postponed", {{"reason", reason}});
  } else {
    ++failures_;
    logging_.write(LogLevel::kWarn, "repair_failed",
                   {{"reason", reason}, {"attempts_left", kMaxFailures - failures_}});
  }
  not_before_ = now + options_.patience;
  end();
}

void CheckpointRepair::end() {
  if (!is_running()) return;
  if (transfers() > 0) receiver_.cancel("the repair has ended");
  const MemberId leader = driver_.status().leader;
  if (leader && term_ == driver_.term()) driver_.send(leader, raft::Repair{Step::kEnded, {}});
  term_.reset();
  driver_.hold_for_repair(false);
}

std::optional<raft::Repair> RepairGrants::receive(Instant now, MemberId from, const raft::Repair& request,
                                                  bool is_damaged) {
  if (granted_ && (granted_->member == from || now >= granted_->until)) granted_.reset();
  if (request.step != Step::kWanted && request.step != Step::kReady) return std::nullopt;
  if (is_damaged) return raft::Repair{Step::kRefused, {}};
  if (granted_) return std::nullopt;
  granted_ = {from, now + kSilenceOfMember * ask_again_, std::nullopt};
  if (request.step == Step::kReady) granted_->applied = request.applied;
  return raft::Repair{Step::kGranted, {}};
}

std::optional<Index> RepairGrants::awaited(Index newest_checkpoint) const {
  return granted_ && granted_->applied >= newest_checkpoint ? granted_->applied : std::nullopt;
}

std::vector<raft::FollowerStatus> RepairGrants::with_repair(Instant now,
                                                            std::vector<raft::FollowerStatus> followers,
                                                            Index newest_checkpoint) const {
  if (!granted_ || now >= granted_->until || !granted_->applied || awaited(newest_checkpoint))
    return followers;
  for (raft::FollowerStatus& follower : followers) {
    if (follower.id != granted_->member) continue;
    follower.pace = raft::Pace::kNeedsSnapshot;
    follower.match = *granted_->applied;  // the sender then uses only a copy above this index
  }
  return followers;
}

}  // namespace holdfast::node
