#include <algorithm>
#include <span>

#include "base/seeded_bug.h"
#include "raft/disk_space.h"
#include "raft/doubt.h"
#include "raft/follow.h"
#include "raft/lone_voter.h"
#include "raft/outbox.h"
#include "raft/receive.h"
#include "raft/replication.h"
#include "raft/slow_disks.h"

namespace holdfast::raft {

namespace {

/// Where a leader should look next: the last place at which the logs may still match, going by its term for
/// the entry that does not.
void refuse(Replica& replica, MemberId from, const AppendEntries& append) {
  const Index hint = replica.log.last_not_after(append.previous_index, append.previous_term);
  send(replica, from,
       AppendReply{false, append.previous_index, hint, replica.log.term_at(hint).value_or(Term()),
                   append.round, replica.space});
}

/// The leader hears that this follower lives, and nothing about its log.
void answer_only(Replica& replica, MemberId from, const AppendEntries& append) {
  send(replica, from, AppendReply{false, Index(), Index(), Term(), append.round, replica.space});
}

std::span<const Entry> before_first_command(const std::vector<Entry>& entries) {
  const auto first_command = std::find_if(
      entries.begin(), entries.end(), [](const Entry& entry) { return entry.kind == EntryKind::kCommand; });
  return {entries.begin(), first_command};
}

/// Appends what is new; replaces what conflicts, and only that: a late message must not cut off what a newer
/// one brought. Returns: false if it contradicts what is committed, which no leader does.
bool take(Replica& replica, std::span<const Entry> entries) {
  const auto is_new = [&](const Entry& entry) {
    if (HOLDFAST_SEEDED_BUG(truncate_a_matching_suffix) && entry.index > replica.commit) return true;
    return entry.index >= replica.log.base_index() && !replica.log.matches(entry.index, entry.term);
  };
  const auto first_new = std::find_if(entries.begin(), entries.end(), is_new);
  if (first_new == entries.end()) return true;
  if (first_new->index <= replica.commit) return false;
  if (first_new->index <= replica.log.last_index()) {
    replica.log.truncate_after(first_new->index.previous());
    replica.persistence.truncated(first_new->index.previous());
  }
  std::for_each(first_new, entries.end(), [&](const Entry& entry) { replica.log.append(entry); });
  return true;
}

}  // namespace

void receive_append_entries(Replica& replica, MemberId from, const AppendEntries& append) {
  if (!follow(replica, from)) return;
  if (replica.installing) return answer_only(replica, from, append);  // the log stands still
  const bool has_space = takes_commands(replica, append);
  if (has_space) replica.turned_commands_down = false;
  // What is compacted here is committed, so it matches whatever a leader has there.
  const bool compacted = append.previous_index < replica.log.base_index();
  if (compacted && is_alone(replica)) {
    // Except what the only voter has committed without others that it does not know.
    contradict_lone_voter(replica);
    return answer_only(replica, from, append);
  }
  const bool contradicts = replica.log.term_at(append.previous_index).has_value() &&
                           HOLDFAST_SEEDED_BUG(append_behind_another_term);
  if (!compacted && !contradicts && !replica.log.matches(append.previous_index, append.previous_term))
    return replica.turned_commands_down ? answer_only(replica, from, append) : refuse(replica, from, append);
  const std::span<const Entry> entries =
      has_space ? std::span(append.entries) : before_first_command(append.entries);
  // Told where the log ends, the leader would send the rest again and again.
  if (entries.size() < append.entries.size()) replica.turned_commands_down = true;
  if (entries.empty() && !append.entries.empty()) return answer_only(replica, from, append);
  if (!take(replica, entries)) return contradict_lone_voter(replica);
  const Index matching = append.previous_index + entries.size();
  const Index known = HOLDFAST_SEEDED_BUG(commit_beyond_what_matches) ? replica.log.last_index() : matching;
  commit_up_to(replica, std::min(append.commit, known));
  replica.held_by_all = std::max(replica.held_by_all, std::min(append.held_by_all, matching));
  if (replica.hard_state.in_doubt && matching >= append.commit) caught_up_with_leader(replica);
  // The acknowledgement waits for the disk, but a new leader needs a quorum within an election timeout.
  if (is_storing_vote(replica)) answer_only(replica, from, append);
  acknowledge(replica, from, matching, append.round);
}

}  // namespace holdfast::raft
