#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/blob.h"
#include "base/ids.h"

namespace holdfast::raft {

/// What an entry carries. Stored and sent: DO NOT CHANGE THE NUMBERS.
enum class EntryKind : std::uint8_t {
  kNoop = 0,        ///< a new leader's first entry. Ref: Raft §8
  kCommand = 1,     ///< opaque to raft; state/ applies it
  kMembership = 2,  ///< a new Membership: in force from when it is appended on, not from when it is committed
};

/// One start of a member's process: a random number, kept in its data directory before the process promises
/// anything. Ref: docs/internals/raft.md, "Older copies"
using RunId = StrongId<struct RunIdTag>;

struct Member {
  MemberId id;
  std::string name;
  std::string peer_address;  ///< "host:port" where other members reach it
  /// The UUID of its data directory: 32 hexadecimal digits; empty until the member has shown it for the first
  /// time. Once it is known the id stands for that directory only: see docs/internals/raft.md, "Data ids".
  std::string data_id = {};
  RunId run = {};  ///< its newest start that a leader has heard of; none if its version does not tell
  /// Its data turned out to be an older copy: it counts for nothing until it has caught up.
  bool rolled_back = false;
  /// It was added to be a voter, so the leader promotes it once it has caught up. The core ignores this
  /// field.
  bool is_to_vote = false;

  friend bool operator==(const Member&, const Member&) = default;
};

/// Who takes part. A joint membership has voters on both sides, and a decision needs a majority of each.
/// Ref: Raft §6
struct Membership {
  std::vector<Member> voters;
  std::vector<Member> outgoing_voters;  ///< not empty only while joint
  std::vector<Member> learners;         ///< receive entries, do not count

  // For automatic membership, and zero without it. The core only replicates these fields.
  std::uint8_t desired_size = 0;
  std::uint8_t confirmed_size = 0;  ///< the part of desired_size that every member has seen in its own file

  bool is_joint() const { return !outgoing_voters.empty(); }
  friend bool operator==(const Membership&, const Membership&) = default;
};

/// More voters only make every decision wait for more of them.
constexpr std::size_t kMaxVoters = 7;
constexpr std::size_t kMaxLearners = 7;

struct Entry {
  Term term;
  Index index;
  EntryKind kind = EntryKind::kCommand;
  Blob payload;
  /// Set exactly when kind is kMembership; the payload is empty then. How it is encoded is the rims' affair:
  /// schema/membership.h. Owners: the log in memory and whoever copied the entry from it; immutable.
  std::shared_ptr<const Membership> membership = nullptr;

  friend bool operator==(const Entry& a, const Entry& b) {
    const bool same_membership =
        a.membership && b.membership ? *a.membership == *b.membership : a.membership == b.membership;
    return a.term == b.term && a.index == b.index && a.kind == b.kind && a.payload == b.payload &&
           same_membership;
  }
};

/// What a checkpoint of the replicated state stands for: everything up to `index`, whose entry is of `term`,
/// and the membership in force there. Ref: Raft §7
struct Snapshot {
  Index index;
  Term term;
  Membership membership;

  friend bool operator==(const Snapshot&, const Snapshot&) = default;
};

/// What must be durable before a message that depends on it is sent; always written together. Ref: Raft fig.
/// 2
struct HardState {
  Term term;
  MemberId voted_for;     ///< none if zero
  bool in_doubt = false;  ///< the store has discarded a commit that may have been acknowledged; see doubt.h

  friend bool operator==(const HardState&, const HardState&) = default;
};

enum class Role : std::uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

/// Why a leader transfers its leadership. It is only reported. Sent: DO NOT CHANGE THE NUMBERS.
enum class Handover : std::uint8_t {
  kUnknown = 0,
  kRequested = 1,
  kShutdown = 2,
  kDiskSpace = 3,
  kSlowDisk = 4,
  kDamage = 5,
  kRemoved = 6,
  kFilesLost = 7,
};

/// What the disk of a member has room for. More is greater. Sent: DO NOT CHANGE THE NUMBERS.
enum class DiskSpace : std::uint8_t {
  kNone = 0,     ///< only what lets a leader be elected: terms, votes, no-ops, memberships
  kReserve = 1,  ///< a write has met a full disk: commands that free something, from what was held back
  kLow = 2,      ///< and those that add little, for as long as a lease lasts
  kEnough = 3,
};

}  // namespace holdfast::raft
