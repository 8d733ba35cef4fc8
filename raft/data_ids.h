#pragma once

#include <string>

#include "raft/replica.h"

/// A member's id stands for one data directory. Every promise (a vote, an acknowledgement) lives in that
/// directory; another one under the same id, a wiped disk, remembers none of them and must not be taken for
/// it. These are the rules; docs/internals/raft.md, "Data ids", says why they are enough.
namespace holdfast::raft {

/// What the membership has on record; empty: nothing, or no such member.
std::string recorded_data_id(const Membership& membership, MemberId id);

/// Is this member's own data id in its membership, in force or committed? Then its disk is the one that the
/// log speaks of.
bool own_data_is_recorded(const Replica& replica);

/// Did `id` show another data id than the one on record? Then its answers do not count, and a leader
/// sends it nothing.
bool shows_other_data(const Replica& replica, MemberId id);

/// Does what this member says count for a leader's majorities: commit, reads, check-quorum? Only if its data
/// id is on record, and this start of its process: only then would a wiped disk under its id, or an older
/// copy of the same one, be noticed.
bool counts(const Replica& replica, MemberId id);

/// May this member vote for a candidate that sent `request`, as far as its data is concerned? One whose own
/// data id is on record in its own log or in the candidate's may: its disk is the one that was counted.
/// A member that does not know helps only those who found a cluster with it. Requires: the candidate's log
/// covers this one's.
bool may_help(const Replica& replica, const RequestVote& request);

/// May this member stand, as far as its data is concerned? If its data id is on record, or if it founds a
/// cluster.
bool may_stand(const Replica& replica);

/// What a member that is connected says of itself, or this one. Returns: null if nothing is known of it.
const PeerInfo* info_of(const Replica& replica, MemberId id);
RunId run_on_record(const Replica& replica, MemberId id);

void peer_connected(Replica& replica, MemberId member, PeerInfo info);
void peer_lost(Replica& replica, MemberId member);

}  // namespace holdfast::raft
