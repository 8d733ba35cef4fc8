#pragma once

#include <map>

#include "base/ids.h"
#include "base/logging.h"
#include "base/result.h"
#include "raft/messages.h"
#include "raft/types.h"

namespace holdfast::node {

/// Tells whether this member's state is what the others have. At an entry that the leader proposes for that
/// (state::CompareStates) every member notes its digest and tells the others; each judges itself by what a
/// majority of the voters has, so that neither a wrong leader nor a wrong follower can stop those that are
/// right. Ref: docs/internals/design.md#digests
class StateComparison {
 public:
  enum class Verdict {
    kPending,   ///< too few have told theirs, or this member has nothing to compare
    kSame,      ///< a majority has what this member has
    kDiffers,   ///< a majority agrees on something else: this member's state is wrong
    kDisputed,  ///< states differ, and no majority tells which one is right
  };

  /// This member's own, as of an entry that it has just applied.
  void note(Index index, std::uint64_t digest);
  /// Another member's. Returns: whether it is to be told this member's again: they differ, and a member that
  /// comes to that entry late has missed what the others said.
  bool hear(MemberId from, const raft::StateDigest& digest);
  /// The state was replaced by another member's: what was noted is not its digest.
  void reset() { own_ = {}; }

  Verdict judge(const raft::Membership& membership, MemberId self) const;
  /// Logs a bad verdict. A dispute is logged once. Errors: kStateDiffers.
  Result<void> check(const raft::Membership& membership, MemberId self, LogSink& logging);
  /// Whether check() has found the current comparison disputed.
  bool is_disputed() const { return disputed_ && disputed_ == own_.index; }
  /// Index zero: none.
  const raft::StateDigest& own() const { return own_; }

 private:
  raft::StateDigest own_;
  std::map<MemberId, raft::StateDigest> others_;  // the newest of each
  Index disputed_;                                // of the last disputed comparison
};

}  // namespace holdfast::node
