#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/callback.h"
#include "raft/types.h"
#include "rpc/method.h"
#include "rpc/methods/member_status.h"

namespace holdfast::rpc {

class Loop;
struct Identity;
class OtherMembers;
class ParkedCalls;

/// Where a watch stood, which may want to go on here. docs/internals/design.md#epochs
struct Position {
  ClusterId cluster;
  Revision revision;
  std::uint64_t epoch = 0;  ///< in which that revision was made; 0: not known, and not compared
};

/// Of that revision; without an epoch if this member has not come so far.
Position position_at(const node::Node& node, const Identity& identity, Revision revision);

/// Errors: kHistoryChanged if that cluster is none of ours.
Result<void> check_cluster(const Identity& identity, ClusterId cluster);
/// Waits until this member has come as far as `seen`, or is known to be as far as anybody.
/// Errors: kHistoryChanged if what was seen is not in the history here; those of Node::linearizable_read.
void check_position(node::Node& node, const Identity& identity, const Position& seen, Duration within,
                    Callback<void(Result<void>)> done);

/// Answered with its position: where a watch from now on begins.
struct NewestRevision {
  using Declaration = Declare<"newest_revision", Position, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember); }
  void add_uses(Uses&) const {}  // probes use it
  Result<Position> read(const node::Node& node, const Identity& identity) const;
};

struct HistoryComparison {
  bool is_lost = false;      ///< the history lacks the position, and did not begin with a restore
  bool is_restored = false;  ///< the history began with a restore
};

/// Lets a client distinguish a cluster that has lost its data from a deletion and from a restore.
struct CompareHistory {
  Position seen;

  using Declaration = Declare<"compare_history", HistoryComparison, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember); }
  void add_uses(Uses&) const {}  // reveals no more than NewestRevision
  Result<HistoryComparison> read(const node::Node& node, const Identity& identity) const;
};

enum class MemberRole { kVoter, kLearner, kJoining, kLeaving };
struct MemberEntry {
  raft::Member member;
  MemberRole role = MemberRole::kVoter;
  std::string client_endpoint;  ///< empty: not known yet
  Index match;                  ///< as the leader knows; zero: not known
};
/// Every member once, in order of name.
std::vector<MemberEntry> member_entries(const raft::Membership& membership);

struct MemberList {
  ClusterId cluster;
  std::string leader;
  bool changing = false;
  Index last;                          ///< of the answering member's log
  std::vector<MemberEntry> members;    ///< in order of name
  std::vector<raft::Member> founders;  ///< empty: the answering member does not know
  std::uint8_t desired_size = 0;       ///< zero without automatic membership
};
struct ListMembers {
  bool serializable = false;

  using Declaration = Declare<"list_members", MemberList, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kLeader, serializable); }
  void add_uses(Uses&) const {}  // for joining members, and for etcd's clients before they log in
  Result<MemberList> read(const MemberInfo& member) const;
};

/// Changes of who takes part. Errors: membership.h, Node::change_membership.
struct MemberChanged {
  MemberId id;
  MemberRole role = MemberRole::kVoter;
  Index index;
};
struct AddMember {
  std::string name;
  std::string peer_address;
  bool is_to_vote = false;

  using Declaration = Declare<"add_member", MemberChanged, Limits::kMessageSize, Filter::kNone, Has::kAudit>;
  Route route() const { return Route::write(IfLost::kUnknown); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void audit(AuditRecord& record) const {
    record.resource("member:" + name).text("peer_address", peer_address);
  }
  void start(Loop& loop, node::Node& node, const MemberInfo& member, Duration within, Pending pending) const;
};
struct PromoteMember {
  std::string name;

  using Declaration =
      Declare<"promote_member", MemberChanged, Limits::kMessageSize, Filter::kNone, Has::kAudit>;
  Route route() const { return Route::write(IfLost::kUnknown); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void audit(AuditRecord& record) const { record.resource("member:" + name); }
  void start(Loop& loop, node::Node& node, Duration within, Pending pending) const;
};
struct RemoveMember {
  std::string name;

