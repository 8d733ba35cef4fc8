#include "state/machine.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"
#include "base/seeded_bug.h"
#include "state/access.h"
#include "state/machine_impl.h"
#include "state/timeline/recorder.h"

namespace holdfast::state {

namespace {

/// Whether the command brings the cluster to the level that the command needs.
bool raises_level(const Command& command, const Tables& tables) {
  return tables.backup_made != 0 && std::holds_alternative<BeginRestored>(command.operation);
}

}  // namespace

Reply Machine::Impl::run(Command& command) {
  const Stamp& stamp = command.stamp;
  Reply reply =
      std::visit([this]<typename T>(T& operation) { return OperationTraits<T>::apply(operation, *this); },
                 command.operation);
  if (!catalog.rows().indexes.all().empty()) settle_catalog();
  const auto is_notable = [](const lock::Change& change) {
    return change.is_lost || change.has_failed || change.is_election ||
           change.type == lock::ChangeType::kUnlocked;
  };
  if (registry.has_former() || !lost_key_locks.empty() || std::ranges::any_of(lock_changes, is_notable))
    record_changes(*this, command.operation);
  reason = nullptr;
  // The command may have ended its own session. A client retries a paused try with the same stamp.
  if (stamp.session && leases.is_live(stamp.session) && (reply || reply.error().code != Errc::kUnavailable))
    sessions.remember(stamp, reply);
  return reply;
}

Applied Machine::apply(Index index, const Blob& bytes) {
  Impl& machine = *impl_;
  INVARIANT(index == machine.applied.next(), "a committed entry was left out or applied twice");
  Applied applied;
  auto decoded = decode(bytes, machine.supported);
  if (!decoded && decoded.error().code == Errc::kNotEnabled) {
    applied.not_understood = std::move(decoded).error();
    return applied;
  }
  INVARIANT(decoded, "a committed command cannot be read; if it were skipped, the replicas would differ");
  Command* const command = &decoded->command;
  machine.applied = index;
  machine.time = std::max(machine.time, command->time);
  machine.wall_time = std::max(machine.wall_time, command->wall_time);
  machine.author = command->author ? command->author->user : UserId();

  if (const auto allowed = check_level(decoded->level, machine.feature_level);
      !allowed && !raises_level(*command, machine)) {
    applied.reply = fail(allowed.error());
  } else if (auto admitted = check_access(machine, *command);
             !admitted && !HOLDFAST_SEEDED_BUG(rights_not_checked_at_apply)) {
    applied.reply = fail(std::move(admitted).error());
  } else if (const LeaseId session = command->stamp.session; session && !machine.leases.is_live(session)) {
    applied.reply = session_expired(session);
  } else if (session && machine.leases.find(session)->chosen) {
    applied.reply = no_session(session);
  } else {
    Sessions::Meeting meeting;
    if (session) meeting = machine.sessions.meet(command->stamp);
    if (meeting.remembered) {
      applied.reply = *meeting.remembered;
      applied.fresh = false;
    } else if (meeting.refused) {
      applied.reply = fail(*std::move(meeting.refused));
    } else {
      applied.compare = std::holds_alternative<CompareStates>(command->operation);
      applied.reply = machine.run(*command);
      machine.publish(applied.events);
    }
  }
  machine.digest.add(index.value());
  machine.digest.add(bytes.view());
  machine.digest.add(applied.reply);
  machine.digest.add(applied.events);
  return applied;
}

void Machine::skip(Index index) {
  INVARIANT(index == impl_->applied.next(), "a committed entry was left out or applied twice");
  impl_->applied = index;
  impl_->digest.add(index.value());
}

void Machine::apply_membership(Index index, const std::vector<MemberId>& everybody) {
  skip(index);
  if (impl_->feature_level >= level::kForgetsMembers) impl_->forget_all_but(everybody);
}

void Machine::Impl::forget_all_but(const std::vector<MemberId>& everybody) {
  const auto forget = [&](auto& table, auto& changes) {
    for (auto row = table.begin(); row != table.end();) {
      if (std::find(everybody.begin(), everybody.end(), row->first) != everybody.end()) {
        ++row;
        continue;
      }
      changes.touch_erased(row->first, row->second);
      digest.add(row->first.value());
      row = table.erase(row);
    }
  };
  forget(members, member_changes);
  forget(member_levels, member_level_changes);
}

/// One pack of the history takes all changes of a revision, and one row of the checkpoint the pack.
void Machine::Impl::leave_out_what_is_too_large() {
  std::size_t bytes = 0;
  for (const config::Change& change : config_changes) {
    if (change.before) bytes += change.before.value().size();
  }
  if (bytes <= kMostReplacedBytes) return;
  for (config::Change& change : config_changes) change.before = {};
  first_with_values = revision.next();
}

/// What leads to old versions is in memory. The history limits it, but a cluster of the first release keeps
/// all of that until options say otherwise.
void Machine::Impl::limit_versions() {
  if (is_history_limited || feature_level < level::kSecondRelease) return;
  const std::uint64_t end = history_marks.end().bytes;
  const HistoryMarks::Table& marks = history_marks.all();
  for (auto mark = marks.upper_bound(first_with_values); mark != marks.end(); ++mark) {
    if (end - mark->second.bytes < kMostVersionBytes) return;
    first_with_values = mark->first;
  }
}

/// Requires: `events` is empty.
void Machine::Impl::publish(Events& events) {
  revision = left_at();
  if (!config_changes.empty()) config_revision = revision;
  for (const config::Change& change : config_changes) {
    const config::KeyValue& replaced =
        HOLDFAST_SEEDED_BUG(compaction_removes_the_new_value) ? change : change.before;
    if (replaced && replaced.value_id() != 0)
      history.add_replaced(revision, {replaced.value_id(), replaced.value().size()});
  }
  leave_out_what_is_too_large();
  if (feature_level >= level::kSecondRelease) history_marks.append(config_changes, time);
  limit_versions();
  for (const config::Change& change : config_changes) history.append(change);
  events.keys.swap(config_changes);
  events.instances.swap(registry_changes);
  events.claims.swap(lock_changes);
  events.topics.swap(catalog_changes);
}

}  // namespace holdfast::state
