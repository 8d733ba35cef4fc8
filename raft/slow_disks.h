#pragma once

#include "raft/replica.h"

/// Keeps a leader, and completes elections, when a write takes longer than an election timeout.
/// Ref: docs/internals/raft.md, "Slow disks"
namespace holdfast::raft {

/// Whether a new term or vote has been waiting for the disk for a heartbeat interval.
bool is_storing_vote(const Replica& replica);

/// Whether this member takes part in an election that is waiting for a disk. Another election would only
/// discard the work.
bool awaits_slow_election(const Replica& replica);

/// Delays this member's next campaign until other members, with disks like its own, can have stored a vote.
void allow_time_for_votes(Replica& replica);

/// Doubles a candidate's timeout for each election that has timed out, up to a limit.
void back_off(Replica& replica);

/// Returns: the voter that should replace this leader because of the leader's disk, or none.
/// Requires: the replica leads.
MemberId faster_voter(const Replica& replica);

}  // namespace holdfast::raft
