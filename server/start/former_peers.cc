#include "server/start/former_peers.h"

#include <optional>
#include <string>

#include "node/membership/admission.h"
#include "raft/quorum.h"

namespace holdfast::server {

namespace {

/// Returns: the reason if this response alone forbids the recovery.
std::optional<std::string> objection_of(const node::MemberReport& self, const raft::Membership& membership,
                                        const raft::Member& asked, const Result<node::MemberReport>& report) {
  const std::string successor =
      " belongs to a new cluster; delete this member's data and add it to that cluster";
  if (!report && report.error().code == Errc::kHistoryChanged) return asked.name + successor;
  if (!report && report.error().code == Errc::kUnknown)
    return asked.name + " accepts connections at " + asked.peer_address +
           " but does not respond; stop it first";
  // With stale DNS, an address can lead to this process or to a stranger.
  if (!report || *report == self || node::find_named(membership, report->name) == nullptr)
    return std::nullopt;
  if (report->data == node::DataState::kEmpty) return std::nullopt;
  if (report->cluster != self.cluster) return report->name + successor;
  if (report->is_forcing) {
    return report->name + " is forcing a new cluster too; name one survivor with --force-new-cluster=NAME";
  }
  if (report->has_leader)
    return report->name + " has a leader, so the cluster has a quorum; remove the option";
  return std::nullopt;
}

}  // namespace

std::vector<raft::Member> former_peers(const raft::Membership& membership, MemberId self) {
  std::vector<raft::Member> peers;
  for (const MemberId id : raft::all_members(membership)) {
    if (id != self) peers.push_back(*raft::find_member(membership, id));
  }
  return peers;
}

Result<void> check_former_peers(const node::MemberReport& self, const raft::Membership& membership,
                                const node::MemberReports& reports) {
  const auto refuse = [](const std::string& reason) {
    return fail(Errc::kMemberExists, "--force-new-cluster is refused, and nothing was changed: " + reason);
  };
  const std::vector<raft::Member> peers = former_peers(membership, self.member);
  raft::quorum::Votes running{{self.member, true}};
  for (std::size_t index = 0; index < peers.size(); ++index) {
    const Result<node::MemberReport>& report = reports[index];
    if (const auto objection = objection_of(self, membership, peers[index], report))
      return refuse(*objection);
    if (!report && report.error().code == Errc::kNotEnabled) running[peers[index].id] = true;
    if (report && report->is_running && report->data == node::DataState::kWritten &&
        node::is_listed(membership, *report))
      running[report->member] = true;
  }
  if (running.size() == 1 || raft::quorum::count(membership, running) != raft::quorum::Outcome::kWon)
    return {};
  return refuse(
      "the members that respond form a quorum with this member; remove the option, or stop those members "
      "first");
}

}  // namespace holdfast::server
