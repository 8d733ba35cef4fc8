#include "peer/copies.h"

#include <algorithm>
#include <cstddef>

#include "base/seeded_bug.h"

namespace holdfast::peer {

namespace {

constexpr std::size_t kMaxAnsweredChallenges = 16;

bool contains_run(const std::vector<raft::RunId>& runs, raft::RunId run) {
  return std::find(runs.begin(), runs.end(), run) != runs.end();
}

raft::RunId run_on_record(MemberId member, const std::vector<Peer>& peers) {
  const auto record = std::ranges::find(peers, member, &Peer::id);
  return record == peers.end() ? raft::RunId() : record->run;
}

/// Whether the membership shows that `coming` is the real member, and that `there` is the copy.
bool takes_over(const Hello& coming, const Hello& there, raft::RunId recorded, raft::RunId dialed) {
  if (!recorded || !contains_run(coming.runs, recorded)) return false;
  if (!contains_run(there.runs, recorded)) return !HOLDFAST_SEEDED_BUG(stale_copy_is_not_evicted);
  // A copy has connected while the member was unreachable, but the member's address does not lead to the
  // copy.
  return dialed == run_of(coming) && !contains_run(coming.runs, run_of(there)) &&
         !HOLDFAST_SEEDED_BUG(unreachable_copy_is_not_evicted);
}

}  // namespace

raft::RunId run_of(const Hello& hello) { return hello.runs.empty() ? raft::RunId() : hello.runs.back(); }

bool is_second_copy(const Hello& coming, const Hello& there, const std::vector<Peer>& peers,
                    raft::RunId dialed) {
  if (!run_of(coming) || !run_of(there) || run_of(coming) == run_of(there)) return false;
  if (HOLDFAST_SEEDED_BUG(remembered_run_displaces) && contains_run(coming.runs, run_of(there))) return false;
  return !takes_over(coming, there, run_on_record(coming.member, peers), dialed);
}

Lineage lineage_of(const Hello& coming, const Hello& there, const Identity& self,
                   const std::vector<Peer>& peers) {
  if (contains_run(coming.runs, run_of(there))) return Lineage::kDescendant;
  // An uncommitted or outdated record is not the cluster's choice.
  if (self.settled_membership < self.membership_index || knows_more(coming, self)) return Lineage::kUnknown;
  // `there` is a snapshot of `coming`, and must not lock out its running original.
  if (contains_run(there.runs, run_of(coming))) return Lineage::kUnknown;
  const raft::RunId recorded = run_on_record(coming.member, peers);
  const bool is_superseded = contains_run(there.runs, recorded) && !contains_run(coming.runs, recorded) &&
                             !HOLDFAST_SEEDED_BUG(old_machine_is_not_marked);
  return is_superseded ? Lineage::kSuperseded : Lineage::kUnknown;
}

void AnsweredChallenges::add(raft::RunId run) {
  if (contains(run)) return;
  if (runs_.size() == kMaxAnsweredChallenges) runs_.erase(runs_.begin());
  runs_.push_back(run);
}

bool AnsweredChallenges::contains(raft::RunId run) const { return contains_run(runs_, run); }

Refusal refuse_second_copy(const Hello& coming, const Hello& there, Lineage lineage,
                           const std::string& address, const AnsweredChallenges& answered) {
  const bool is_concurrent =
      answered.contains(run_of(coming)) || HOLDFAST_SEEDED_BUG(open_connection_proves_a_copy);
  const bool may_be_restart = !is_concurrent && lineage != Lineage::kUnknown;
  Refusal refusal{RefusalReason::kSecondCopy,
                  "member '" + coming.name + "' is already connected from " + address};
  refusal.explanation +=
      may_be_restart ? "; if its machine has failed, that connection times out within seconds, and otherwise "
                       "this process runs on a copy of its data directory and must be stopped"
                     : ": two processes are running as the same member, because a machine or data directory "
                       "was copied or a --name was reused; stop the duplicate";
  if (is_concurrent) refusal.live_run = run_of(there);
  refusal.is_superseded =
      lineage == Lineage::kSuperseded && (is_concurrent || HOLDFAST_SEEDED_BUG(rolled_back_disk_is_marked));
  return refusal;
}

bool proves_copy(const Refusal& refusal, const Identity& self, const Peer& dialed) {
  // The answer may have locked out the other process, and one of the two must remain.
  if (refusal.reason != RefusalReason::kSecondCopy || self.has_answered_challenge) return false;
  // A peer with another address may belong to a copy of the whole cluster, which has its own records.
  if (refusal.is_superseded) return parse_endpoint(refusal.peer_address) == dialed.endpoint;
  return refusal.live_run && contains_run(self.runs, refusal.live_run) &&
         refusal.live_run != self.runs.back();
}

}  // namespace holdfast::peer
