#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "auth/auth_table.h"
#include "base/ids.h"
#include "node/condition.h"
#include "node/history/history_limits.h"
#include "node/ports/storage_use.h"
#include "raft/types.h"

namespace holdfast::node {
class Node;
}

namespace holdfast::rpc {

struct MemberInfo;

/// How well a member's peer port is protected.
struct PeerAuthentication {
  bool checks_members = false;  ///< the peer port accepts only members
  std::string shared_ca =
      {};  ///< explains why the peer port trusts certificates of the client port, if it does
};

/// What a member says of itself, or what is known of one that did not answer.
struct MemberStatus {
  /// Another member, as this one sees it.
  struct Other {
    MemberId id;
    bool reached = false;  ///< this one can send to it
    Index match;           ///< a leader's: it durably has the log up to here; zero: not known
  };

  /// In bytes. See node::MemoryStatus.
  struct Memory {
    std::uint64_t limit = 0;
    std::uint64_t quota = 0;
    std::uint64_t state = 0;
    std::uint64_t watches = 0;
    std::uint64_t watch_budget = 0;  ///< zero: no limit
  };

  MemberId id;
  std::string name;
  std::string endpoint;
  std::optional<raft::Role> role;  ///< none: not known
  Term term;
  Index commit;
  Index applied;
  // Of the newest entry in its log, committed or not; zero: an older version does not say.
  Term last_term;
  Index last;
  std::vector<MemberId> voters;  ///< by its own log; those that join or leave, too
  bool answered = false;
  std::string leader;  ///< a name; empty: it knows none
  ClusterId cluster;
  std::vector<node::Condition> conditions;  ///< none: it does its part
  std::vector<Other> others;
  node::StorageUse storage;
  Revision first_watchable;             ///< zero: a member of an older version does not say
  node::HistoryLimits history_limits;   ///< both are given
  std::uint64_t max_message_bytes = 0;  ///< that it takes from a client; 0: an older version does not say
  std::string leader_endpoint;
  auth::Mode auth_mode = auth::Mode::kOff;
  bool checks_members = false;            ///< see PeerAuthentication
  std::vector<std::string> would_refuse;  ///< see Gate
  std::optional<Memory> memory;           ///< none: the member runs an older version
  /// Separate from `conditions`, because released clients treat a member with any condition as unhealthy.
  std::vector<node::Condition> warnings;
  std::string shared_ca;  ///< see PeerAuthentication
  // Empty and zero if the member did not respond or runs a version before 0.4.0.
  std::string version;                  ///< of Holdfast
  std::uint16_t feature_level = 0;      ///< enabled in the cluster, as far as this member has applied the log
  std::uint16_t max_feature_level = 0;  ///< the highest that this member supports
};

struct ClusterStatus {
  ClusterId cluster;
  std::string leader;
  std::vector<MemberStatus> members;  ///< in order of name
  int failure_tolerance = -1;         ///< see below
};

/// How many more voters can fail without a loss of the quorum, as this member sees it. -1 without a quorum.
int failure_tolerance(const node::Node& node);
/// The same, from the status of all members. A voter with a condition counts as failed.
int failure_tolerance(const raft::Membership& membership, std::span<const MemberStatus> members);

MemberStatus own_status(const MemberInfo& self);
/// Every member once, in order of name, with nothing known but its name and address.
std::vector<MemberStatus> silent_members(const node::Node& node);

/// Adds to each member's conditions what the others have seen of it: that they cannot send to it, and how far
/// behind one is that cannot say so itself.
void add_what_others_see(std::span<MemberStatus> members);

/// The warnings of own_status() that take no scan of the catalog.
std::vector<node::Condition> own_warnings(const MemberInfo& self);

/// Moves each member's warnings to the end of its conditions.
void list_warnings_as_conditions(std::span<MemberStatus> members);

/// The leader that the answering member with the highest term knows; empty: none does.
std::string leader_among(std::span<const MemberStatus> members);

/// The member with the newest data, if its cluster cannot elect a leader and only --force-new-cluster there
/// helps: the data of each voter is an older copy. Nobody can know whether that member has all that was
/// committed, so it is for an operator to decide. Null: it is not so.
const MemberStatus* find_survivor(std::span<const MemberStatus> members);
/// Says so in the conditions of the voters.
void name_survivor(std::span<MemberStatus> members);

}  // namespace holdfast::rpc
