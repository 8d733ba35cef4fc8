#pragma once

#include "raft/replica.h"

/// Handing leadership over. Ref: Diss. §3.10
namespace holdfast::raft {

/// Begins to hand over to `to`, or to the voter that is furthest if none; asked again for the same one, it
/// goes on. Says in output.refused why not: one hand-over at a time, since two candidates sent at once would
/// take each other's votes past the protection of the leader.
void begin_transfer(Replica& replica, MemberId to, Handover why);
/// Tells the target to campaign once it has the whole log; gives up if it is no voter any more. A leader that
/// was removed begins to hand over, or steps down if there is nobody. Requires: the replica leads.
void advance_transfer(Replica& replica);
/// See Withdraw.
void withdraw(Replica& replica);
/// Steps down immediately and instructs `to` to campaign, so that no member waits for a timeout.
/// Requires: the replica leads, as for the functions below.
void abdicate(Replica& replica, MemberId to);

/// Whether the member is another voter that responds and has disk space.
bool is_ready_to_lead(const Replica& replica, MemberId id);
/// Returns: the eligible member with the longest log, or none.
MemberId furthest_voter(const Replica& replica,
                        bool (*is_eligible)(const Replica&, MemberId) = is_ready_to_lead);

}  // namespace holdfast::raft
