#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// What a client hears of the cluster's members. Included by holdfast/types.h.
namespace holdfast::client {

enum class AuthMode : std::uint8_t { kOff, kWarn, kOn };

/// What keeps a member from doing its part.
struct Condition {
  std::string name;    ///< for programs: "no_leader", "behind", ...; docs/operating/monitoring.md lists them
  std::string reason;  ///< for people
};
/// What a member's data directory is used for, in bytes.
struct StorageUse {
  std::uint64_t log = 0;
  std::uint64_t history = 0;  ///< of the configuration
  std::uint64_t state = 0;
  std::uint64_t unused = 0;  ///< room in the files that holds nothing
};
/// A member's memory, in bytes. See docs/reference/limits.md.
struct MemoryUse {
  std::uint64_t limit = 0;  ///< the member's --max-memory; 0: no limit
  std::uint64_t quota = 0;  ///< new data is rejected once `state` reaches this; 0: no limit
  std::uint64_t state = 0;  ///< the estimated size of the replicated state
};
/// The leader ends the history of the configuration where it is older, or larger. Zero: no limit.
struct HistoryLimits {
  std::chrono::milliseconds age{0};
  std::uint64_t bytes = 0;
};
struct MemberInfo {
  std::uint64_t id = 0;
  std::string name;
  std::string endpoint;
  std::string role;
  std::uint64_t term = 0;
  std::uint64_t commit_index = 0;
  std::uint64_t applied_index = 0;
  bool healthy = false;                    ///< it answered; `conditions` say whether it does its part
  std::vector<Condition> conditions = {};  ///< the gravest first
  // None of these if it did not answer, or runs an older version.
  std::optional<StorageUse> storage = {};
  std::optional<HistoryLimits> history_limits = {};  ///< that it applies when it leads
  std::uint64_t history_first_revision = 0;          ///< the lowest that can be watched from
  AuthMode auth_mode = AuthMode::kOff;
  bool checks_members = false;  ///< its members' port takes only who proves to be a member
  /// With kWarn: the member's clients that enabling authentication would break, and why.
  std::vector<std::string> would_refuse = {};
  std::optional<MemoryUse> memory = {};  ///< not set if the member did not respond or runs an older version
  /// Explains why the peer port trusts certificates of the client port. Empty if the CAs are separate.
  std::string shared_ca = {};
  // Empty and zero if the member did not respond or runs a version before 0.4.0.
  std::string version = {};             ///< of Holdfast
  std::uint16_t feature_level = 0;      ///< enabled in the cluster, as far as this member has applied the log
  std::uint16_t max_feature_level = 0;  ///< the highest that this member supports
};
/// How one of the options' endpoints is.
struct EndpointHealth {
  std::string endpoint;
  std::string name;  ///< of the member there; empty if it did not answer
  bool healthy = false;
  std::vector<Condition> conditions = {};  ///< a healthy member can have the warning "low_memory"
  std::string ip = {};  ///< the address that was checked, if the endpoint is a name that needs a lookup
  // The newest entry of the member's log, committed or not. Zero if the member did not report it.
  std::uint64_t last_term = 0;
  std::uint64_t last_index = 0;
  /// The cause of the condition "unreachable".
  enum class Failure { kOther, kConnectionRefused, kNoHost, kNoResponse };
  Failure failure = Failure::kOther;
};
struct HealthOptions {
  /// Only whether they answer: for a liveness probe, which must not restart a member because others are away.
  bool alive = false;
};
struct ClusterStatus {
  std::uint64_t cluster_id = 0;
  std::string leader;  ///< a member's name, or empty
  std::vector<MemberInfo> members;
  /// How many more voters can fail without a loss of the quorum. -1 without a quorum. Older members omit it.
  std::optional<int> failure_tolerance = {};
};

/// One who takes part in the cluster, and how.
struct Participant {
  std::uint64_t id = 0;
  std::string name;
  std::string peer_address;
  std::string endpoint;           ///< where clients reach it; empty until it was there once
  std::string part;               ///< "voter", "learner"; while voters change: "joining", "leaving"
  std::uint64_t match_index = 0;  ///< its log has what the leader's has up to here; zero: not known
  bool seen = false;              ///< its data directory is known: it has been there
  bool is_to_vote = false;        ///< it was added as a voter, so the leader promotes it
};
struct Membership {
  std::uint64_t cluster_id = 0;
  std::string leader;            ///< a member's name, or empty
  bool changing = false;         ///< a change of voters is under way
  std::uint64_t last_index = 0;  ///< of the leader's log
  std::vector<Participant> members;
  std::uint32_t desired_size = 0;  ///< zero without automatic membership
};
struct AddMemberOptions {
  bool learner = false;  ///< leave it a learner: it receives everything and does not vote
};
/// Who a change was about, and its part since.
struct MemberChange {
  std::uint64_t id = 0;
  std::string name;
  std::string part;
};
struct LeadershipTransfer {
  std::string leader;
  std::uint64_t term = 0;
};

struct BackupOptions {
  bool serializable = false;  ///< the member's state as it is: may lag, works without a quorum
};
/// The whole state of a cluster as one file, with which `holdfastd --restore` founds a new one.
struct BackupInfo {
  std::uint64_t bytes = 0;
  std::uint64_t revision = 0;  ///< the newest in it
  std::string digest;          ///< as `holdfast snapshot show` has it
  std::uint64_t made = 0;      ///< in Unix seconds
};

}  // namespace holdfast::client
