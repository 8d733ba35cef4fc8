#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "state/operations/operation.h"

namespace holdfast::state {

/// Records a new leader, the changes of the membership and unreachable members in the timeline. Raft's own
/// entries have no time and no user. Proposed only by the leader.
struct RecordCluster {
  static constexpr std::size_t kMaxMembers = 64;

  std::string new_leader = {};  ///< empty: this leader has recorded itself before
  std::map<MemberId, timeline::Member> members = {};
  std::string user = {};  ///< who requested the last change of the membership
  std::uint64_t max_bytes = timeline::Timeline::kMaxBytes;  ///< of the timeline

  // From level::kReasons on.
  std::string election_reason = {};
  bool is_election_requested = false;
  std::set<MemberId> disconnected = {};  ///< the silent members that have closed their connections
};

/// Describes a silent member. The text follows its name.
std::string silence_text(bool has_disconnected);

template <>
struct OperationTraits<RecordCluster> {
  static std::uint16_t level_of(const RecordCluster& record) {
    const bool has_silent_member = std::ranges::any_of(
        record.members, [](const auto& member) { return member.second.silent_since != WallTime(0); });
    return has_silent_member || !record.election_reason.empty() ? level::kReasons : level::kTimeline;
  }

  static Result<void> validate(const RecordCluster& record) {
    Result<void> valid =
        first_error(check_count("the cluster", record.members.size(), "members", RecordCluster::kMaxMembers),
                    check_text("the leader's name", record.new_leader, limits::kMaxNameBytes),
                    check_text("the reason", record.election_reason, timeline::Timeline::kMaxTextBytes),
                    check_text("the user's name", record.user, limits::kMaxNameBytes));
    for (const auto& [id, member] : record.members) {
      if (valid) valid = check_text("the member's name", member.name, limits::kMaxNameBytes);
    }
    return valid;
  }

  static void encode(const RecordCluster& record, auto to) {
    auto out = to.initRecordCluster();
    out.setNewLeader(as_text(record.new_leader));
    out.setUser(as_text(record.user));
    out.setMaxBytes(record.max_bytes);
    auto members = out.initMembers(static_cast<unsigned>(record.members.size()));
    unsigned next = 0;
    for (const auto& [id, member] : record.members) {
      auto one = members[next++];
      one.setId(id.value());
      one.setName(as_text(member.name));
      one.setIsVoter(member.is_voter);
      one.setSilentSinceMs(count_of(member.silent_since));
      one.setHasDisconnected(record.disconnected.contains(id));
    }
    if (!record.election_reason.empty()) out.setElectionReason(as_text(record.election_reason));
    out.setIsElectionRequested(record.is_election_requested);
  }
  static bool is_in(auto from) { return from.isRecordCluster(); }
  static Result<RecordCluster> decode(auto from, const Blob&) {
    const auto in = from.getRecordCluster();
    if (in.getMembers().size() > RecordCluster::kMaxMembers)
      return fail(Errc::kCorrupt, "a command records too many members");
    RecordCluster record{string_of(in.getNewLeader()),      {},
                         string_of(in.getUser()),           in.getMaxBytes(),
                         string_of(in.getElectionReason()), in.getIsElectionRequested()};
    for (const auto one : in.getMembers()) {
      const MemberId id(one.getId());
      record.members[id] = {string_of(one.getName()), one.getIsVoter(), time_of(one.getSilentSinceMs())};
      if (one.getHasDisconnected()) record.disconnected.insert(id);
    }
    return record;
  }

  static Reply apply(const RecordCluster& record, Tables& tables);
};

}  // namespace holdfast::state
