#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "base/time.h"
#include "raft/messages.h"
#include "raft/peer_info.h"
#include "raft/types.h"

/// What happens to a member. docs/internals/raft.md has the rules for a driver.
namespace holdfast::raft {

/// Time has passed; expected at Core::deadline() or soon after.
struct Tick {};
struct Receive {
  Message message;
};
/// Commands to append, in order, at consecutive indexes. Answered by Output::accepted or Output::refused:
/// kNotLeader, kUnavailable (leadership is on its way to another), kOverloaded (too much is uncommitted).
struct Propose {
  std::vector<Blob> commands;
};
/// The Persist with this sequence, and all before it, are durable.
struct Persisted {
  std::uint64_t sequence = 0;
};
/// Does the leader that this member follows, or is, still lead, as of now? Answered by Output::confirmed or
/// Output::unconfirmed under `id`. Ids must increase. All that wait share one round. Ref: Diss. §6.4
struct ConfirmLeadership {
  std::uint64_t id = 0;
};
/// A confirmation that takes longer has a long way to go, and does not keep the next one waiting.
constexpr Duration kLongWay = milliseconds(5);
/// Hands leadership to a voter, or to the best one if `to` is none. Given up after an election timeout.
/// Output::refused if it cannot begin: kNotLeader, kInvalidArgument (`to` is no voter, or this member).
struct TransferLeadership {
  MemberId to;
  Handover why = Handover::kUnknown;
};
/// Replaces who takes part. Whoever becomes a voter must be a learner that has caught up; several may come
/// and go in one step. An empty data id in `target` stands for the one on record. Answered by
/// Output::accepted with the index of the entry, or by Output::refused: kNotLeader; kUnavailable (not now:
/// the leader has not committed in its own term, another change is open, leadership is on its way to another,
/// a learner has not caught up, a majority of the new voters does not answer); kInvalidArgument (never). Done
/// once an entry of kind kMembership that is not joint is committed at or behind that index. Ref: Raft §6
struct ChangeMembership {
  Membership target;  ///< outgoing_voters empty: the core makes the joint step and leaves it again
};
/// What is committed and applied next takes about so long, on the other members too. Given again when it is
/// applied: others may still be at it for as long.
struct LongWork {
  Duration time;
};
/// Clients of followers wait for what is committed, so a leader skips Options::commit_news_delay for it.
struct AnnounceCommit {};

/// Entries up to and including `through` are in a durable checkpoint and need not be kept.
struct Compact {
  Index through;
};
/// A connection to a member was made, and this is what it said of itself. Given before anything that came
/// over it; and nothing that came over an older connection is stepped after another data id or another start
/// was shown: an acknowledgement of the disk that is gone would be taken for one of the new disk.
struct PeerConnected {
  MemberId member;
  PeerInfo info;
};
/// A member of this cluster wants to connect, and says this of itself, whether or not it is let in.
struct PeerGreeted {
  PeerInfo info;
};
/// The connection to a member was lost; what was in flight to it may be lost. Lost to the leader, it makes
/// this member ask the others for a pre-vote soon.
struct PeerLost {
  MemberId member;
};
/// The whole of a checkpoint is here: may it replace the log? Answered by Output::may_install. If so, the log
/// stands still until Installed or InstallAbandoned is stepped, and the store may begin: nothing that it does
/// for the install must become durable before.
struct BeginInstall {
  Snapshot snapshot;
};
/// The install that may_install allowed is durable: the stored log is empty behind the image.
struct Installed {
  Snapshot snapshot;
};
/// The install that may_install allowed did not happen, and nothing changed in the store: a damaged image.
struct InstallAbandoned {};

/// The disk has room for less, or for more again. With less than enough a follower takes commands only from a
/// leader that spares space; with none it takes no commands and is not handed leadership, but still takes
/// what lets another member lead, so that reads go on.
struct SpaceChanged {
  DiskSpace space = DiskSpace::kEnough;
};

/// This member becomes a follower without a leader. A leader first instructs another voter to campaign. No
/// input follows.
struct Withdraw {};

using Input = std::variant<Tick, Receive, Propose, Persisted, ConfirmLeadership, TransferLeadership,
                           ChangeMembership, Compact, LongWork, PeerConnected, PeerGreeted, PeerLost,
                           BeginInstall, Installed, InstallAbandoned, SpaceChanged, AnnounceCommit, Withdraw>;

}  // namespace holdfast::raft
