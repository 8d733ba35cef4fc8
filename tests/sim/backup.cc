#include "tests/sim/backup.h"

#include <iterator>
#include <utility>
#include <variant>

#include "raft/quorum.h"
#include "state/backup_rows.h"

namespace holdfast::sim {

namespace {

void apply(state::Machine& machine, const raft::Entry& entry, std::vector<config::Change>& changes) {
  if (entry.membership) return machine.apply_membership(entry.index, raft::all_members(*entry.membership));
  if (entry.kind != raft::EntryKind::kCommand) return machine.skip(entry.index);
  const state::Events events = machine.apply(entry.index, entry.payload).events;
  changes.insert(changes.end(), events.keys.begin(), events.keys.end());
}

/// As node/imager does it, all at once.
void write(state::Machine& machine, StoredCheckpoint& checkpoint) {
  const auto take = [&checkpoint](std::vector<RowChange> rows) {
    for (RowChange& row : rows) change_row(checkpoint, std::move(row));
    return !rows.empty();
  };
  machine.walk_config(state::Machine::Walk::kAtIntervals);
  while (machine.is_walking_config()) take(machine.take_config_rows(100));
  checkpoint.applied = machine.freeze();
  while (take(machine.take_rows(100))) {
  }
  for (auto packs = machine.take_history(100); !packs.empty(); packs = machine.take_history(100)) {
    for (const state::HistoryPack& pack : packs) {
      add_pack(checkpoint, {pack.first, pack.last, [&pack] { return state::encode_history(pack.changes); },
                            pack.values, pack.replaced});
    }
  }
}

}  // namespace

StoredLog beginning(const raft::Membership& founders, const Backup& backup) {
  return {{Term(1), {}}, backup.checkpoint.applied, Term(1), founders, {}};
}

Result<StoredCheckpoint> backup_of(const StoredCheckpoint& checkpoint) {
  StoredCheckpoint backup;
  backup.applied = checkpoint.applied;
  backup.dropped = checkpoint.history.empty() ? checkpoint.dropped : checkpoint.history.rbegin()->second.last;
  state::BackupRows rows(kBackupMade);
  for (const auto& [key, row] : checkpoint.rows) {
    const Result<bool> stays = rows.take(row.first, row.second);
    if (!stays) return fail(stays.error());
    if (*stays) backup.rows.emplace(key, row);
  }
  for (const auto& [first, row] : checkpoint.history) {
    if (row.last < rows.history_wanted()) continue;
    if (Result<void> added = rows.add_history(row.changes); !added) return fail(added.error());
  }
  Result<std::vector<RowChange>> last = rows.finish();
  if (!last) return fail(last.error());
  for (RowChange& change : *last) change_row(backup, std::move(change));
  for (const auto& [key, row] : backup.rows) {
    if (const ValueId id = value_id_of(row.first, row.second))
      backup.values.emplace(id, checkpoint.values.at(id));
  }
  return backup;
}

Result<StoredCheckpoint> with_entries(const StoredCheckpoint& checkpoint,
                                      const std::vector<raft::Entry>& entries,
                                      std::vector<config::Change>& changes) {
  auto machine = load(checkpoint);
  if (!machine) return fail(machine.error());
  for (const raft::Entry& entry : entries) {
    if (entry.index > (*machine)->applied()) apply(**machine, entry, changes);
  }
  StoredCheckpoint whole = checkpoint;
  write(**machine, whole);
  return whole;
}

}  // namespace holdfast::sim
