#pragma once

#include <array>

#include "tests/sim/seeded_bugs.h"

namespace holdfast::sim::automatic {

/// The seeded bugs of node/membership, which the other worlds do not run. A first seed that finds
/// the bug only shortens the search.
inline constexpr std::array<SeededBug, 6> kSeededBugs = {{
    {"data_of_another_cluster_is_set_aside", "a removed member joins the leader of another cluster", 1000,
     113},
    {"foreign_count_confirms_growth", "the file of another cluster's member confirms a growth", 1000},
    {"growth_does_not_wait_for_the_files", "the cluster grows while a member still has the old number", 1000},
    {"shrink_waits_for_a_lost_member", "a shrink that needs a lost surplus member for a quorum never ends",
     1000},
    {"silent_peer_counts_as_empty", "an empty member bootstraps although a peer has not responded", 1000},
    {"wrong_peer_counts_as_a_response", "a response from another process counts for the expected peer", 1000},
}};

/// The seeded bugs of peer/, which only the worlds of copies run.
inline constexpr std::array<SeededBug, 8> kSeededBugsOfCopies = {{
    {"old_machine_is_not_marked", "the old machine of a moved member takes its place back", 500},
    {"open_connection_proves_a_copy", "a member is marked as a copy when it restarts after a power failure",
     500},
    {"patterns_are_not_compared", "stale DNS connects a cluster to its copy in another namespace", 500},
    {"replica_accepts_any_pattern", "a member without a pattern follows a copy of its cluster", 500},
    {"remembered_run_displaces", "a copy of a running member displaces that member", 500},
    {"rolled_back_disk_is_marked", "a member is marked as a copy when its disk is rolled back", 500},
    {"stale_copy_is_not_evicted", "an old copy that connected first locks the real member out", 500},
    {"unreachable_copy_is_not_evicted", "a copy with the original's address locks the real member out", 500},
}};

}  // namespace holdfast::sim::automatic
