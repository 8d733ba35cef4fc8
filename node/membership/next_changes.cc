#include "node/membership/next_changes.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/member_name.h"
#include "base/seeded_bug.h"
#include "node/membership/admission.h"

namespace holdfast::node {

namespace {

raft::Membership without_member(raft::Membership membership, MemberId id) {
  const auto is_member = [id](const raft::Member& member) { return member.id == id; };
  std::erase_if(membership.voters, is_member);
  std::erase_if(membership.learners, is_member);
  return membership;
}

/// A member with a smaller number in its file would not ask the new members after losing its disk, and could
/// bootstrap a second cluster.
std::size_t size_seen_by_all(const MemberPattern& pattern, const raft::Membership& now,
                             const ClusterObservations& observed) {
  std::size_t size = now.desired_size;
  if (HOLDFAST_SEEDED_BUG(growth_does_not_wait_for_the_files)) return size;
  for (std::size_t ordinal = 0; ordinal < raft::kMaxVoters; ++ordinal) {
    const std::string name = pattern.name_of(ordinal);
    if (find_named(now, name) == nullptr) continue;
    const auto count = observed.member_counts.find(name);
    size = std::min(size, count == observed.member_counts.end() ? 0 : count->second);
  }
  return size;
}

/// Whether a new voter is still catching up. A learner that has died does not count.
bool is_any_joining(const MemberPattern& pattern, const raft::Membership& now,
                    const ClusterObservations& observed) {
  return std::any_of(now.learners.begin(), now.learners.end(), [&](const raft::Member& learner) {
    return learner.is_to_vote && pattern.ordinal_of(learner.name) && !observed.silent.contains(learner.id);
  });
}

}  // namespace

std::vector<PlannedChange> promotions(const raft::Membership& now) {
  std::vector<PlannedChange> changes;
  for (const raft::Member& learner : now.learners) {
    if (!learner.is_to_vote || learner.data_id.empty()) continue;
    if (is_name_for_address(learner.name, learner.peer_address)) continue;  // it takes its name first
    changes.push_back({"promote", learner.name, without_member(now, learner.id)});
    changes.back().target.voters.push_back(learner);
  }
  return changes;
}

std::vector<PlannedChange> automatic_changes(const MemberPattern& pattern, const raft::Membership& now,
                                             const ClusterObservations& observed) {
  const std::size_t in_use = ordinals_in_use(pattern, now);
  std::vector<PlannedChange> changes;
  const auto add = [&](const char* action, std::string member) -> raft::Membership& {
    return changes.emplace_back(PlannedChange{action, std::move(member), now}).target;
  };
  if (now.desired_size == 0) {
    // Only an explicit resize removes members, so a file with a small number does not shrink the cluster.
    raft::Membership& target = add("adopt", "");
    target.desired_size = static_cast<std::uint8_t>(std::max(in_use, observed.own_count));
    target.confirmed_size = static_cast<std::uint8_t>(in_use);
    return changes;
  }
  // Without the highest ordinal, the other voters may lack a quorum. Silent surplus members are then removed
  // first, because no applicant replaces them.
  for (std::size_t count = in_use; count > now.desired_size; --count) {
    const raft::Member* const surplus = find_named(now, pattern.name_of(count - 1));
    if (surplus != nullptr && (count == in_use || observed.silent.contains(surplus->id)))
      add("remove", surplus->name) = without_member(now, surplus->id);
    if (HOLDFAST_SEEDED_BUG(shrink_waits_for_a_lost_member)) break;
  }
  if (const std::size_t seen = size_seen_by_all(pattern, now, observed); seen > now.confirmed_size)
    add("confirm", "").confirmed_size = static_cast<std::uint8_t>(seen);

  std::vector<PlannedChange> replacements;
  for (const std::size_t ordinal : observed.applicants) {
    if (ordinal >= now.confirmed_size) continue;
    const std::string name = pattern.name_of(ordinal);
    const raft::Member* const predecessor = find_named(now, name);
    if (predecessor == nullptr) {
      raft::Member learner{observed.unused_id, name, pattern.address_of(ordinal)};
      learner.is_to_vote = true;
      add("admit", name).learners.push_back(std::move(learner));
    } else if (!predecessor->data_id.empty() && observed.silent.contains(predecessor->id)) {
      // The applicant is admitted by a later change, because a name is never listed twice.
      replacements.push_back({"replace", name, without_member(now, predecessor->id)});
    }
  }
  if (!is_any_joining(pattern, now, observed))
    changes.insert(changes.end(), replacements.begin(), replacements.end());
  return changes;
}

std::size_t ordinals_in_use(const MemberPattern& pattern, const raft::Membership& membership) {
  std::size_t count = raft::kMaxVoters;
  while (count > 0 && find_named(membership, pattern.name_of(count - 1)) == nullptr) --count;
  return count;
}

}  // namespace holdfast::node
