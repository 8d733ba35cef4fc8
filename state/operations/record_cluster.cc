#include "state/operations/record_cluster.h"

#include "base/text.h"

namespace holdfast::state {

namespace {

void record_reachability(Tables& tables, const timeline::Member& before, const timeline::Member& now,
                         bool has_disconnected) {
  const bool was_silent = before.silent_since != WallTime(0);
  if (was_silent == (now.silent_since != WallTime(0))) return;
  timeline::Event event{was_silent ? timeline::Type::kMemberReturned : timeline::Type::kMemberUnreachable,
                        timeline::Cause::kCluster, now.name};
  if (was_silent) {
    const milliseconds away = std::max(tables.wall_time - before.silent_since, milliseconds(0));
    event.detail = "after " + duration_text(std::chrono::floor<std::chrono::seconds>(away));
  } else {
    event.reason = silence_text(has_disconnected);
  }
  tables.record(std::move(event));
}

}  // namespace

std::string silence_text(bool has_disconnected) {
  return has_disconnected ? "closed its connections, as when a process exits or crashes"
                          : "stopped responding, and may be paused, cut off or down";
}

Reply OperationTraits<RecordCluster>::apply(const RecordCluster& record, Tables& tables) {
  using timeline::Cause;
  using timeline::Type;
  tables.timeline.set_max_bytes(std::min(record.max_bytes, timeline::Timeline::kMaxBytes));
  tables.timeline.start(tables.wall_time, tables.feature_level >= level::kReasons);
  if (!record.new_leader.empty()) {
    tables.record({.type = Type::kClusterLeaderElected,
                   .cause = record.is_election_requested ? Cause::kOperator : Cause::kCluster,
                   .subject = record.new_leader,
                   .reason = record.election_reason});
  }
  auto& known = tables.timeline.rows().members;
  const auto before = known.all();
  const auto add = [&](Type type, const timeline::Member& member) {
    if (before.empty()) return;  // the first record only lists the members
    const auto cause = record.user.empty() ? Cause::kCluster : Cause::kRequest;
    tables.record({.type = type, .cause = cause, .subject = member.name, .user = record.user});
  };
  for (const auto& [id, member] : before) {
    if (record.members.contains(id)) continue;
    add(Type::kMemberRemoved, member);
    known.erase(id);
  }
  for (const auto& [id, member] : record.members) {
    const auto found = before.find(id);
    if (found != before.end() && found->second == member) continue;
    const timeline::Member old = found != before.end() ? found->second : timeline::Member();
    if (found == before.end()) add(Type::kMemberAdded, member);
    if (member.is_voter && !old.is_voter) add(Type::kMemberPromoted, member);
    record_reachability(tables, old, member, record.disconnected.contains(id));
    known.put(id, member);
  }
  return Done{tables.revision};
}

}  // namespace holdfast::state
