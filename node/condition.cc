#include "node/condition.h"

#include "base/served_level.h"
#include "base/text.h"

namespace holdfast::node {

namespace {

// On slow disks, an entry waits for the sync in progress and then for its own.
constexpr Duration kTolerableLag = std::chrono::seconds(5);

std::string seconds(Duration time) {
  return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(time).count()) + " s";
}

std::string entries(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " entry" : " entries");
}

Condition no_leader(const Facts& facts) {
  std::string reason = "has had no leader for " + seconds(*facts.freshness.leaderless);
  if (facts.others > 0) {
    reason += "; it can reach " + std::to_string(facts.reached) + " of " + std::to_string(facts.others) +
              " other members";
  }
  return {"no_leader", std::move(reason)};
}

Condition snapshot_does_not_fit(const Facts& facts) {
  const std::string missing = std::to_string((facts.snapshot_missing_bytes >> 20) + 1) + " MiB";
  return {"short_of_space", "cannot catch up: the leader's snapshot does not fit on its data disk; free " +
                                missing + " there, or delete keys and compact"};
}

Condition waits_for_founders(const Facts& facts) {
  std::string names;
  for (const std::string& name : facts.awaited_founders) names += (names.empty() ? "" : ", ") + name;
  return {"waits_for_founders",
          "a new cluster starts only after every initial member has confirmed that it is new; still "
          "waiting for: " +
              names +
              "; start these members. If you use --cluster, you can also restart all members with a list "
              "that omits them"};
}

Condition migrating(const Facts& facts) {
  return {std::string(kMigrating),
          "serves no clients until its feature level has risen from " + std::to_string(facts.old_level) +
              " to " + std::to_string(kOldestServedLevel) +
              ", which needs a quorum and free disk space, and under a leader of 0.8.0 the removal of dead "
              "members; " +
              std::string(kUpgradeProcedure)};
}

/// Omits Space::free_bytes, which is as old as the last change of the level.
std::string space_reason(const Space& space) {
  if (space.left == raft::DiskSpace::kNone) {
    return "rejects writes, even deletes: its data disk is full; remove other files or enlarge the volume, "
           "and writes resume without a restart";
  }
  const std::uint64_t mebibytes = (Space::enough_bytes(space.threshold_bytes) + (1 << 20) - 1) >> 20;
  return "rejects writes until its data disk has " + std::to_string(mebibytes) +
         " MiB free and its next checkpoint fits; free some space, or delete keys and run 'holdfast compact'";
}

}  // namespace

/// An only voter asks nobody, so its older copy may not lead, whatever its operator accepts.
std::string older_copy_reason(bool is_only_voter) {
  const std::string found = "its data directory was rolled back to an older copy: ";
  if (is_only_voter) {
    return found +
           "it cannot become the leader until the other members have brought it up to date; if there is no "
           "leader, run 'holdfast status' against another member to see which member to recover from";
  }
  return found +
         "it does not vote until the other members have brought it up to date; if they have no quorum "
         "without it, start all absent members first. As a last resort, start it with --accept-older-copy, "
         "which can erase any write that it acknowledged after the copy was made, even if another member "
         "has that write";
}

std::string in_doubt_reason(const Facts& facts) {
  const std::string awaited = facts.unsurveyed_voters.empty() ? "the member with the newest log"
                                                              : joined(facts.unsurveyed_voters, ", ");
  return "the last write to its log was torn or damaged, so it may have forgotten an acknowledged write; it "
         "waits for a leader or for " +
         awaited +
         "; start all absent members. If a member is permanently lost, "
         "start this member once with "
         "--accept-older-copy, which can erase that write";
}

std::vector<Condition> conditions_of(const Facts& facts) {
  // Any other condition is a consequence, and its advice would be wrong.
  if (facts.withdrawal) return {{"files_lost", *facts.withdrawal}};
  std::vector<Condition> found;
  if (facts.stopping) found.push_back({"stopping", "is shutting down"});
  if (!facts.has_membership) {
    found.push_back(
        {"no_cluster",
         "is waiting for its cluster: no member has contacted it yet; if this persists, check that it was "
         "added with 'holdfast member add' and that the other members can reach its peer address"});
  } else if (!facts.is_member) {
    found.push_back(
        {"not_a_member", "its log does not list it as a member: it is still catching up, or it was removed"});
  }
  if (!facts.awaited_founders.empty()) found.push_back(waits_for_founders(facts));
  if (facts.rolled_back) {
    found.push_back({std::string(kOlderCopy), older_copy_reason(facts.is_only_voter)});
  }
  if (facts.in_doubt) found.push_back({"in_doubt", in_doubt_reason(facts)});
  if (facts.freshness.leaderless && facts.has_membership) found.push_back(no_leader(facts));
  if (facts.awaits_users) {
    found.push_back({std::string(kAwaitsUsers),
                     "serves no clients until it has the cluster's initial users; if this persists in a new "
                     "cluster, start all initial members"});
  }
  if (facts.old_level != 0) found.push_back(migrating(facts));
  if (facts.space.left != raft::DiskSpace::kEnough) {
    found.push_back({"short_of_space", space_reason(facts.space)});
  } else if (facts.snapshot_missing_bytes > 0) {
    found.push_back(snapshot_does_not_fit(facts));
  }
  if (facts.leads && facts.backlog > 0 && facts.backlog_age > kTolerableLag) {
    found.push_back({"stalled", "is the leader but has committed nothing for " + seconds(facts.backlog_age) +
                                    "; a majority of the members has yet to persist " +
                                    entries(facts.backlog) + " of its log"});
  }
  if (!facts.freshness.leaderless && !facts.freshness.has_caught_up) {
    found.push_back({"behind", "has not caught up with the cluster since it started " +
                                   seconds(facts.freshness.age) + " ago"});
  } else if (!facts.freshness.leaderless && facts.freshness.is_behind) {
    found.push_back({"behind", "was last known to be current " + seconds(facts.freshness.age) +
                                   " ago; check its disk and its connections to the other members"});
  }
  if (facts.awaits_promotion) {
    found.push_back(
        {"not_voting",
         "was added as a voter, but is still a learner; the leader promotes it once it has caught up"});
  }
  if (facts.disputed) {
    found.push_back({"state_disputed",
                     "its state differs from that of other members, and no majority agrees on one state; "
                     "compare the members' data, then replace the members whose data is wrong"});
  }
  return found;
}

}  // namespace holdfast::node
