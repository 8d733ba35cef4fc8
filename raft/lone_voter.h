#pragma once

#include "raft/replica.h"

/// The only voter elects itself and commits by itself, asking nobody. If its data is a copy from before its
/// cluster had others, that makes a second cluster beside the one that there is, with the same locks. So it
/// listens before it stands: the others know it, and look for it. docs/internals/raft.md, "Copies of a lone
/// voter".
namespace holdfast::raft {

/// Is this member's data a copy of the only voter's, from before its cluster had others? Nobody can tell from
/// its own log: another member has said so.
bool is_outgrown(const Replica& replica);

/// Another member tells what it has on record of this one, which is the only voter as far as its log goes.
/// Requires: it has this member's data on record.
void hear_of_others(Replica& replica, const PeerInfo& info);

/// The term in which a candidate stands. Two candidates of one term ask the same voters, but a copy of a lone
/// voter asks nobody: it draws the term by lot, so that its entries are never taken for the cluster's.
Term term_to_stand_in(Replica& replica);

/// A leader's log does not have what this member, the only voter, has committed: unlike a checkpoint, entries
/// cannot take it back. If it is known to be outgrown, that is because it has led by itself.
void contradict_lone_voter(Replica& replica);

}  // namespace holdfast::raft
