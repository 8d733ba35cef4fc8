#include "raft/slow_disks.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"
#include "raft/role.h"
#include "raft/transfer.h"

namespace holdfast::raft {
namespace {

constexpr int kMaxDoublings = 2;
// In election timeouts.
constexpr int kMaxVoteTime = 6;
constexpr int kHungAfter = 20;
// On equal disks, one write can take six times as long as another, if it waits for a WAL checkpoint.
constexpr int kFasterBy = 8;

Duration disk_wait(const Replica& replica) {
  return replica.now - replica.persistence.waiting_since().value_or(replica.now);
}

bool has_faster_disk(const Replica& replica, MemberId id) {
  if (!is_ready_to_lead(replica, id)) return false;
  const Progress& progress = *replica.follower(id);
  // The timer samples messages, so it may have missed the one that the follower is stuck on.
  const Duration latency = std::max(progress.append_timer.latency(replica.now),
                                    replica.now - progress.owes_since.value_or(replica.now));
  return progress.match() >= replica.persistence.durable() &&
         (kFasterBy * latency <= disk_wait(replica) ||
          HOLDFAST_SEEDED_BUG(slow_leader_yields_to_a_slow_voter));
}

}  // namespace

bool is_storing_vote(const Replica& replica) {
  return !replica.persistence.hard_state_durable() &&
         disk_wait(replica) >= replica.options.heartbeat_interval;
}

bool awaits_slow_election(const Replica& replica) {
  return is_storing_vote(replica) ||
         (std::holds_alternative<Candidate>(replica.role) && replica.now < replica.votes_due);
}

void allow_time_for_votes(Replica& replica) {
  const Duration write_time = replica.persistence.last_write_time();
  if (write_time < replica.options.heartbeat_interval) return;
  // Only once in a term, so that a member that can never win cannot keep the others from campaigning.
  if (std::exchange(replica.waited_in, replica.hard_state.term) == replica.hard_state.term) return;
  // A vote may wait for one earlier write.
  replica.votes_due = replica.now + std::min(2 * write_time, kMaxVoteTime * replica.options.election_timeout);
  postpone_election(replica);
  replica.election_deadline += replica.votes_due - replica.now;
}

void back_off(Replica& replica) {
  replica.election_deadline =
      replica.now + (replica.election_deadline - replica.now) * (1 << replica.failed_elections);
  replica.failed_elections = std::min(replica.failed_elections + 1, kMaxDoublings);
}

MemberId faster_voter(const Replica& replica) {
  if (!disk_is_stalled(replica)) return {};
  // Without a quorum of faster voters, commits would still wait for this disk. If the disk hangs, another
  // voter gets its chance anyway, because it may reach members that this leader does not.
  const bool has_quorum = quorum::reached<int>(replica.membership(), [&](MemberId id) {
                            return has_faster_disk(replica, id) ? 1 : 0;
                          }) == 1;
  if (!has_quorum && disk_wait(replica) < kHungAfter * replica.options.election_timeout) return {};
  return furthest_voter(replica, has_faster_disk);
}

}  // namespace holdfast::raft
