#pragma once

#include "raft/replica.h"

/// A data directory can be put back to an older copy of itself: a restored backup, a rolled-back virtual
/// machine, a clone. It has the right data id, and has forgotten votes and acknowledgements. The log has on
/// record the newest start of each member; a directory that does not remember that one is an older copy, and
/// so is a log that lacks what it acknowledged to this leader. docs/internals/raft.md, "Older copies", says
/// why these rules are enough, and what they cannot see.
namespace holdfast::raft {

/// A candidate whose log covers this one's has that on record of this member's starts.
void hear_own_record(Replica& replica, RunId recorded);
/// A member that connects says what it has on record. One that lags may know of a start that this one has
/// long forgotten.
void hear_own_record(Replica& replica, const PeerInfo& info);

/// Is this member's own data an older copy that has not caught up yet? It then neither votes nor stands.
bool is_rolled_back(const Replica& replica);

/// Does the candidate's log show that this member's data is an older copy? Requires: it covers this one's.
bool shows_older_copy(const Replica& replica, const RequestVote& request);

/// Brings `member` up to date with what it says of its starts, for the next membership entry. What it said
/// before its start on record came there proves nothing: then it is to say it again.
/// Requires: the replica leads.
void record_run(Replica& replica, Member& member, const PeerInfo& info);

/// The leader forgets what a member acknowledged that comes back with an older copy. Requires: it leads it.
void forget_if_older_copy(Replica& replica, MemberId id, const PeerInfo& info);

/// A follower does not have an entry that it has acknowledged, or had not when it said so: another round
/// tells which. Returns: true if it has lost it.
bool has_lost_entry(Replica& replica, Progress& progress, const AppendReply& refusal);

}  // namespace holdfast::raft
