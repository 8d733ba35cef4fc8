#pragma once

#include <map>
#include <string>

#include "state/operations/operation.h"

namespace holdfast::state {

/// Records a new leader and the changes of the membership in the timeline. Raft's own entries have no time
/// and no user. Proposed only by the leader.
struct RecordCluster {
  static constexpr std::size_t kMaxMembers = 64;

  std::string new_leader = {};  ///< empty: this leader has recorded itself before
  std::map<MemberId, timeline::Member> members = {};
  std::string user = {};  ///< who requested the last change of the membership
  std::uint64_t max_bytes = timeline::Timeline::kMaxBytes;  ///< of the timeline
};

template <>
struct OperationTraits<RecordCluster> {
  static std::uint16_t level_of(const RecordCluster&) { return level::kTimeline; }

  static Result<void> validate(const RecordCluster& record) {
    Result<void> valid =
        all_of(check_count("the cluster", record.members.size(), "members", RecordCluster::kMaxMembers),
               check_text("the leader's name", record.new_leader, limits::kMaxNameBytes),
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
    }
  }
  static bool is_in(auto from) { return from.isRecordCluster(); }
  static Result<RecordCluster> decode(auto from, const Blob&) {
    const auto in = from.getRecordCluster();
    if (in.getMembers().size() > RecordCluster::kMaxMembers)
      return fail(Errc::kCorrupt, "a command records too many members");
    RecordCluster record{string_of(in.getNewLeader()), {}, string_of(in.getUser()), in.getMaxBytes()};
    for (const auto one : in.getMembers())
      record.members[MemberId(one.getId())] = {string_of(one.getName()), one.getIsVoter()};
    return record;
  }

  static Reply apply(const RecordCluster& record, Tables& tables) {
    using timeline::Type;
    tables.timeline.set_max_bytes(std::min(record.max_bytes, timeline::Timeline::kMaxBytes));
    tables.timeline.start(tables.wall_time);
    if (!record.new_leader.empty())
      tables.record({Type::kClusterLeaderElected, timeline::Cause::kCluster, record.new_leader});
    auto& known = tables.timeline.rows().members;
    const auto before = known.all();
    const auto add = [&](Type type, const timeline::Member& member) {
      if (before.empty()) return;  // the first record only lists the members
      const auto cause = record.user.empty() ? timeline::Cause::kCluster : timeline::Cause::kRequest;
      tables.record({.type = type, .cause = cause, .subject = member.name, .user = record.user});
    };
    for (const auto& [id, member] : before) {
      if (record.members.contains(id)) continue;
      add(Type::kMemberRemoved, member);
      known.erase(id);
    }
    for (const auto& [id, member] : record.members) {
      const auto old = before.find(id);
      if (old != before.end() && old->second == member) continue;
      if (old == before.end()) add(Type::kMemberAdded, member);
      if (member.is_voter && (old == before.end() || !old->second.is_voter))
        add(Type::kMemberPromoted, member);
      known.put(id, member);
    }
    return Done{tables.revision};
  }
};

}  // namespace holdfast::state
