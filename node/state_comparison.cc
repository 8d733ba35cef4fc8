#include "node/state_comparison.h"

#include <string>
#include <utility>

#include "base/seeded_bug.h"
#include "raft/quorum.h"

namespace holdfast::node {

void StateComparison::note(Index index, std::uint64_t digest) {
  own_ = {index, digest};
  std::erase_if(others_, [index](const auto& other) { return other.second.index < index; });
}

bool StateComparison::hear(MemberId from, const raft::StateDigest& digest) {
  raft::StateDigest& newest = others_[from];
  if (digest.index >= newest.index) newest = digest;
  return !digest.answer && own_.index && digest.index == own_.index && digest.digest != own_.digest;
}

StateComparison::Verdict StateComparison::judge(const raft::Membership& membership, MemberId self) const {
  if (!own_.index) return Verdict::kPending;
  std::map<MemberId, std::uint64_t> digests = {{self, own_.digest}};
  for (const auto& [id, other] : others_) {
    const bool comparable =
        other.index == own_.index || HOLDFAST_SEEDED_BUG(compare_states_of_different_entries);
    if (comparable) digests.emplace(id, other.digest);
  }
  // Each digest stands for election, with the votes of those who have it.
  bool pending = false;
  for (const auto& [candidate, digest] : digests) {
    raft::quorum::Votes votes;
    for (const auto& [id, theirs] : digests) votes[id] = theirs == digest;
    const auto outcome = raft::quorum::count(membership, votes);
    if (outcome == raft::quorum::Outcome::kWon) {
      return digest == own_.digest ? Verdict::kSame : Verdict::kDiffers;
    }
    pending = pending || outcome == raft::quorum::Outcome::kPending;
  }
  return pending ? Verdict::kPending : Verdict::kDisputed;
}

Result<void> StateComparison::check(const raft::Membership& membership, MemberId self, LogSink& logging) {
  const Verdict verdict = judge(membership, self);
  if (verdict == Verdict::kDisputed && std::exchange(disputed_, own_.index) != own_.index)
    logging.write(LogLevel::kError, "states_disputed", {{"index", own_.index}, {"digest", own_.digest}});
  if (verdict != Verdict::kDiffers) return {};
  const std::string message =
      "the state of this member differs from that of a majority of the members at log index " +
      std::to_string(own_.index.value());
  logging.write(LogLevel::kError, "state_differs",
                {{"error", message}, {"index", own_.index}, {"digest", own_.digest}});
  return fail(Errc::kStateDiffers, message);
}

}  // namespace holdfast::node
