#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "node/ports/transport.h"
#include "raft/peer_info.h"

namespace holdfast::sim {

/// What a process says of itself when it connects, and so with everything that it sends.
struct Greeting {
  MemberId member;
  std::uint64_t disk = 1;       ///< which of its disks it has: a wiped one is another
  std::uint64_t exchanges = 0;  ///< how often it began with other data than it had
  Index membership;             ///< of the entry that its membership comes from
  Index settled_membership;     ///< the same, of the newest that it knows to be committed
  /// What it said when it started. Owners: the process, and what is under way from it; immutable.
  std::shared_ptr<const raft::PeerInfo> info = nullptr;
  /// Who takes part, as it knows it. Owners: likewise.
  std::shared_ptr<const raft::Membership> record = nullptr;
  std::uint16_t feature_level = 0;  ///< the highest that it supports
};

/// The UUID of a data directory.
std::string data_id_of(MemberId member, std::uint64_t disk);

/// Whom a process is connected with: what peer/ does, as far as its node can tell. A connection is as good as
/// made when something comes over it. It is refused to strangers and to those who show another disk than the
/// one on record, unless they have a later membership; and what an older connection carried does not arrive
/// after a newer one was made.
class Links {
 public:
  enum class Arrival { kOutdated, kRefused, kKnown, kNew };

  /// `lax`: everybody is let in. The core's own rules must be enough.
  explicit Links(bool lax) : lax_(lax) {}

  void set_members(const raft::Membership& membership, node::MembershipIndex index);
  Index membership_index() const { return index_.in_force; }
  Index settled_membership() const { return index_.settled; }
  const std::shared_ptr<const raft::Membership>& members() const { return members_; }

  /// Something comes from there. With kNew a connection was made: the last one is lost.
  Arrival hear(const Greeting& greeting);
  /// Would this process talk to that one?
  bool talks_to(const Greeting& other) const;
  /// Has it another disk on record for that one?
  bool knows_other_disk(const Greeting& greeting) const;
  bool connected(MemberId member) const;
  void lose(MemberId member);

  void refused_by(MemberId member) { refusing_.insert(member); }
  /// Does a majority of the voters that it knows refuse it?
  bool is_refused(const raft::Membership& in_force);

 private:
  struct Link {
    std::uint64_t exchanges = 0;  // the newest that was welcome
    std::size_t starts = 0;       // with that data, as it said when it was connected
    bool connected = false;
    std::uint64_t judged = 0;  // by which of the memberships
  };
  bool welcomes(const Greeting& greeting) const;

  const bool lax_;
  std::shared_ptr<const raft::Membership> members_ = std::make_shared<const raft::Membership>();
  node::MembershipIndex index_;
  std::uint64_t version_ = 1;  // of the membership
  std::map<MemberId, Link> links_;
  std::set<MemberId> refusing_;
};

}  // namespace holdfast::sim
