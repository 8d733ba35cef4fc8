#pragma once

#include <vector>

#include "raft/replica.h"

/// A store cannot tell a write that a power failure has torn from an acknowledged write that was damaged
/// later. A member whose store has discarded such a write is *in doubt*: it may have forgotten entries, a
/// term and a vote.
///
///     in doubt --all voters replied--> bounded --its log is as new as theirs--> settled
///        '--------- a leader has committed its current run without its help --------'
///
/// Ref: docs/internals/raft.md, "A damaged last commit"
namespace holdfast::raft {

/// Whether this member has no bound on what it has forgotten. It then counts toward no quorum.
bool has_unbounded_doubt(const Replica& replica);
/// Whether a log with this last entry contains every committed entry that this member may have forgotten.
bool covers_doubt(const Replica& replica, Term last_term, Index last_index);

/// The voters whose replies are missing.
std::vector<MemberId> unsurveyed_voters(const Replica& replica);
/// Does nothing unless this member is in doubt.
void survey_voters(Replica& replica);
/// Returns: false if the message is not part of a survey. A survey is independent of terms.
bool receive_survey(Replica& replica, const Message& message);

/// The log contains everything that the leader has committed.
void caught_up_with_leader(Replica& replica);
/// Settles the doubt if there is no other voter to ask, or the operator has accepted the risk.
void review_doubt_at_start(Replica& replica);

}  // namespace holdfast::raft
