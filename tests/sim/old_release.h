#pragma once

#include <cstdint>
#include <vector>

#include "base/random.h"
#include "raft/types.h"
#include "tests/sim/backup.h"

/// The data that a release below kOldestServedLevel has left.
namespace holdfast::sim {

/// The term of all entries of an older release.
constexpr Term kOldTerm{1};

/// The log of a leader that has served keys, locks and instances at `level`. Its first two entries start the
/// cluster, with `members` as the membership.
std::vector<raft::Entry> draw_old_log(Random& random, std::uint16_t level, const raft::Membership& members);

/// Errors: kCorrupt.
Result<Backup> backup_of_log(const std::vector<raft::Entry>& log);

}  // namespace holdfast::sim
