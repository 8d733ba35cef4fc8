#include "tests/sim/membership/checker.h"

#include <algorithm>

#include "raft/quorum.h"
#include "tests/sim/membership/site.h"

namespace holdfast::sim::automatic {

namespace {

std::vector<raft::Member> voters_and_learners(const raft::Membership& membership) {
  std::vector<raft::Member> members = membership.voters;
  members.insert(members.end(), membership.learners.begin(), membership.learners.end());
  return members;
}

}  // namespace

std::string describe_members(const raft::Membership& membership) {
  const auto list = [](const std::string& title, const std::vector<raft::Member>& members) {
    std::string text = members.empty() ? "" : title;
    for (const raft::Member& member : members) text += " " + member.name + "=" + member.data_id;
    return text;
  };
  return list("voters", membership.voters) + list(", outgoing", membership.outgoing_voters) +
         list(", learners", membership.learners) + ", size " + std::to_string(membership.desired_size) +
         " (" + std::to_string(membership.confirmed_size) + " confirmed)";
}

bool Checker::is_recorded(const Volume& volume) const {
  const raft::Member* const member = raft::find_member(committed_, volume.identity.member);
  return member != nullptr && member->data_id == volume.identity.data_id;
}

std::size_t Checker::ordinal_of(const raft::Member& member) const {
  return site_.pattern.ordinal_of(member.name).value();
}

void Checker::after_step(Volume& volume) {
  const raft::Status status = volume.member->node()->status();
  volume.is_written = !status.unwritten;
  if (!status.commit) return;
  check_cluster(volume);
  const Greeting view = volume.member->greeting();
  if (view.membership <= committed_index_ || view.membership != view.settled_membership) return;
  if (view.record->is_joint() || volume.identity.cluster != cluster_) return;
  site_.verdict.trace("committed", describe_members(*view.record));
  if (committed_index_) check_change(*view.record);
  committed_ = *view.record;
  committed_index_ = view.membership;
}

void Checker::check_cluster(const Volume& volume) {
  if (!cluster_) cluster_ = volume.identity.cluster;
  if (volume.identity.cluster == cluster_) return;
  site_.verdict.fail(Invariant::kOneCluster, volume.identity.name + " commits or serves in cluster " +
                                                 std::to_string(volume.identity.cluster.value()) +
                                                 ", but cluster " + std::to_string(cluster_.value()) +
                                                 " exists");
}

/// A leader starts a change only when the previous change is committed, so each change is checked separately.
void Checker::check_change(const raft::Membership& next) {
  for (const raft::Member& member : voters_and_learners(committed_)) {
    if (!raft::is_member(next, member.id)) check_removal(member);
    if (!raft::is_voter(committed_, member.id) && raft::is_voter(next, member.id))
      site_.record("promotions", member.name);
  }
  for (const raft::Member& member : voters_and_learners(next)) {
    if (raft::is_member(committed_, member.id)) continue;
    site_.record("admissions", member.name);
    if (ordinal_of(member) >= committed_.confirmed_size)
      site_.verdict.fail(Invariant::kMembership, member.name + " was admitted beyond the confirmed size");
  }
  if (next.confirmed_size > committed_.confirmed_size) check_growth(next);
}

void Checker::check_removal(const raft::Member& removed) {
  if (committed_.desired_size != 0 && ordinal_of(removed) >= committed_.desired_size)
    return site_.record("removals", removed.name);
  const auto has_applicant = [&removed](const Volume& volume) {
    return volume.identity.data_id == removed.data_id && volume.has_applicant;
  };
  if (std::any_of(site_.volumes.begin(), site_.volumes.end(), has_applicant))
    return site_.record("replacements", removed.name);
  site_.verdict.fail(Invariant::kMembership,
                     removed.name + " was removed, but is not a surplus ordinal and has no applicant");
}

void Checker::check_growth(const raft::Membership& next) {
  if (committed_.desired_size != 0) site_.record("growths", std::to_string(next.confirmed_size));
  for (const raft::Member& member : voters_and_learners(next)) {
    const std::size_t count = site_.pods[ordinal_of(member)].member_count;
    if (count >= next.confirmed_size) continue;
    site_.verdict.fail(Invariant::kMembership, "the size " + std::to_string(next.confirmed_size) +
                                                   " was confirmed, but the file of " + member.name +
                                                   " contains " + std::to_string(count));
  }
}

void Checker::inquiry_sent(std::size_t ordinal, const node::MemberReport& inquiry) {
  for (Volume& volume : site_.volumes) {
    const bool may_apply =
        inquiry.data == node::DataState::kEmpty || inquiry.cluster == volume.identity.cluster;
    if (volume.ordinal == ordinal && may_apply && inquiry.data_id != volume.identity.data_id)
      volume.has_applicant = true;
  }
}

void Checker::admitted(const Pod& pod, const storage::Identity& member) {
  if (member.cluster == cluster_) return;
  if (!server::is_founder(member))
    site_.verdict.fail(Invariant::kOneCluster, pod.name() + " joins another cluster");
  // The core keeps such a cluster from starting, because it waits for all initial members. The bootstrap is
  // an error regardless, so that the two safeguards are tested separately.
  if (has_asked_after_commit_.at(pod.ordinal()))
    site_.verdict.fail(Invariant::kOneCluster, pod.name() + " bootstraps a second cluster");
}

void Checker::setting_aside(const Volume& volume) {
  const std::string& name = volume.identity.name;
  site_.record(volume.has_data() ? "old volumes set aside" : "abandoned bootstraps", name);
  if (!volume.has_data()) return;
  if (volume.identity.cluster != cluster_)
    site_.verdict.fail(Invariant::kMembership, name + " sets the data of another cluster aside");
  if (is_recorded(volume)) site_.verdict.fail(Invariant::kMembership, name + " sets a member's data aside");
}

void Checker::read_served(const Volume& volume, std::size_t writes) {
  check_cluster(volume);
  const config::ConfigTable& keys = volume.member->node()->machine().config();
  for (std::size_t write = 0; write < writes; ++write) {
    if (keys.find(acknowledged_[write]) != nullptr) continue;
    return site_.verdict.fail(Invariant::kDurability,
                              volume.identity.name + " lacks the acknowledged key " + acknowledged_[write]);
  }
}

}  // namespace holdfast::sim::automatic
