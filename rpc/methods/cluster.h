#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "node/node.h"
#include "raft/types.h"
#include "rpc/call_options.h"
#include "rpc/methods/member_status.h"

namespace holdfast::rpc {

struct ServiceContext;
class Pending;

/// Where a watch stood, which may want to go on here. docs/internals/decisions/0050-epochs.md
struct Position {
  ClusterId cluster;
  Revision revision;
  std::uint64_t epoch = 0;  ///< in which that revision was made; 0: not known, and not compared
};

/// Of that revision; without an epoch if this member has not come so far.
Position position_at(const ServiceContext& context, Revision revision);

/// Errors: kHistoryChanged if that cluster is none of ours.
Result<void> check_cluster(const ServiceContext& context, ClusterId cluster);
/// Waits until this member has come as far as `seen`, or is known to be as far as anybody.
/// Errors: kHistoryChanged if what was seen is not in the history here; those of Node::linearizable_read.
void check_position(ServiceContext& context, const Position& seen, Duration within,
                    Callback<void(Result<void>)> done);

/// Answered with its position: where a watch from now on begins.
struct NewestRevision {
  Result<Position> read(ServiceContext& context) const;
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

  Result<MemberList> read(ServiceContext& context) const;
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
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};
struct PromoteMember {
  std::string name;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};
struct RemoveMember {
  std::string name;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};
struct ReplaceMember {
  std::string name;
  std::string new_name;  ///< a learner that takes over
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};
struct ResizeCluster {
  std::uint32_t size = 0;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

struct LeadershipTransferred {
  std::string leader;
  Term term;
};
struct TransferLeadership {
  std::string name;
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

/// What this member says of itself.
struct OwnStatus {
  Result<MemberStatus> read(ServiceContext& context) const;
};
/// Asks every member for its own status, for two fifths of the call's time.
struct ShowStatus {
  bool for_alarms = false;  ///< only etcd's alarms are told of it, which every user may see

  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

/// Whom this member takes the caller for.
struct ShowCaller {
  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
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

  void start(ServiceContext& context, const CallOptions& options, Duration within, Pending pending) const;
};

}  // namespace holdfast::rpc
