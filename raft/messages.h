#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "raft/types.h"

/// What members say to each other. On the wire: schema/peer.capnp.
namespace holdfast::raft {

/// Asks for a vote; with `pre_vote`, asks whether one would be given, changing nothing. Ref: Raft §5.2, Diss.
/// §9.6
struct RequestVote {
  bool pre_vote = false;
  bool transfer =
      false;  ///< told to campaign by the leader: voters do not protect that leader. Ref: Diss. §4.2.3
  Index last_index;
  Term last_term;
  /// What the candidate's membership in force has as the receiver's data id; empty if nothing. A member whose
  /// own log does not show that it is known grants its vote only to a candidate whose log does.
  /// Ref: docs/internals/raft.md, "Data ids"
  std::string recorded_data_id = {};
  /// And what it has of the receiver's starts: see Member. Ref: docs/internals/raft.md, "Older copies"
  RunId recorded_run = {};
  bool recorded_rolled_back = false;
  friend bool operator==(const RequestVote&, const RequestVote&) = default;
};

struct VoteReply {
  bool pre_vote = false;
  bool granted = false;
  /// Of the voter, when it helps to found a cluster: whoever is elected with an empty log must put on record
  /// whose votes elected it, and may not have heard that from a connection.
  std::string data_id = {};
  friend bool operator==(const VoteReply&, const VoteReply&) = default;
};

/// Also the heartbeat, when it carries no entries. Ref: Raft §5.3
struct AppendEntries {
  Index previous_index;
  Term previous_term;
  Index commit;
  /// The leader's confirmation round: a reply that echoes it proves that the receiver still followed this
  /// leader after the round began. Ref: Diss. §6.4 (ReadIndex)
  std::uint64_t round = 0;
  /// Every member has its log up to here. Advice: whoever keeps its log from here on spares others a
  /// snapshot.
  Index held_by_all;
  std::vector<Entry> entries;
  /// The leader takes no commands that store much: a follower with little space takes those that it sends.
  bool spares_space = false;
  friend bool operator==(const AppendEntries&, const AppendEntries&) = default;
};

struct AppendReply {
  bool accepted = false;
  /// Accepted: the last index now known to match, and durable. Rejected: the previous_index that did not
  /// match; zero says nothing of the log.
  Index index;
  /// Rejected: the receiver's hint where to try next, see raft/replication. Ref: Raft §5.3, fast back-off
  Index hint_index;
  Term hint_term;
  std::uint64_t round = 0;               ///< echoed
  DiskSpace space = DiskSpace::kEnough;  ///< of the sender
  bool in_doubt = false;                 ///< the sender counts toward no quorum; see doubt.h
  friend bool operator==(const AppendReply&, const AppendReply&) = default;
};

/// A follower asks its leader what a read that waits there must have seen. Ref: Diss. §6.4
struct ReadIndexRequest {
  std::uint64_t question = 0;  ///< of all lives of this member, no other has this number
  friend bool operator==(const ReadIndexRequest&, const ReadIndexRequest&) = default;
};

struct ReadIndexReply {
  std::uint64_t question = 0;
  Index read_index;
  friend bool operator==(const ReadIndexReply&, const ReadIndexReply&) = default;
};

/// Tells the receiver to campaign at once. Ref: Diss. §3.10
struct TimeoutNow {
  Handover why = Handover::kUnknown;
  friend bool operator==(const TimeoutNow&, const TimeoutNow&) = default;
};

/// A piece of a checkpoint, for a follower that needs entries which are compacted. Made and taken by the
/// node; the core sees to it that it comes from the leader of the current term. Ref: Raft §7
struct InstallSnapshot {
  Snapshot snapshot;
  std::string digest;      ///< of the whole checkpoint
  std::uint64_t size = 0;  ///< of the whole checkpoint, in bytes
  std::uint64_t offset = 0;
  Blob data;  ///< the bytes from `offset` on
  friend bool operator==(const InstallSnapshot&, const InstallSnapshot&) = default;
};

/// How far a follower is with a checkpoint. That it is installed is said by an accepting AppendReply.
struct InstallReply {
  Index index;                    ///< of the checkpoint
  std::uint64_t next_offset = 0;  ///< the first byte it lacks
  bool refused = false;           ///< it cannot take this checkpoint; try another, or later

  /// The follower has disk space only for a snapshot of `bytes`. The report names no checkpoint, so leaders
  /// below feature level 13 ignore it.
  static InstallReply room_report(std::uint64_t bytes) { return {Index(), bytes, true}; }
  bool is_room_report() const { return refused && !index; }
  friend bool operator==(const InstallReply&, const InstallReply&) = default;
};

/// What a member's state was as of an entry. Made and taken by the node: no matter of the core's.
struct StateDigest {
  Index index;
  std::uint64_t digest = 0;
  bool answer = false;  ///< to one that came with another digest; it is not answered again
  friend bool operator==(const StateDigest&, const StateDigest&) = default;
};

/// A member in doubt asks a voter how far its term and log have come. See doubt.h.
struct SurveyRequest {
  std::uint64_t nonce = 0;  ///< differs at each start of the sender
  friend bool operator==(const SurveyRequest&, const SurveyRequest&) = default;
};

struct SurveyReply {
  std::uint64_t nonce = 0;
  Term term;
  Term last_term;
  Index last_index;
  std::vector<MemberId> voters;  ///< according to the sender's log
  friend bool operator==(const SurveyReply&, const SurveyReply&) = default;
};

/// Members compare their wall clocks. The node sends and receives this message, and the core ignores it.
struct ClockReading {
  std::uint64_t asked_at = 0;  ///< by the monotonic clock of the member that asks; the reply repeats it
  std::uint64_t wall_ms = 0;   ///< zero in a request
  friend bool operator==(const ClockReading&, const ClockReading&) = default;
};

/// A follower or learner may have unread lease renewals. The node sends and receives this message, and the
/// core ignores it.
struct OverloadReport {
  std::uint32_t busy_ms = 0;  ///< how long the sender expects to need for those renewals
  friend bool operator==(const OverloadReport&, const OverloadReport&) = default;
};

/// A member replaces its damaged checkpoint with the leader's. The node sends and receives this message, and
/// the core ignores it. See node/checkpoint/checkpoint_repair.h.
struct Repair {
  /// Sent between members: DO NOT CHANGE THE ORDER.
  enum class Step : std::uint8_t {
    kWanted,
    kGranted,  ///< from the leader
    kRefused,  ///< from the leader, whose checkpoint is damaged too
    kReady,    ///< the member applies nothing after `applied`
    kEnded,
  };
  Step step = Step::kWanted;
  Index applied;
  friend bool operator==(const Repair&, const Repair&) = default;
};

using Body = std::variant<RequestVote, VoteReply, AppendEntries, AppendReply, TimeoutNow, InstallSnapshot,
                          InstallReply, ReadIndexRequest, ReadIndexReply, StateDigest, SurveyRequest,
                          SurveyReply, ClockReading, OverloadReport, Repair>;

struct Message {
  MemberId from;
  MemberId to;
  Term term;
  Body body;
  friend bool operator==(const Message&, const Message&) = default;
};

}  // namespace holdfast::raft
