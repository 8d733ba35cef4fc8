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
  const auto record =
      std::find_if(peers.begin(), peers.end(), [&](const Peer& peer) { return peer.id == coming.member; });
  return record == peers.end() || !takes_over(coming, there, record->run, dialed);
}

void AnsweredChallenges::add(raft::RunId run) {
  if (contains(run)) return;
  if (runs_.size() == kMaxAnsweredChallenges) runs_.erase(runs_.begin());
  runs_.push_back(run);
}

bool AnsweredChallenges::contains(raft::RunId run) const { return contains_run(runs_, run); }

Refusal refuse_second_copy(const Hello& coming, const Hello& there, const std::string& address,
                           const AnsweredChallenges& answered) {
  const bool is_concurrent =
      answered.contains(run_of(coming)) || HOLDFAST_SEEDED_BUG(open_connection_proves_a_copy);
  const bool may_be_restart = !is_concurrent && contains_run(coming.runs, run_of(there));
  Refusal refusal{RefusalReason::kSecondCopy,
                  "member '" + coming.name + "' is already connected from " + address};
  refusal.explanation +=
      may_be_restart ? "; if its machine has failed, that connection times out within seconds, and otherwise "
                       "this process runs on a copy of its data directory and must be stopped"
                     : ": two processes are running as the same member, because a machine or data directory "
                       "was copied or a --name was reused; stop the duplicate";
  if (is_concurrent) refusal.live_run = run_of(there);
  return refusal;
}

bool proves_copy(const Refusal& refusal, const Identity& self) {
  return refusal.reason == RefusalReason::kSecondCopy && refusal.live_run &&
         contains_run(self.runs, refusal.live_run) && refusal.live_run != self.runs.back();
}

}  // namespace holdfast::peer
