#pragma once

#include <vector>

#include "raft/replica.h"

/// When a new cluster may begin. Members whose disks were wiped look like founders: two of three would found
/// a cluster beside the one that the third still has. So a log in which nothing was written helps another one
/// only after every founder has said, since this member's own start, that nothing is in its log either, and
/// that it begins with the same state: none, or that of a backup.
/// Ref: docs/internals/raft.md, "Founding"
namespace holdfast::raft {

/// Takes note of what a member said of its log.
void hear_founder(Replica& replica, MemberId member, const PeerInfo& info);

/// Is this member named as a founder, in a log that ends where it began? A member that joins a cluster begins
/// with a membership in which some data is on record; so does every log that was ever written to.
bool is_unwritten(const Replica& replica);

/// Does the candidate's log end where this founder's began?
bool begins_alike(const Replica& replica, const RequestVote& request);

/// May this member stand with its unwritten log, and vote for another one?
bool may_found(const Replica& replica);

/// Who has not said yet that it is new. Returns: nobody if this member does not wait for a cluster to begin.
std::vector<MemberId> awaited_founders(const Replica& replica);

}  // namespace holdfast::raft
