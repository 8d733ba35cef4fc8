#include "node/membership/admission.h"

#include <algorithm>
#include <vector>

#include "base/seeded_bug.h"
#include "base/text.h"
#include "raft/quorum.h"

namespace holdfast::node {

namespace {

/// The responses of the other ordinals.
struct PeerResponses {
  std::vector<const MemberReport*> reports;  ///< in order of ordinal
  std::vector<std::string> missing;          ///< a name and a reason for each ordinal without a response
};

/// A response from another process than the expected member counts as no response, because DNS can be stale.
PeerResponses sort_responses(const MemberPattern& pattern, const MemberReport& self,
                             const MemberReports& reports) {
  PeerResponses peers;
  for (std::size_t ordinal = 0; ordinal < reports.size(); ++ordinal) {
    const std::string name = pattern.name_of(ordinal);
    const Result<MemberReport>& report = reports[ordinal];
    if (name == self.name) continue;
    if (!report) {
      peers.missing.push_back(name + " (" + report.error().message + ")");
    } else if ((report->name != name || report->peer_address != pattern.address_of(ordinal)) &&
               !HOLDFAST_SEEDED_BUG(wrong_peer_counts_as_a_response)) {
      peers.missing.push_back(name + " (" + report->name + " at " + report->peer_address +
                              " responds instead)");
    } else {
      peers.reports.push_back(&*report);
    }
  }
  return peers;
}

/// `leader` has a committed membership.
Admission await_leader(const MemberReport& leader, const MemberReport& self, std::size_t ordinal) {
  const raft::Membership& membership = *leader.committed;
  const raft::Member* const entry = find_named(membership, self.name);
  if (entry != nullptr && entry->data_id.empty()) return Join{leader};
  if (entry != nullptr) {
    return KeepWaiting{
        "the cluster has another data directory on record for this member; the leader replaces "
        "that member once it is silent and the other members have a quorum"};
  }
  if (membership.desired_size == 0)
    return KeepWaiting{"the leader, " + leader.name + ", does not use automatic membership yet"};
  if (ordinal >= membership.desired_size) {
    return KeepWaiting{"the size of the cluster is " + std::to_string(membership.desired_size) +
                       "; to add this member, run: holdfast member resize " + std::to_string(ordinal + 1)};
  }
  if (ordinal >= membership.confirmed_size)
    return KeepWaiting{"not all members have the new number in their --member-count-file yet"};
  return KeepWaiting{"the leader, " + leader.name + ", is admitting this member"};
}

/// No responding peer has written data.
Admission await_bootstrap(const MemberPattern& pattern, const MemberReport& self,
                          const PeerResponses& peers) {
  const std::size_t ordinal = *pattern.ordinal_of(self.name);
  if (!peers.missing.empty() && !HOLDFAST_SEEDED_BUG(silent_peer_counts_as_empty)) {
    return KeepWaiting{
        "a new cluster starts only after every member has reported that it is empty; no response "
        "from " +
        joined(peers.missing, ", ")};
  }
  if (ordinal >= self.member_count) return KeepWaiting{"this member's ordinal is not below the member count"};
  for (const MemberReport* peer : peers.reports) {
    const auto is_self = [&self](const raft::Member& founder) { return founder.name == self.name; };
    if (peer->data != DataState::kUnwritten) continue;
    if (std::any_of(peer->founders.begin(), peer->founders.end(), is_self)) return Bootstrap{*peer};
    return KeepWaiting{peer->name + " is bootstrapping a cluster without this member"};
  }
  for (const MemberReport* peer : peers.reports) {
    if (peer->member_count != self.member_count)
      return KeepWaiting{peer->name + " has another number in its --member-count-file"};
  }
  if (ordinal != 0) return KeepWaiting{pattern.name_of(0) + " has not started the new cluster yet"};
  return Bootstrap{};
}

/// An unwritten member may already be a voter that its cluster needs, so a stray volume of another cluster
/// must not drive it out. Without a leader to join, waiting for all responses delays nothing, because a
/// bootstrap needs them too.
bool may_abandon_bootstrap(const MemberPattern& pattern, const MemberReport& self,
                           const std::vector<const MemberReport*>& peers) {
  if (self.data != DataState::kUnwritten) return false;
  const auto is_counted = [&](const MemberReport& member) {
    return pattern.ordinal_of(member.name) < self.member_count;
  };
  std::size_t responses = is_counted(self) ? 1 : 0;
  bool has_leader = false;
  for (const MemberReport* peer : peers) {
    if (peer->cluster == self.cluster && peer->data == DataState::kWritten) return false;
    if (peer->committed) has_leader = true;
    if (is_counted(*peer)) ++responses;
  }
  return has_leader || responses >= self.member_count;
}

}  // namespace

Admission decide_admission(const MemberPattern& pattern, const MemberReport& self,
                           const MemberReports& reports) {
  const PeerResponses peers = sort_responses(pattern, self, reports);
  const bool is_empty = self.data == DataState::kEmpty;
  const MemberReport* written = nullptr;
  for (const MemberReport* peer : peers.reports) {
    const bool may_join = is_empty || peer->cluster == self.cluster ||
                          HOLDFAST_SEEDED_BUG(data_of_another_cluster_is_set_aside);
    if (peer->committed && may_join) return await_leader(*peer, self, *pattern.ordinal_of(self.name));
    if (peer->data == DataState::kWritten) written = peer;
  }
  if (!is_empty) return KeepWaiting{"this member was removed, and no leader of its cluster responds"};
  if (written != nullptr)
    return KeepWaiting{written->name +
                       " has data, but no leader responds; start the missing members, stop it if it was "
                       "removed, or recover from the quorum loss with --force-new-cluster"};
  return await_bootstrap(pattern, self, peers);
}

bool must_leave(const MemberPattern& pattern, const MemberReport& self, const MemberReports& reports) {
  const std::vector<const MemberReport*> peers = sort_responses(pattern, self, reports).reports;
  const bool may_abandon = may_abandon_bootstrap(pattern, self, peers);
  return std::any_of(peers.begin(), peers.end(), [&](const MemberReport* peer) {
    if (peer->cluster == self.cluster) return peer->committed && !is_listed(*peer->committed, self);
    if (!may_abandon || peer->data == DataState::kEmpty) return false;
    // Ordinal 0 chooses another cluster ID if it loses its disk before any other member has learned the ID.
    const bool is_superseded = peer->data == DataState::kWritten || peer->name == pattern.name_of(0);
    // The survivor of a forced recovery is the only initial member, and its unwritten log follows real data.
    const auto is_peer = [peer](const raft::Member& founder) { return founder.name == peer->name; };
    return is_superseded && std::any_of(self.founders.begin(), self.founders.end(), is_peer);
  });
}

bool is_listed(const raft::Membership& membership, const MemberReport& member) {
  const raft::Member* const entry = raft::find_member(membership, member.member);
  return entry != nullptr && (entry->data_id.empty() || entry->data_id == member.data_id);
}

const raft::Member* find_named(const raft::Membership& membership, const std::string& name) {
  for (const auto* part : {&membership.voters, &membership.learners, &membership.outgoing_voters}) {
    const auto found = std::find_if(part->begin(), part->end(),
                                    [&name](const raft::Member& member) { return member.name == name; });
    if (found != part->end()) return &*found;
  }
  return nullptr;
}

}  // namespace holdfast::node
