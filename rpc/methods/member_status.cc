#include "rpc/methods/member_status.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/text.h"
#include "base/version.h"
#include "lock/rejections.h"
#include "raft/quorum.h"
#include "registry/catalog/catalog_table.h"
#include "rpc/accounts/limit_warnings.h"
#include "rpc/accounts/watch_budget.h"
#include "rpc/auth/gate.h"
#include "rpc/member_info.h"
#include "rpc/probes/probe_outcome.h"
#include "state/feature_level.h"

namespace holdfast::rpc {

namespace {

bool has_older_copy(const MemberStatus& member) {
  return std::any_of(member.conditions.begin(), member.conditions.end(),
                     [](const node::Condition& condition) { return condition.name == node::kOlderCopy; });
}

std::optional<node::Condition> checks_not_allowed(const catalog::CatalogTable& table) {
  std::size_t count = 0;
  std::string example;
  for (const auto& [key, check] : table.rows().checks.all()) {
    if (!check->is_probe() || infer_outcome_kind(*check) != ProbeOutcome::Kind::kNotAllowed) continue;
    if (count++ == 0)
      example = "\"" + abbreviated(key.second) + "\" on node " + key.first + ": " + check->output;
  }
  if (count == 0) return std::nullopt;
  const char* const state = count == 1
                                ? " check is critical because members may not run it: "
                                : " checks are critical because members may not run them, for example ";
  return node::Condition{"checks_not_allowed", std::to_string(count) + state + example};
}

/// The member keeps serving with these faults, so they do not make it unhealthy.
void add_fault_warnings(const MemberInfo& self, std::vector<node::Condition>& warnings) {
  const auto is_damaged = [](const node::WriteCounters* file) { return file != nullptr && file->is_damaged; };
  if (is_damaged(self.data_directory.log) || is_damaged(self.data_directory.checkpoint)) {
    warnings.push_back({"damaged",
                        "a file in its data directory is damaged, and it may be unable to restart; see "
                        "event=storage_damaged in its log; unless the member repairs itself, save a backup "
                        "and replace its data"});
  }
  if (const milliseconds skew = self.node.clock_skew(); std::chrono::abs(skew) > auth::kMaxClockSkew) {
    const auto seconds = std::chrono::round<std::chrono::seconds>(std::chrono::abs(skew));
    warnings.push_back(
        {"clock_skew", "its clock is " + std::to_string(seconds.count()) +
                           (skew > milliseconds(0) ? " s ahead of" : " s behind") +
                           " the cluster's time, which it uses instead; check its time synchronization"});
  }
  if (self.server.backups && self.server.backups().is_failing)
    warnings.push_back(
        {"backups_failing", "its last scheduled backup failed; see event=backup_failed in its log"});
  if (const auto left = self.node.lock_pause_left())
    warnings.push_back({"locks_paused", lock::describe_pause(*left)});
}

/// The number of voters above a majority for which `counts` is true, on the worse side of a joint membership.
template <typename Predicate>
int spare_voters(const raft::Membership& membership, const Predicate& counts) {
  const auto spare = [&counts](const std::vector<raft::Member>& voters) {
    const auto majority = static_cast<int>(voters.size() / 2 + 1);
    return static_cast<int>(std::count_if(voters.begin(), voters.end(), counts)) - majority;
  };
  const int incoming = spare(membership.voters);
  return std::max(membership.is_joint() ? std::min(incoming, spare(membership.outgoing_voters)) : incoming,
                  -1);
}

}  // namespace

int failure_tolerance(const node::Node& node) {
  if (!node.leader() || node.freshness().leaderless) return -1;
  // A follower may be cut off from other followers, but a leader implies a quorum.
  return std::max(0, spare_voters(node.membership(), [&node](const raft::Member& voter) {
                    return !voter.rolled_back && (voter.id == node.id() || node.reaches(voter.id));
                  }));
}

int failure_tolerance(const raft::Membership& membership, std::span<const MemberStatus> members) {
  const auto spare = [&](bool must_be_healthy) {
    return spare_voters(membership, [&](const raft::Member& voter) {
      return std::any_of(members.begin(), members.end(), [&](const MemberStatus& member) {
        // Its connections would not survive the failure of another member.
        const bool has_expired =
            std::ranges::count(member.warnings, "peer_certificate_expired", &node::Condition::name) != 0;
        return member.id == voter.id && member.answered &&
               (!must_be_healthy || (member.conditions.empty() && !has_expired));
      });
    });
  };
  if (leader_among(members).empty() || spare(/*must_be_healthy=*/false) < 0) return -1;
  return std::max(spare(/*must_be_healthy=*/true), 0);
}

std::vector<MemberStatus> silent_members(const node::Node& node) {
  std::map<MemberId, MemberStatus> members;
  const raft::Membership& membership = node.membership();
  for (const auto* part : {&membership.voters, &membership.outgoing_voters, &membership.learners}) {
    for (const raft::Member& member : *part) {
      MemberStatus status;
      status.id = member.id;
      status.name = member.name;
      status.endpoint = node.client_endpoint(member.id);
      members.emplace(member.id, std::move(status));
    }
  }
  std::vector<MemberStatus> list;
  for (auto& [id, status] : members) list.push_back(std::move(status));
  std::sort(list.begin(), list.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return list;
}

std::vector<node::Condition> own_warnings(const MemberInfo& self) {
  std::vector<node::Condition> warnings;
  if (auto warning = self.node.memory().warning) warnings.push_back(*std::move(warning));
  add_fault_warnings(self, warnings);
  if (self.server.certificate_warning) {
    if (auto warning = self.server.certificate_warning()) warnings.push_back(*std::move(warning));
  }
  if (self.server.slowness) std::ranges::move(self.server.slowness(), std::back_inserter(warnings));
  std::ranges::copy(self.limit_warnings.active(), std::back_inserter(warnings));
  return warnings;
}

MemberStatus own_status(const MemberInfo& self) {
  const raft::Status raft = self.node.status();
  const auto leader = self.node.leader();
  MemberStatus status;
  status.id = self.identity.member;
  status.name = self.identity.name;
  status.endpoint = self.identity.client_endpoint;
  status.role = raft.role;
  status.term = raft.term;
  status.commit = raft.commit;
  status.applied = self.node.machine().applied();
  status.last_term = raft.last_term;
  status.last = raft.last;
  status.answered = true;
  // Clients move their watches away from a member that reports no leader.
  if (leader && !self.node.freshness().is_behind) status.leader = leader->name;
  status.cluster = self.identity.cluster;
  status.conditions = self.node.conditions();
  for (const MemberId member : raft::all_members(self.node.membership())) {
    if (raft::is_voter(self.node.membership(), member)) status.voters.push_back(member);
    if (member != status.id) status.others.push_back({member, self.node.reaches(member), {}});
  }
  if (self.data_directory.storage_use) status.storage = self.data_directory.storage_use();
  status.first_watchable = self.node.machine().first_watchable();
  status.history_limits = self.node.history_limits();
  status.max_message_bytes = self.limits.frame_bytes();
  if (leader) status.leader_endpoint = leader->client_endpoint;
  status.auth_mode = self.node.machine().auth().mode();
  if (self.server.peer_authentication) {
    PeerAuthentication peers = self.server.peer_authentication();
    status.checks_members = peers.checks_members;
    status.shared_ca = std::move(peers.shared_ca);
  }
  status.version = release_version();
  status.feature_level = self.node.machine().feature_level();
  status.max_feature_level = state::kSupportedLevel;
  status.would_refuse = self.gate.would_refuse();
  const node::MemoryStatus memory = self.node.memory();
  status.memory = {memory.limit_bytes, memory.quota_bytes, memory.use.total(), self.watch_budget.used_bytes(),
                   self.watch_budget.limit_bytes()};
  status.warnings = own_warnings(self);
  if (self.node.is_leader()) {
    if (auto warning = checks_not_allowed(self.node.machine().catalog()))
      status.warnings.push_back(*std::move(warning));
  }
  for (const raft::FollowerStatus& follower : self.node.followers()) {
    for (MemberStatus::Other& other : status.others) {
      if (other.id == follower.id) other.match = follower.match;
    }
  }
  return status;
}

void add_what_others_see(std::span<MemberStatus> members) {
  for (MemberStatus& member : members) {
    std::string cut_off_from;
    bool reached = false;
    Index match;
    Index committed;
    for (const MemberStatus& witness : members) {
      for (const MemberStatus::Other& other : witness.others) {
        if (other.id != member.id) continue;
        reached = reached || other.reached;
        if (!other.reached) cut_off_from += (cut_off_from.empty() ? "" : ", ") + witness.name;
        if (!other.match) continue;
        match = other.match;
        committed = witness.commit;
      }
    }
    if (member.answered && !reached && !cut_off_from.empty()) {
      member.conditions.push_back(
          {"cut_off", "responds to clients, but its peer address is unreachable from " + cut_off_from});
    }
    const bool speaks_for_itself = member.answered && reached;
    if (!speaks_for_itself && match && match < committed) {
      member.conditions.push_back({"behind", "is missing the last " +
                                                 std::to_string(committed.value() - match.value()) +
                                                 " entries that the leader has committed"});
    }
  }
}

void list_warnings_as_conditions(std::span<MemberStatus> members) {
  for (MemberStatus& member : members) {
    member.conditions.insert(member.conditions.end(), member.warnings.begin(), member.warnings.end());
    member.warnings.clear();
  }
}

std::string leader_among(std::span<const MemberStatus> members) {
  const MemberStatus* best = nullptr;
  for (const MemberStatus& member : members) {
    if (member.leader.empty()) continue;
    if (!best || member.term > best->term) best = &member;
  }
  return best ? best->leader : std::string();
}

const MemberStatus* find_survivor(std::span<const MemberStatus> members) {
  if (!leader_among(members).empty()) return nullptr;
  const MemberStatus* newest = nullptr;
  for (const MemberStatus& member : members) {
    if (member.voters.empty() || has_older_copy(member)) continue;
    if (!newest || std::pair(newest->last_term, newest->last) < std::pair(member.last_term, member.last))
      newest = &member;
  }
  if (!newest) return nullptr;
  const auto is_older_copy = [&](MemberId voter) {
    return std::any_of(members.begin(), members.end(), [&](const MemberStatus& member) {
      return member.id == voter && has_older_copy(member);
    });
  };
  return std::all_of(newest->voters.begin(), newest->voters.end(), is_older_copy) ? newest : nullptr;
}

void name_survivor(std::span<MemberStatus> members) {
  const MemberStatus* const survivor = find_survivor(members);
  if (!survivor) return;
  for (MemberStatus& member : members) {
    for (node::Condition& condition : member.conditions) {
      if (condition.name != node::kOlderCopy) continue;
      condition.reason =
          "its data directory was rolled back to an older copy, and no voter can bring it up to date; of the "
          "reachable members, " +
          survivor->name + " has the newest data: stop this member permanently, and start " + survivor->name +
          " with --force-new-cluster, which loses the writes that it never received";
    }
  }
}

}  // namespace holdfast::rpc
