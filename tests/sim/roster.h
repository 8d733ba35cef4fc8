#pragma once

#include <memory>
#include <string>
#include <vector>

#include "raft/types.h"
#include "tests/sim/member.h"
#include "tests/sim/network.h"
#include "tests/sim/oracle.h"

/// Questions about who takes part.
namespace holdfast::sim {

using Members = std::vector<std::unique_ptr<Member>>;

/// Null: it is not in there.
const raft::Member* find(const raft::Membership& membership, MemberId id);
bool has_vote(const raft::Membership& membership, MemberId id);
Member* find(const Members& members, MemberId id);
/// For people: "{1 2 3?} {1 2} (4)", that is the voters, a question mark behind whom the record says nothing
/// of, the outgoing ones, and the learners.
std::string describe(const raft::Membership& membership);

/// Who leads in the newest term, by its own account; null: nobody.
Member* leader_of(const Members& members);

/// Has it anything of this cluster, durably? One that is new, or begins with a backup, has not.
bool has_log(const Member& member, const Oracle& oracle);

/// Was it started with another backup than this cluster begins with?
bool begins_otherwise(const Member& member, const Oracle& oracle);

/// Is another disk on record than the one it has, or is that one damaged? What it promised is gone.
bool has_lost_its_disk(const Member& member, const raft::Membership& membership);

/// Are there the disks that it takes to elect a leader under this membership? It may not be joint.
bool has_majority(const Members& members, const raft::Membership& membership);

/// May this disk be lost now? A cluster survives the loss of a minority of its disks: one at a time, until it
/// is taken off the record, and only while the other disks on record are most of the voters', whichever of
/// the memberships in the logs of those who take part prevails. And not as long as it could be taken for a
/// founder that begins for the first time (docs/internals/raft.md, "Data ids").
bool may_lose_disk(const Members& members, const Oracle& oracle, MemberId id);

/// May its disk be put back to the copy that is kept of it? As may_lose_disk(), and only if all others who
/// have a log know of a start that the copy does not remember: what nobody knows, nobody can notice
/// (docs/internals/raft.md, "Older copies").
bool may_be_put_back(const Members& members, const Oracle& oracle, const Member& member);

/// Those that can tell a copy of a lone voter that its cluster has others. Without one it is not started: cut
/// off from all others it would lead (docs/internals/raft.md, "Copies of a lone voter").
std::vector<Member*> who_can_tell(const Members& members, const Network& network, const Member& copy);

/// Its disk comes back, unless the other one has been taken in by now.
void return_disk(const Members& members, const Oracle& oracle, Member& member);

/// Has everybody who takes part the disk that is on record?
bool all_have_their_disks(const Members& members, const raft::Membership& membership);

}  // namespace holdfast::sim
