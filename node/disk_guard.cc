#include "node/disk_guard.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "base/seeded_bug.h"
#include "raft/quorum.h"

namespace holdfast::node {

namespace {

using raft::DiskSpace;

// Between two attempts to transfer the leadership, in election timeouts.
constexpr int kTransferInterval = 10;

// A follower's log may grow by this much even if nothing is free, because the disk's reserve holds it.
constexpr std::uint64_t kMinLogGrowthBytes = 256 << 10;

const char* text_of(DiskSpace space) {
  switch (space) {
    case DiskSpace::kNone:
      return "none";
    case DiskSpace::kReserve:
      return "reserve";
    case DiskSpace::kLow:
      return "low";
    case DiskSpace::kEnough:
      return "enough";
  }
  return "unknown";
}

/// The space that a majority must have left for a client's command. Commands that store lasting data are
/// rejected first. Removals are accepted the longest, and so are leases, which a client needs for any write.
DiskSpace space_for(const state::Operation& operation, const state::Machine& machine) {
  if (std::holds_alternative<config::Put>(operation)) return DiskSpace::kEnough;
  if (const auto* request = std::get_if<state::Transaction>(&operation)) {
    return state::has_puts(*request) ? DiskSpace::kEnough : DiskSpace::kReserve;
  }
  if (const auto* request = std::get_if<state::RegisterInstance>(&operation)) {
    const bool replaces = machine.registry().find(request->service, request->instance.id) != nullptr;
    return replaces ? DiskSpace::kLow : DiskSpace::kEnough;
  }
  if (const auto* edit = std::get_if<state::EditKeys>(&operation)) {
    const auto stores = [](const state::KeyEdit& one) { return one.verb < state::KeyEdit::Verb::kUnlock; };
    return std::ranges::any_of(edit->edits, stores) ? DiskSpace::kEnough : DiskSpace::kReserve;
  }
  if (const auto* change = std::get_if<state::ChangeCatalog>(&operation)) {
    return std::holds_alternative<catalog::Register>(change->edit) ? DiskSpace::kEnough : DiskSpace::kReserve;
  }
  if (const auto* request = std::get_if<lock::Acquire>(&operation)) {
    // A client repeats the request for a claim that it already has, for example after a failover.
    const auto* claims = machine.locks().attached_to(request->lease);
    return claims && claims->contains(request->lock) ? DiskSpace::kReserve : DiskSpace::kLow;
  }
  return DiskSpace::kReserve;
}

}  // namespace

void DiskGuard::space_changed(Space space, Instant now) {
  const DiskSpace before = std::exchange(space_, space).left;
  if (space.left == before) return;
  if (before == DiskSpace::kEnough) least_log_bytes_ = driver_.log_bytes();
  const bool enough = space.left == DiskSpace::kEnough;
  logging_.write(enough ? LogLevel::kInfo : LogLevel::kError, enough ? "space_back" : "space_low",
                 {{"left", text_of(space.left)},
                  {"free_bytes", space.free_bytes},
                  {"threshold_bytes", space.threshold_bytes}});
  driver_.space_changed(space.left);
  transfer_for_space(now);
}

Result<void> DiskGuard::admit(const state::Command& command, const NetEffect* net) const {
  const DiskSpace left = driver_.disk_space();
  if (left == DiskSpace::kEnough || HOLDFAST_SEEDED_BUG(low_space_takes_writes)) return {};
  const DiskSpace needed =
      net != nullptr && net->mostly_deletes() ? DiskSpace::kReserve : space_for(command.operation, machine_);
  if (left >= needed) return {};
  // A rejection would tell the client that its first attempt had no effect.
  if (left != DiskSpace::kNone && machine_.remembers(command.stamp)) return {};
  if (driver_.status().transferring) {
    return fail(Errc::kUnavailable,
                "leadership is being transferred to a member with more disk space; try again");
  }
  std::string members = space_.left < needed ? options_.name : std::string();
  for (const raft::FollowerStatus& follower : driver_.followers()) {
    if (follower.space >= needed) continue;
    members += (members.empty() ? "" : ", ") + driver_.name_of(follower.id);
  }
  if (left == DiskSpace::kNone) {
    return fail(Errc::kDiskFull, "the disk is full on " + members +
                                     "; writes fail until you free some space there, but reads still work");
  }
  return fail(Errc::kDiskFull, "disk space is low on " + members +
                                   "; new data is rejected until you free some space there, but reads, "
                                   "deletes, lock releases and leases still work");
}

bool DiskGuard::follows_while_short(const CheckpointStore& store, const raft::AppendEntries& append) {
  if (space_.left == DiskSpace::kEnough || space_.left == DiskSpace::kNone) return false;
  std::size_t log_bytes = driver_.log_bytes();
  least_log_bytes_ = std::min(least_log_bytes_, log_bytes);
  for (const raft::Entry& entry : append.entries) log_bytes += entry.payload.size();
  // Checkpoints may take half of the threshold, and a quarter remains for the cleanup.
  const std::uint64_t growth_bytes = std::min(space_.free_bytes, space_.threshold_bytes) / 4;
  if (log_bytes - least_log_bytes_ < std::max(growth_bytes, kMinLogGrowthBytes)) return true;
  const bool lacks_only_checkpoint_space =
      space_.left == DiskSpace::kLow && store.is_stalled() && store.room_bytes() > 0;
  return lacks_only_checkpoint_space && log_bytes <= options_.bounds.checkpoint_backlog_bytes;
}

void DiskGuard::run(Instant now) {
  transfer_for_damage(now);
  if (next_transfer_ <= now) transfer_for_space(now);
}

/// The attempt is repeated, because a member with more space may be down or lagging.
void DiskGuard::transfer_for_space(Instant now) {
  next_transfer_ = kNever;
  if (space_.left == DiskSpace::kEnough || driver_.role() != raft::Role::kLeader || shutdown_.has_begun())
    return;
  next_transfer_ = now + kTransferInterval * options_.raft.election_timeout;
  const MemberId to = voter_with_more_space(now);
  if (!to) return;
  if (Result<void> begun = driver_.transfer_leadership(to, raft::Handover::kDiskSpace); !begun) {
    logging_.write(LogLevel::kDebug, "not_handed_over", {{"error", begun.error().message}});
  }
}

/// Returns: the one with the longest log, or none if no responsive voter has more space than this member.
MemberId DiskGuard::voter_with_more_space(Instant now) const {
  MemberId best;
  Index furthest;
  for (const raft::FollowerStatus& follower : driver_.followers()) {
    const bool responds = now - follower.last_heard < options_.raft.election_timeout;
    if (!responds || follower.space <= space_.left || follower.match <= furthest) continue;
    if (!raft::is_incoming_voter(driver_.membership(), follower.id)) continue;
    best = follower.id;
    furthest = follower.match;
  }
  return best;
}

void DiskGuard::transfer_for_damage(Instant now) {
  const bool is_needed = sender_.needs_other_sender(now) || repair_.wants_handover(now);
  if (!is_needed || HOLDFAST_SEEDED_BUG(damaged_sender_keeps_leading)) return;
  // In a ring by ID, so that the leadership reaches an intact member even if several are damaged.
  std::vector<raft::FollowerStatus> followers = driver_.followers();
  std::ranges::sort(followers, {},
                    [this](const auto& each) { return std::pair(each.id < options_.raft.self, each.id); });
  for (const raft::FollowerStatus& follower : followers) {
    const bool is_current = follower.match >= driver_.status().commit &&
                            now - follower.last_heard < options_.raft.election_timeout;
    // The core rejects a transfer to a learner.
    if (!is_current || !driver_.transfer_leadership(follower.id, raft::Handover::kDamage)) continue;
    sender_.yielded(now);
    repair_.handed_over(now);
    return logging_.write(LogLevel::kWarn, "transfer_for_damage", {{"to", driver_.name_of(follower.id)}});
  }
}

}  // namespace holdfast::node
