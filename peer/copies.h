#pragma once

#include <string>
#include <vector>

#include "peer/handshake.h"

/// The rules for two processes that claim to be the same member. Pure.
/// Ref: docs/internals/design.md#copies
namespace holdfast::peer {

/// Returns: the run of the process that sent the Hello, or zero if its version does not send runs.
raft::RunId run_of(const Hello& hello);

/// Whether `coming` must be refused, because `there` is connected as the same member and is responding.
/// `dialed` is the run of the process that this member has reached at that member's address, or zero.
bool is_second_copy(const Hello& coming, const Hello& there, const std::vector<Peer>& peers,
                    raft::RunId dialed = {});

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
Refusal refuse_second_copy(const Hello& coming, const Hello& there, const std::string& address,
                           const AnsweredChallenges& answered);

/// Whether the refusal proves that the data directory of `self` is a copy: an earlier start of that directory
/// is still running, although only one process can use a directory at a time.
bool proves_copy(const Refusal& refusal, const Identity& self);

}  // namespace holdfast::peer
