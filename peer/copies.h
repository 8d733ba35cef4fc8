#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "peer/handshake.h"

/// The rules for two processes that claim to be the same member. Pure.
/// Ref: docs/internals/design.md#copies
namespace holdfast::peer {

/// Returns: the run of the process that sent the Hello, or zero if the Hello lists no runs.
raft::RunId run_of(const Hello& hello);

/// Whether `coming` must be refused, because `there` is connected as the same member and is responding.
/// `dialed` is the run of the process that this member has reached at that member's address, or zero.
bool is_second_copy(const Hello& coming, const Hello& there, const std::vector<Peer>& peers,
                    raft::RunId dialed = {});

/// How the data directory of a refused process relates to the directory of the connected process. Only a
/// challenge shows whether they are two directories, because a dead process can still appear connected.
enum class Lineage : std::uint8_t {
  kUnknown,     ///< either could be the real member, so no challenge is sent
  kDescendant,  ///< it remembers the connected run: a restart, or a snapshot of the running member
  kSuperseded,  ///< it lacks the run on record: a rolled-back disk, or the directory that a move left behind
};

/// Requires: is_second_copy(). `self` and `peers` belong to the member that refuses `coming`.
Lineage lineage_of(const Hello& coming, const Hello& there, const Identity& self,
                   const std::vector<Peer>& peers);

/// The challenges that a connected process has answered. A challenge is the run of a refused process. A run
/// is a random number that is drawn at startup, so the answer proves that both processes have run
/// concurrently.
class AnsweredChallenges {
 public:
  void add(raft::RunId run);
  bool contains(raft::RunId run) const;

 private:
  std::vector<raft::RunId> runs_;  // the newest, oldest first
};

/// The refusal for `coming`. `address` and `answered` belong to the connection of `there`.
Refusal refuse_second_copy(const Hello& coming, const Hello& there, Lineage lineage,
                           const std::string& address, const AnsweredChallenges& answered);

/// Whether the refusal from `dialed` proves that the data directory of `self` is a copy: another process is
/// running as this member, and is either an earlier start of this directory or the cluster's choice.
bool proves_copy(const Refusal& refusal, const Identity& self, const Peer& dialed);

}  // namespace holdfast::peer
