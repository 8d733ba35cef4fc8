#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "raft/inputs.h"
#include "raft/messages.h"
#include "raft/outputs.h"
#include "raft/peer_info.h"
#include "raft/types.h"

/// Consensus as a pure state machine: no clock, thread, socket, file or randomness of its own. Everything
/// that happens comes in as an Input; everything to be done goes out as an Output. docs/internals/raft.md
/// lists both.
namespace holdfast::raft {

struct Options {
  MemberId self;
  Duration election_timeout = milliseconds(1000);  ///< drawn anew from [1x, 1.5x) each time
  Duration heartbeat_interval = milliseconds(100);
  Duration commit_news_delay{0};  ///< for so long a commit waits for entries that carry the news of it
  /// What this member says of itself. Its data id must be there, see docs/internals/raft.md, "Data ids";
  /// without runs its starts are not told apart.
  PeerInfo info;
  /// A member that is the only voter waits for so long after its start before it stands: its cluster may have
  /// grown without this data. Zero: nobody else could have been there.
  Duration listen_first{0};
  /// The member could not load its checkpoint. It votes and stores entries, but cannot apply them, so it
  /// never campaigns.
  bool lacks_state = false;
  std::size_t max_append_bytes = 1 << 20;     ///< of entries in a message; one entry may exceed it
  std::size_t max_appends_in_flight = 64;     ///< AppendEntries with entries, per follower
  std::size_t max_bytes_in_flight = 8 << 20;  ///< of entries, per follower; the last message may exceed it
  std::size_t max_uncommitted_bytes = 64
                                      << 20;  ///< of entries at the leader; beyond it proposals are refused
  std::uint64_t promotion_lag = 1000;         ///< entries that a learner to be promoted may be behind
  std::uint64_t seed = 1;  ///< another one at each start: questions to the leader are numbered from it
};

/// What a member finds on its disk when it starts.
struct Restored {
  HardState hard_state;
  Membership
      membership;    ///< in force at base_index: of the founders, or of the checkpoint that was installed
  Index base_index;  ///< the last compacted entry; zero if none
  Term base_term;
  std::vector<Entry> entries;  ///< those after it
  Index applied;  ///< already in the checkpoint: base_index <= applied; committed entries up to it are not
                  ///< given again
};

/// How a leader sends to one other member. Ref: docs/internals/raft.md, "The leader's view of a follower"
enum class Pace : std::uint8_t {
  kProbe,          ///< one message at a time, until it is known where the logs match
  kReplicate,      ///< pipelined
  kNeedsSnapshot,  ///< what it needs next was compacted here
};

/// What a leader knows of one other member.
struct FollowerStatus {
  MemberId id;
  Pace pace = Pace::kProbe;
  Index match;                      ///< it durably has the leader's log up to here
  Index next;                       ///< what it is sent next
  std::size_t in_flight = 0;        ///< messages
  std::size_t bytes_in_flight = 0;  ///< of entries
  Instant last_heard;
  DiskSpace space = DiskSpace::kEnough;  ///< as it last said
};

/// What an observer may know of a member.
struct Status {
  Role role = Role::kFollower;
  Term term;
  MemberId leader;
  Index commit;
  Index last;
  Term last_term;  ///< of the entry at `last`
  Index durable;
  /// A leader's: its own term's no-op is committed, so reads and proposals are complete.
  bool own_term_committed = false;
  bool transferring = false;
  /// Its data is an older copy, as another member's log showed; it does not stand until it has caught up.
  bool rolled_back = false;
  bool in_doubt = false;  ///< see doubt.h
  /// It was named as a founder, and nothing was written to its log yet.
  bool unwritten = false;
  std::uint64_t late_heartbeats = 0;  ///< as a leader, since it started: they left an interval late or more
};

struct Replica;

class Core {
 public:
  /// Requires: restored.base_index <= restored.applied <= the last restored entry, and the entries are
  /// consecutive from base_index + 1 on.
  Core(const Options& options, Restored restored, Instant now);
  ~Core();
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  /// The only way in. Requires: `now` does not go back.
  [[nodiscard]] Output step(Instant now, Input input);

  /// When step(Tick) is due next.
  Instant deadline() const;
  Status status() const;
  // Of it, what is asked for with every call.
  Role role() const;
  Term term() const;
  /// The founders who have not said that they are new, while this member waits for them to begin a cluster.
  std::vector<MemberId> awaited_founders() const;
  /// The voters whose replies a member in doubt is waiting for.
  std::vector<MemberId> unsurveyed_voters() const;
  /// A leader's view of the others, in the order of the membership; empty on any other member.
  std::vector<FollowerStatus> followers() const;
  /// What can be committed now, going by the disks: a leader's own, and those of a majority. Another member's
  /// own.
  DiskSpace disk_space() const;
  /// The one in force: of the newest membership entry in the log, committed or not, else of the base.
  const Membership& membership() const;
  /// Where it comes from; the base if no entry changed it since, zero if it is that of the founders. It is
  /// settled once this is committed.
  Index membership_index() const;
  /// The same of the newest membership that is known to be committed.
  Index settled_membership_index() const;
  /// The one in force at an index, as a compaction through it or a checkpoint of it must record. Requires:
  /// the index is in the log in memory, or the last compacted one.
  std::shared_ptr<const Membership> membership_at(Index index) const;
  /// Returns: the term of an entry of the log in memory, or of the last compacted one; none for any other
  /// index.
  std::optional<Term> term_at(Index index) const;
  /// The checkpoint that Output::may_install allowed and whose outcome was not stepped yet.
  const std::optional<Snapshot>& installing() const;
  /// Lowest index that every member is known to hold, as the leader last told (or knows). Advice for
  /// compaction: whoever keeps its log from here on spares the others a snapshot.
  Index held_by_all() const;
  /// The size of the log in memory.
  std::size_t log_bytes() const;
  /// See Log::compaction_point().
  Index compaction_point(std::size_t bytes, Index limit) const;

 private:
  std::unique_ptr<Replica> replica_;
};

}  // namespace holdfast::raft