  using Declaration =
      Declare<"remove_member", MemberChanged, Limits::kMessageSize, Filter::kNone, Has::kAudit>;
  Route route() const { return Route::write(IfLost::kUnknown); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void audit(AuditRecord& record) const { record.resource("member:" + name); }
  void start(Loop& loop, node::Node& node, Duration within, Pending pending) const;
};
struct ReplaceMember {
  std::string name;
  std::string new_name;  ///< a learner that takes over

  using Declaration =
      Declare<"replace_member", MemberChanged, Limits::kMessageSize, Filter::kNone, Has::kAudit>;
  Route route() const { return Route::write(IfLost::kUnknown); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void audit(AuditRecord& record) const { record.resource("member:" + name).text("replacement", new_name); }
  void start(Loop& loop, node::Node& node, Duration within, Pending pending) const;
};
struct ResizeCluster {
  std::uint32_t size = 0;

  using Declaration =
      Declare<"resize_cluster", MemberChanged, Limits::kMessageSize, Filter::kNone, Has::kAudit>;
  Route route() const { return Route::write(IfLost::kRepeat); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void audit(AuditRecord& record) const { record.details().text("size", std::to_string(size)); }
  void start(Loop& loop, node::Node& node, const MemberInfo& member, Duration within, Pending pending) const;
};

struct LeadershipTransferred {
  std::string leader;
  Term term;
};
struct TransferLeadership {
  std::string name;

  using Declaration =
      Declare<"transfer_leadership", LeadershipTransferred, Limits::kMessageSize, Filter::kNone, Has::kAudit>;
  Route route() const { return Route::to(AnsweredBy::kLeader); }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void audit(AuditRecord& record) const { record.resource("member:" + name); }
  void start(node::Node& node, Duration within, Pending pending) const;
};

/// What this member says of itself.
struct OwnStatus {
  using Declaration = Declare<"own_status", MemberStatus, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses&) const {}  // clients choose a member with it
  Result<MemberStatus> read(const MemberInfo& member) const { return own_status(member); }
};
/// Asks every member for its own status, for two fifths of the call's time.
struct ShowStatus {
  bool for_alarms = false;  ///< only etcd's alarms are told of it, which every user may see

  using Declaration =
      Declare<"show_status", ClusterStatus, Limits::kMessageSize, Filter::kNone, Has::kCredentials>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const { for_alarms ? uses.login() : uses.cluster(How::kRead); }
  Credentials credentials() const { return Credentials::kLocalLogin; }
  void start(const MemberInfo& member, OtherMembers& others, Duration within, Pending pending) const;
};

/// Whom this member takes the caller for.
struct ShowCaller {
  using Declaration = Declare<"show_caller", Caller, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses&) const {}
  void start(Pending pending) const;
};

/// Where clients reach the members; in order, each once.
struct Endpoints {
  std::vector<std::string> list;
  friend bool operator==(const Endpoints&, const Endpoints&) = default;
};
/// Answered once there is a list, and it is another than `known`: for clients that stay while members are
/// replaced under them. Errors: kStopping.
struct AwaitEndpoints {
  Endpoints known;

  using Declaration = Declare<"await_endpoints", Endpoints, Limits::kMessageSize, Filter::kNone>;
  Route route() const {
    return Route::to(AnsweredBy::kThisMember, known.list.empty() ? Route::kNoFlags : Route::kWaitsForChange);
  }
  void add_uses(Uses&) const {}  // every client follows the cluster with it
  void start(ParkedCalls& parked, Pending pending) const;
};

/// An internal method.
template <>
struct Write<state::RecordMember>
    : DeclareWrite<"record_member", state::RecordMember, state::Done, Limits::kOperation> {
  Route route() const { return Route::write(IfLost::kRepeat); }
};

}  // namespace holdfast::rpc
