#include "node/status_reporter.h"

#include <utility>
#include <variant>

#include "base/text.h"

namespace holdfast::node {

namespace {

constexpr int kQuorumLostAfter = 3;  // election timeouts

const char* text_of(raft::Role role) {
  switch (role) {
    case raft::Role::kFollower:
      return "follower";
    case raft::Role::kPreCandidate:
      return "pre_candidate";
    case raft::Role::kCandidate:
      return "candidate";
    case raft::Role::kLeader:
      return "leader";
  }
  return "unknown";
}

std::string names_of(const std::vector<raft::Member>& members) {
  std::string names;
  for (const raft::Member& member : members) names += (names.empty() ? "" : ",") + member.name;
  return names;
}

}  // namespace

void StatusReporter::role_changed(const raft::RoleChanged& change) {
  logging_.write(LogLevel::kInfo, "role",
                 {{"role", text_of(change.role)},
                  {"term", change.term},
                  {"leader", driver_.name_of(change.leader)},
                  {"index", driver_.status().last}});
  if (change.leader && std::exchange(leader_, change.leader) != change.leader) counters_.leader_changes.add();
}

void StatusReporter::membership_changed(const raft::Membership& membership) {
  const std::string voters = names_of(membership.voters);
  const std::string learners = names_of(membership.learners);
  const std::string members = voters + "/" + learners + (membership.is_joint() ? "/joint" : "");
  // An entry that only records a start of a member's process is not logged.
  if (std::exchange(members_, members) == members) return;
  logging_.write(LogLevel::kInfo, "membership",
                 {{"voters", voters},
                  {"learners", membership.learners.size()},
                  {"joint", membership.is_joint() ? "true" : "false"},
                  {"term", driver_.status().term},
                  {"index", driver_.status().last}});
}

void StatusReporter::report_feature_level(std::uint16_t level, std::uint16_t announced) {
  if (std::exchange(feature_level_, level) == level) return;
  logging_.write(LogLevel::kInfo, "feature_level", {{"level", level}, {"announced", announced}});
}

void StatusReporter::report_waiting() {
  const std::string founders = joined(driver_.awaited_founders(), ",");
  if (founders != std::exchange(awaited_founders_, founders) && !founders.empty()) {
    logging_.write(
        LogLevel::kWarn, "waiting_for_founders",
        {{"names", founders},
         {"explanation",
          "a new cluster starts only after every initial member has confirmed that it is new; start the "
          "missing members. If you use --cluster, you can also restart all members with a list that omits "
          "them. After a restore with etcd's tools, restore again with such a list"}});
  }
  const raft::Status status = driver_.status();
  if (status.in_doubt != std::exchange(in_doubt_, status.in_doubt)) {
    if (status.in_doubt) {
      logging_.write(LogLevel::kWarn, "in_doubt", {{"explanation", in_doubt_reason(facts_())}});
    } else {
      logging_.write(LogLevel::kInfo, "doubt_settled", {{"index", status.last}, {"term", status.term}});
    }
  }
  if (status.rolled_back == std::exchange(rolled_back_, status.rolled_back)) return;
  if (status.rolled_back) {
    logging_.write(LogLevel::kError, "older_copy",
                   {{"explanation", older_copy_reason(facts_().is_only_voter)}});
  } else {
    logging_.write(LogLevel::kInfo, "older_copy_caught_up", {{"index", status.commit}});
  }
}

void StatusReporter::report_quorum(std::optional<Duration> leaderless, Duration election_timeout) {
  if (!leaderless) {
    if (std::exchange(is_quorum_lost_, false))
      logging_.write(LogLevel::kInfo, "quorum_restored", {{"leader", driver_.name_of(leader_)}});
  } else if (leader_ && *leaderless > kQuorumLostAfter * election_timeout &&
             !std::exchange(is_quorum_lost_, true)) {
    logging_.write(
        LogLevel::kWarn, "quorum_lost",
        {{"last_leader", driver_.name_of(leader_)},
         {"explanation",
          "this member cannot reach a majority of the voters, so it serves no writes; run holdfast status"}});
  }
}

void StatusReporter::count(const state::Events& events) {
  for (const config::Change& key : events.keys) (key.is_put() ? counters_.puts : counters_.deletes).add();
  counters_.service_changes.add(events.instances.size());
  for (const lock::Change& change : events.claims) {
    if (change.type == lock::ChangeType::kGranted) {
      counters_.locks_granted.add();
      counters_.lock_waits.add(change.lasted);
    } else if (change.type == lock::ChangeType::kReleased) {
      counters_.lock_holds.add(change.lasted);
    }
  }
}

}  // namespace holdfast::node
