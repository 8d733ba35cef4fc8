#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/random.h"
#include "raft/core.h"
#include "raft/log.h"
#include "raft/persistence.h"
#include "raft/progress.h"
#include "raft/quorum.h"
#include "raft/read_index.h"

namespace holdfast::raft {

struct Follower {
  /// Ids of what its leader was asked and has not answered, in order.
  std::vector<std::uint64_t> questions;
  Instant asked_at;
};

struct PreCandidate {
  quorum::Votes votes;
};

struct Candidate {
  quorum::Votes votes;
};

/// Leadership on its way to another voter: proposals are refused until it is there or `deadline` is reached.
struct Transfer {
  MemberId to;
  Instant deadline;
  Handover why;
  bool told = false;  ///< it was told to campaign since the last heartbeat
};

struct Leader {
  /// Every member but this one, and those removed by an entry that is not committed yet.
  std::map<MemberId, Progress> followers;
  Index first_of_term;  ///< its no-op: nothing is complete before that is committed
  ReadIndex reads;
  std::optional<Transfer> transfer;
  std::size_t uncommitted_bytes = 0;  ///< of the entries behind the commit index
  Instant next_heartbeat;
  bool heartbeat_due = false;              ///< everybody is to hear from this leader before the step ends
  std::optional<Instant> commit_news_due;  ///< while a follower is owed the news of a commit
  std::optional<Instant> last_commit;      ///< when the commit index last advanced
  Index urgent_commit;                     ///< the commit index at the last AnnounceCommit
  bool commits_often = false;  ///< the last two commits were less than Options::commit_news_delay apart
  bool records_due = true;     ///< what members say of themselves may not be on record; see member_records.h
};

/// A member that is connected, or has voted to found the cluster.
struct Connected {
  PeerInfo info;
  RunId on_record;  ///< its newest start on record here when it said so
};

/// What a member in doubt has learned from the other voters; see doubt.h.
struct Survey {
  std::map<MemberId, SurveyReply> replies;
  bool is_second_round = false;
  /// The last term and index of the newest log. Set once all voters have replied in the second round.
  std::optional<std::pair<Term, Index>> newest;
};

/// Everything one member knows. The files beside this one are functions over it, one concept a file; only
/// Core::step calls into them from outside, and it hands `output` to the driver when they are done.
struct Replica {
  Replica(const Options& given_options, Restored restored, Instant start);

  bool is_leader() const { return std::holds_alternative<Leader>(role); }
  Leader* leading() { return std::get_if<Leader>(&role); }
  const Leader* leading() const { return std::get_if<Leader>(&role); }
  /// The one in force.
  const Membership& membership() const { return *log.memberships().in_force(); }
  /// Returns: none if this member does not lead, or does not lead `id`.
  Progress* follower(MemberId id);
  const Progress* follower(MemberId id) const;

  // Constant after construction.
  const Options options;

  // What is or will be durable. Changed in memory first; outbox.cc hands it out at the end of the step.
  HardState hard_state;
  bool hard_state_changed = false;
  Log log;
  Persistence persistence;

  // handed_out <= commit <= log.last_index(), and log.base_index() <= handed_out. None of them falls. A
  // checkpoint that is installed raises all of them.
  Index commit;
  Index handed_out;  ///< committed entries up to here were given to the driver
  Index held_by_all;

  // Who leads, as far as known. `leader` is none whenever the role is not kFollower or kLeader.
  std::variant<Follower, PreCandidate, Candidate, Leader> role;
  MemberId leader;
  Instant heard_from_leader;      ///< means something while `leader` is another member
  bool has_known_leader = false;  ///< since it started, also if it led itself
  /// It has reason to think that there is no leader, and has neither heard of one nor stood since.
  bool suspects = false;
  /// All members are busy until about then; see long_work.h.
  Instant silent_until;

  // See slow_disks.h.
  int failed_elections = 0;  ///< since it last knew a leader, up to a limit
  Instant votes_due;
  std::optional<Term> waited_in;  ///< the term in which votes_due was set

  Survey survey;

  /// What those who are connected say of themselves; see data_ids.h.
  std::map<MemberId, Connected> connected;
  /// Those who have said that they are new, since this member's own start; see founding.h.
  std::set<MemberId> new_founders;
  /// Another member's log showed that this one's data is an older copy; where its own membership came from
  /// then. See older_copies.h.
  std::optional<Index> told_rolled_back_at;
  /// Another member's log showed that the cluster has outgrown this lone voter; where its own membership came
  /// from then. See lone_voter.h.
  std::optional<Index> outgrown_at;
  bool has_led_alone = false;         ///< since it started
  std::uint64_t late_heartbeats = 0;  ///< likewise, that left an interval late or more

  /// While set, the store is replacing the log by this checkpoint, and the log stands still; see snapshot.h.
  std::optional<Snapshot> installing;

  DiskSpace space = DiskSpace::kEnough;
  /// For want of space, in this term: the leader need not be told where to go on.
  bool turned_commands_down = false;

  // Time and chance. Neither is ever looked up: time comes with each step, chance from the seed.
  Instant now;
  Instant election_deadline;
  Random random;

  /// The last confirmation round begun here. Not reset with the term, so no round is ever mistaken.
  std::uint64_t last_round = 0;

  Output output;                   ///< of the step under way
  std::vector<Message> then_send;  ///< becomes output.persist->then_send
};

Role role_of(const Replica& replica);
/// Is this member the only voter?
bool is_alone(const Replica& replica);

}  // namespace holdfast::raft
