#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/seeded_bug.h"
#include "node/node_impl.h"
#include "raft/quorum.h"

/// What a node does when disks fill up, its own and the others', and when memory runs low.
namespace holdfast::node {

namespace {

using raft::DiskSpace;

// Between two attempts to hand leadership over, in election timeouts.
constexpr int kHandOverInterval = 10;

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

/// What a majority's disks must have left for a caller's command. Whatever ends or removes something is taken
/// the longest, and so are leases: a client needs one before it can write at all. What stays until somebody
/// removes it, and may be large, is refused first.
DiskSpace space_for(const state::Operation& operation, const state::Machine& machine) {
  if (std::holds_alternative<config::Put>(operation)) return DiskSpace::kEnough;
  if (const auto* wish = std::get_if<state::Transaction>(&operation)) {
    return state::has_puts(*wish) ? DiskSpace::kEnough : DiskSpace::kReserve;
  }
  if (const auto* wish = std::get_if<state::RegisterInstance>(&operation)) {
    const bool replaces = machine.registry().find(wish->service, wish->instance.id) != nullptr;
    return replaces ? DiskSpace::kLow : DiskSpace::kEnough;
  }
  if (const auto* edit = std::get_if<state::EditKeys>(&operation)) {
    const auto stores = [](const state::KeyEdit& one) { return one.verb < state::KeyEdit::Verb::kUnlock; };
    return std::ranges::any_of(edit->edits, stores) ? DiskSpace::kEnough : DiskSpace::kReserve;
  }
  if (const auto* change = std::get_if<state::ChangeCatalog>(&operation)) {
    return std::holds_alternative<catalog::Register>(change->edit) ? DiskSpace::kEnough : DiskSpace::kReserve;
  }
  if (const auto* wish = std::get_if<lock::Acquire>(&operation)) {
    // Who has a claim asks for it again, after a failover say.
    const auto* claims = machine.locks().attached_to(wish->lease);
    return claims && claims->contains(wish->lock) ? DiskSpace::kReserve : DiskSpace::kLow;
  }
  return DiskSpace::kReserve;
}

}  // namespace

void Node::Impl::space_changed(Space space) {
  const DiskSpace before = std::exchange(space_, space).left;
  if (space.left == before) return;
  const bool enough = space.left == DiskSpace::kEnough;
  ports_.logging.write(enough ? LogLevel::kInfo : LogLevel::kError, enough ? "space_back" : "space_low",
                       {{"left", text_of(space.left)},
                        {"free_bytes", space.free_bytes},
                        {"threshold_bytes", space.threshold_bytes}});
  // What is not written now can be fetched later: the leader sends it again.
  driver_.space_changed(space.left);
  hand_over_for_space();
  settle();
}

/// Repeatedly: a member with more room may be away, or lag.
void Node::Impl::hand_over_for_space() {
  hand_over_again_ = kNever;
  if (space_.left == DiskSpace::kEnough || !is_leader() || stopping_) return;
  hand_over_again_ = now() + kHandOverInterval * options_.raft.election_timeout;
  const MemberId to = voter_with_more_space();
  if (!to) return;
  if (Result<void> begun = driver_.transfer_leadership(to); !begun) {
    ports_.logging.write(LogLevel::kDebug, "not_handed_over", {{"error", begun.error().message}});
  }
}

/// Returns: of those the one that has most of the log; none if all are as badly off as this member.
MemberId Node::Impl::voter_with_more_space() const {
  MemberId best;
  Index furthest;
  for (const raft::FollowerStatus& follower : driver_.followers()) {
    const bool answers = now() - follower.last_heard < options_.raft.election_timeout;
    if (!answers || follower.space <= space_.left || follower.match <= furthest) continue;
    if (!raft::is_incoming_voter(driver_.membership(), follower.id)) continue;
    best = follower.id;
    furthest = follower.match;
  }
  return best;
}

/// Returns: none if the command may be proposed.
std::optional<Error> Node::Impl::why_no_space(const state::Operation& operation,
                                              const state::Stamp& stamp) const {
  const DiskSpace left = driver_.disk_space();
  if (left == DiskSpace::kEnough || HOLDFAST_SEEDED_BUG(low_space_takes_writes)) return std::nullopt;
  const DiskSpace needed = space_for(operation, *machine_);
  if (left >= needed) return std::nullopt;
  // Its caller did not hear what came of it; to refuse it would say that nothing did.
  if (left != DiskSpace::kNone && machine_->remembers(stamp)) return std::nullopt;
  if (driver_.status().transferring) {
    return Error{Errc::kUnavailable,
                 "leadership is being transferred to a member with more disk space; try again"};
  }
  std::string members = space_.left < needed ? options_.name : std::string();
  for (const raft::FollowerStatus& follower : driver_.followers()) {
    if (follower.space >= needed) continue;
    members += (members.empty() ? "" : ", ") + name_of(follower.id);
  }
  if (left == DiskSpace::kNone) {
    return Error{Errc::kDiskFull, "the disk is full on " + members +
                                      "; writes fail until you free some space there, but reads still work"};
  }
  return Error{Errc::kDiskFull, "disk space is low on " + members +
                                    "; new data is rejected until you free some space there, but reads, "
                                    "deletes, lock releases and leases still work"};
}

void Node::Impl::check_memory() {
  memory_.review();
  const bool has_too_much_history = memory_.has_too_much_history();
  PastIndex& index = past_reads_.index();
  if (has_too_much_history || memory_.is_low()) index.trim_now();
  // The effect of the last compaction is known only after the index was trimmed.
  if (!has_too_much_history || !may_do_duties() || !index.is_trimmed()) return;
  if (const Revision first = duties_.halve_history(now())) {
    ports_.logging.write(
        LogLevel::kWarn, "history_compacted_for_memory",
        {{"first_revision", first}, {"history_bytes", machine_->config().history_memory_bytes()}});
  }
}

}  // namespace holdfast::node
