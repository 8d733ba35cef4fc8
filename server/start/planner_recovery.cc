#include <optional>
#include <string>
#include <vector>

#include "node/membership/admission.h"
#include "raft/quorum.h"
#include "server/options/automatic_options.h"
#include "server/start/planner.h"
#include "storage/file_names.h"

/// The Planner's states for --force-new-cluster. The file `forced` stays until a start without the option, so
/// an option that is left in a unit file creates one cluster, and not one at each start.
namespace holdfast::server {

namespace {

// Another survivor drops its connections when its server takes over the peer port, so one round can miss it.
constexpr int kForcingRounds = 3;
constexpr const char* kAlreadyForced =
    "this member's cluster was already bootstrapped with --force-new-cluster; to use the option again, first "
    "start once without it";

/// Returns: an empty string, which never responds, if the address would lead a proven copy to its original.
std::string former_address(const Options& options, const StoredMember& self, const raft::Member& peer) {
  const auto pattern = member_pattern(options);
  const auto ordinal = pattern ? pattern->ordinal_of(peer.name) : std::nullopt;
  if (ordinal && (self.membership.desired_size != 0 || !self.copy.empty()))
    return pattern->address_of(*ordinal);
  return self.copy.empty() ? peer.peer_address : "";
}

/// Whether the survivor has replaced the cluster `former`.
bool is_successor(const Result<node::MemberReport>& peer, const std::string& survivor, ClusterId former) {
  return peer && peer->name == survivor && peer->data == node::DataState::kWritten &&
         nonce_of(peer->founders) == std::to_string(former.value());
}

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

std::vector<raft::Member> former_peers(const raft::Membership& membership, MemberId self) {
  std::vector<raft::Member> peers;
  for (const MemberId id : raft::all_members(membership)) {
    if (id != self) peers.push_back(*raft::find_member(membership, id));
  }
  return peers;
}

/// Errors: kMemberExists if forcing a new cluster could leave two clusters running.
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

}  // namespace

bool Planner::names_another(const std::string& member) const {
  return !options_.survivor.empty() && options_.survivor != member;
}

Planner::Action Planner::recover() {
  const storage::Identity& identity = stored().identity;
  self_ = {identity.name,    stored().peer_address, node::DataState::kWritten,
           identity.cluster, identity.member,       identity.data_id};
  // Beside a member, the file is left from an interrupted recovery, and the member's log will overtake it.
  if (!facts_.directory.has_forced_state) return check_recovery();
  return then(&Planner::check_recovery, action::RemoveFile{storage::kNewClusterFile});
}

Planner::Action Planner::check_recovery() {
  const std::optional<ForcedRecord>& forced = facts_.directory.forced;
  if (!forced) return begin_recovery();
  const bool is_recovered = options_.force_new_cluster && stored().copy.empty() &&
                            forced->backup == backup_of(stored().identity) &&
                            forced->survivor == (options_.survivor.empty() ? self_.name : options_.survivor);
  if (!is_recovered) return then(&Planner::begin_recovery, action::RemoveFile{storage::kForcedFile});
  // The option can also stand for a second recovery with the same survivor, and only the survivor knows.
  if (names_another(self_.name)) return ask_survivor(&Planner::check_recovered_survivor);
  return skip_recovery(kAlreadyForced);
}

/// There is no report if the cluster has no member of that name.
Planner::Action Planner::ask_survivor(State state) {
  action::AskPeers ask{self_, {}};
  if (const raft::Member* const named = node::find_named(stored().membership, options_.survivor))
    ask.addresses.push_back(former_address(options_, stored(), *named));
  return then(state, std::move(ask));
}

Planner::Action Planner::check_recovered_survivor() {
  if (facts_.reports.empty() || is_successor(facts_.reports.front(), options_.survivor, self_.cluster))
    return then(&Planner::begin_recovery, action::RemoveFile{storage::kForcedFile});
  const Result<node::MemberReport>& peer = facts_.reports.front();
  if (peer && peer->name == options_.survivor && peer->is_running && peer->cluster == self_.cluster)
    return skip_recovery(kAlreadyForced);
  return then(&Planner::check_recovery,
              action::Wait{"--force-new-cluster names " + options_.survivor +
                           ", which is not running in this cluster; start that member, or remove the option "
                           "if the recovery is complete"});
}

Planner::Action Planner::skip_recovery(const char* explanation) {
  notices_.push_back({LogLevel::kInfo, "force_new_cluster_ignored", explanation});
  return reconsider();
}

Planner::Action Planner::begin_recovery() {
  if (!options_.force_new_cluster) return reconsider();
  if (names_another(self_.name)) return ask_survivor(&Planner::check_successor);
  const raft::Membership& members = stored().membership;
  const bool is_alone =
      !members.is_joint() && members.voters.size() == 1 && members.voters[0].id == self_.member;
  if (is_alone && stored().copy.empty())
    return skip_recovery("this is the only voter of its cluster, so it already has a quorum");
  if (auto same = check_identity(stored().identity, options_); !same) return action::Refuse{same.error()};
  // The peer port opens first, so of two members that force at the same time, at least one sees the other.
  self_.is_forcing = true;
  action::AskPeers ask{self_, {}};
  for (const raft::Member& peer : former_peers(members, self_.member))
    ask.addresses.push_back(former_address(options_, stored(), peer));
  return then(&Planner::check_forcing, std::move(ask));
}

/// Once the survivor's cluster exists, the old data is marked, so that it cannot revive the old cluster after
/// the option has been removed. Deleting the data is safe only then.
Planner::Action Planner::check_successor() {
  if (facts_.reports.empty())
    return stand_back(&Planner::begin_recovery,
                      "its cluster has no member of that name, so correct the option");
  if (!is_successor(facts_.reports.front(), options_.survivor, self_.cluster))
    return stand_back(&Planner::begin_recovery,
                      "start the named member first, with its data from this cluster");
  return then(
      &Planner::stay_replaced,
      action::MarkUnusable{options_.survivor + " has replaced this cluster with --force-new-cluster"});
}

Planner::Action Planner::stay_replaced() {
  return stand_back(&Planner::stay_replaced,
                    "the new cluster is running, so delete this member's data directory and let it join");
}

/// With automatic membership the process waits, because its container would restart with growing delays.
Planner::Action Planner::stand_back(State state, const char* advice) {
  const std::string reason = "--force-new-cluster names " + options_.survivor +
                             ", so this member does not start with its old data; " + advice;
  return is_automatic() ? then(state, action::Wait{reason}) : refuse(Errc::kMemberExists, reason);
}

Planner::Action Planner::check_forcing() {
  if (auto allowed = check_former_peers(self_, stored().membership, facts_.reports); !allowed)
    return action::Refuse{allowed.error()};
  if (++forcing_rounds_ < kForcingRounds)
    return then(&Planner::begin_recovery,
                action::Wait{"asking the former peers before forcing a new cluster"});
  // The planner then finds the directory as it would after a crash.
  return then(&Planner::inspect,
              action::Force{{"", self_.name, self_.peer_address, std::to_string(self_.cluster.value())}});
}

/// The old databases are gone, so this does not depend on the options.
Planner::Action Planner::complete_recovery() {
  const ForcedRecord& forced = *facts_.directory.forced;
  options_.name = forced.survivor;
  options_.cluster.clear();
  options_.join.clear();
  options_.discovery = {};
  options_.automatic = {.nonce = forced.predecessor};  // by which the old members recognize their successor
  options_.force_new_cluster = true;
  options_.restore = options_.data_dir / storage::kNewClusterFile;
  if (auto address = parse_endpoint(forced.peer_address)) options_.peer_advertise = *address;
  return bootstrap();
}

}  // namespace holdfast::server
