#include "server/start/forced_founding.h"

#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "raft/quorum.h"
#include "server/start/write_backup.h"
#include "state/rows.h"

namespace holdfast::server {

namespace {

/// As node/ does it.
Result<void> apply_all(state::Machine& machine, const std::vector<raft::Entry>& entries) {
  for (const raft::Entry& entry : entries) {
    if (entry.index <= machine.applied()) continue;
    if (entry.kind == raft::EntryKind::kCommand) {
      const state::Applied applied = machine.apply(entry.index, entry.payload);
      if (applied.not_understood) return fail(*applied.not_understood);
    } else if (entry.membership) {
      machine.apply_membership(entry.index, raft::all_members(*entry.membership));
    } else {
      machine.skip(entry.index);
    }
  }
  return {};
}

}  // namespace

Result<void> force_new_cluster(Disk& disk, ForcedRecord record) {
  storage::DataDirectory& directory = *disk.directory;
  const storage::Identity identity = *disk.log->identity();
  storage::LogContents log = disk.log->take_contents();
  disk.log.reset();
  storage::CheckpointStoreOptions checkpoint_options;
  checkpoint_options.location = directory.checkpoint(log.checkpoint_file);
  checkpoint_options.tables = state::table_descriptions();
  checkpoint_options.data_id = identity.data_id;
  const storage::Location location = checkpoint_options.location;
  auto checkpoint = storage::SqliteCheckpointStore::open(std::move(checkpoint_options));
  if (!checkpoint) return fail(checkpoint.error());
  state::Machine machine;
  const auto restored = load_state(identity, std::move(log), **checkpoint, machine);
  if (!restored) return fail(restored.error());
  checkpoint->reset();
  const Index committed = machine.applied();
  if (auto applied = apply_all(machine, restored->entries); !applied) return fail(applied.error());
  if (!machine.applied()) {
    return fail(Errc::kInvalidArgument,
                "--force-new-cluster needs existing data, but this member has none yet; start it without "
                "this option, or with a different --cluster");
  }

  const storage::Location to = directory.checkpoint(storage::kNewClusterFile);
  storage::remove_backup(to);
  const auto backup = write_backup(location, identity.data_id, machine, to);
  if (!backup) return fail(backup.error());
  record.backup = backup->digest;
  if (auto written = write_forced_record(directory, record); !written) return written;
  const auto aside = directory.set_databases_aside();
  if (!aside) return fail(aside.error());
  disk.logging->write(
      LogLevel::kWarn, "new_cluster_forced",
      {{"name", identity.name},
       {"applied", backup->applied},
       {"not_known_to_be_committed", backup->applied.value() - committed.value()},
       {"old_data", aside->string()},
       {"explanation",
        "bootstrapping a new cluster from this member's data; writes that only other members had "
        "are lost, and some unacknowledged writes may have taken effect"}});
  return {};
}

Result<std::optional<ForcedRecord>> read_forced_record(storage::DataDirectory& directory) {
  const auto text = directory.read_text(storage::kForcedFile);
  if (!text) return fail(text.error());
  if (text->empty()) return std::nullopt;
  std::istringstream lines(*text);
  ForcedRecord record;
  for (std::string* field : {&record.backup, &record.survivor, &record.peer_address, &record.predecessor})
    std::getline(lines, *field);
  return record;
}

Result<void> write_forced_record(storage::DataDirectory& directory, const ForcedRecord& record) {
  return directory.write_text(
      storage::kForcedFile,
      record.backup + "\n" + record.survivor + "\n" + record.peer_address + "\n" + record.predecessor + "\n");
}

}  // namespace holdfast::server
