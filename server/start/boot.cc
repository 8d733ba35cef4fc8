#include "server/start/boot.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <random>
#include <system_error>

#include "server/discovery/discovery.h"
#include "server/start/copy_mark.h"
#include "server/start/empty_start.h"
#include "server/start/etcd_import.h"
#include "server/start/identity.h"
#include "server/start/write_backup.h"
#include "state/rows.h"
#include "storage/file_names.h"
#include "storage/restore.h"
#include "storage/sqlite/vacuum.h"

namespace holdfast::server {

namespace {

Instant monotonic_time() {
  return Instant(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

/// Copies the state into the directory: nothing counts there before the log names it.
Result<storage::FirstCheckpoint> restore_backup(storage::DataDirectory& directory, const Backup& backup,
                                                LogSink& logging) {
  const storage::FirstCheckpoint checkpoint{backup.facts.applied,
                                            storage::checkpoint_file_name(backup.facts.applied)};
  const storage::Location location = directory.checkpoint(checkpoint.file);
  auto copied = backup.etcd ? write_etcd_checkpoint(backup, location, logging)
                            : storage::copy_from_backup(backup.file, backup.facts, location);
  if (copied && backup.raised_revision)
    copied = raise_revision(location, backup.facts.applied, backup.raised_revision);
  if (!copied) return fail(copied.error());
  return checkpoint;
}

/// Makes a new directory this member's. The log gives it its own id.
Result<void> found(Disk& disk) {
  std::optional<storage::FirstCheckpoint> checkpoint;
  if (disk.backup) {
    auto restored = restore_backup(*disk.directory, *disk.backup, *disk.logging);
    disk.backup->etcd.reset();  // frees its keys before the state is loaded
    if (!restored) return fail(restored.error());
    checkpoint = *std::move(restored);
  }
  if (auto recorded = record_etcd_data(*disk.directory); !recorded) return recorded;
  if (auto set = disk.log->set_identity(disk.identity, checkpoint); !set) return set;
  disk.identity = *disk.log->identity();
  return disk.directory->remove_file(storage::kNewClusterFile);  // if that was the backup
}

Result<NewMember> discovered_member(Options options, const DiscoverMembers& discover,
                                    storage::DataDirectory& directory) {
  // An unreadable backup must be reported before this member registers and waits for the others.
  if (!options.restore.empty()) {
    if (auto backup = usable_backup(options); !backup) return fail(backup.error());
  }
  auto members = discover(directory);
  if (!members) return fail(members.error());
  options.cluster = *std::move(members);
  return new_member(options, {});
}

/// For a log without an identity, which a failed first start may have left. Discovery sets `awaited`.
Result<void> prepare_new_member(Disk& disk, const Options& options, const DiscoverMembers& discover,
                                std::optional<NewMember>& awaited) {
  if (auto allowed = check_no_etcd_data(options); !allowed) return allowed;
  if (!options.discovery.is_enabled())
    return options.join.empty() ? check_not_registered(*disk.directory) : Result<void>();
  auto member = discovered_member(options, discover, *disk.directory);
  if (!member) return fail(member.error());
  awaited = *std::move(member);
  return {};
}

/// Who is it: the member of before, or a new one, which may be `awaited` already.
Result<void> identify(Disk& disk, const Options& options, const FirstBoot& first_boot,
                      std::optional<NewMember> awaited, LogSink& logging) {
  disk.first_boot = !disk.log->identity().has_value();
  if (disk.first_boot) {
    auto member = awaited ? Result<NewMember>(*std::move(awaited)) : first_boot();
    if (!member) return fail(member.error());
    disk.identity = std::move(member->identity);
    disk.backup = std::move(member->backup);
    return {};
  }
  disk.identity = *disk.log->identity();
  if (auto same = check_identity(disk.identity, options); !same) return fail(same.error());
  const auto is_copy = is_marked_as_copy(*disk.directory, disk.identity);
  if (!is_copy) return fail(is_copy.error());
  if (*is_copy) return fail(Errc::kMemberExists, copy_explanation(*disk.directory, disk.identity));
  if (auto current = check_import_is_current(options, disk.identity, *disk.directory); !current)
    return current;
  if (!options.restore.empty()) {
    logging.write(
        LogLevel::kInfo, "restore_ignored",
        {{"name", disk.identity.name},
         {"explanation",
          "--restore applies only to the first start, and the data directory is already initialized"}});
  }
  return {};
}

Result<void> open_checkpoint(Disk& disk, storage::CheckpointStoreOptions options, const std::string& file) {
  disk.snapshots.reset();
  disk.checkpoint.reset();
  options.location = disk.directory->checkpoint(file);
  auto checkpoint = storage::SqliteCheckpointStore::open(options);
  if (!checkpoint) return fail(checkpoint.error());
  disk.checkpoint = *std::move(checkpoint);
  disk.snapshots = std::make_unique<storage::SqliteSnapshotStore>(*disk.checkpoint, *disk.log, options.post);
  return {};
}

Result<storage::CheckpointState> load_machine(storage::SqliteCheckpointStore& checkpoint,
                                              state::Machine& machine) {
  auto stands =
      checkpoint.load([&machine](std::size_t table, const Row& row) { return machine.load(table, row); });
  if (!stands) return stands;
  const auto redone = checkpoint.load_history(
      machine.history_wanted(),
      [&machine](const node::HistoryRow& row) { return machine.load_history(row.changes); });
  if (!redone) return fail(redone.error());
  const auto whole = machine.finish_loading([&checkpoint](ValueId id) { return checkpoint.load_value(id); });
  return whole ? stands : fail(whole.error());
}

bool has_other_voters(const storage::Identity& identity, const storage::LogContents& log) {
  const raft::Membership* newest = log.base_membership ? &*log.base_membership : &identity.membership;
  for (const raft::Entry& entry : log.entries) {
    if (entry.membership) newest = entry.membership.get();
  }
  return std::ranges::any_of(newest->voters, [&](const auto& voter) { return voter.id != identity.member; });
}

}  // namespace

Result<Disk> open_disk(const Options& options, const FirstBoot& first_boot, storage::Poster post,
                       storage::FatalHandler fatal, storage::RunnerFactory log_runner, LogSink& logging,
                       const DiscoverMembers& discover) {
  Disk disk;
  disk.logging = &logging;
  // Before there is a directory: one that is refused leaves nothing behind.
  std::optional<NewMember> awaited;
  std::error_code ignored;
  const bool has_log = std::filesystem::exists(options.data_dir / storage::kLogFile, ignored);
  if (auto allowed = has_log ? Result<void>() : check_no_etcd_data(options); !allowed)
    return fail(allowed.error());
  // Discovery comes later, because it stores its registration ID in the directory.
  if (!options.discovery.is_enabled() && !has_log) {
    auto member = first_boot();
    if (!member) return fail(member.error());
    awaited = *std::move(member);
  }
  auto directory = storage::DataDirectory::open(options.data_dir, &logging);
  if (!directory) return fail(directory.error().code, "--data-dir: " + directory.error().message);
  disk.directory = *std::move(directory);
  if (auto usable = disk.directory->check_usable(); !usable) return fail(usable.error());
  if (options.vacuum) {
    auto vacuumed = storage::vacuum(*disk.directory, state::table_descriptions(), logging);
    if (!vacuumed && vacuumed.error().code == Errc::kCorrupt)
      return fail(Errc::kCorrupt,
                  "--vacuum needs intact files, so start without it: " + vacuumed.error().message);
    if (!vacuumed) return fail(vacuumed.error());
  }

  storage::SpaceOptions space_options;
  space_options.files = &disk.directory->files();
  space_options.directory = disk.directory->path().string();
  space_options.post = post;
  auto space = storage::SpaceWatch::open(std::move(space_options));
  if (!space) return fail(space.error());
  disk.space = *std::move(space);

  storage::LogStoreOptions log_options;
  log_options.space = disk.space.get();
  log_options.location = disk.directory->log();
  log_options.post = std::move(post);
  log_options.fatal = std::move(fatal);
  log_options.clock = monotonic_time;
  log_options.logging = &logging;
  log_options.runner = std::move(log_runner);
  log_options.seed = std::random_device()();
  auto log = storage::SqliteLogStore::open(log_options);
  if (!log) return fail(log.error());
  auto mended = mended_member(options, **log);
  if (!mended) return fail(mended.error());
  if (*mended || abandons_empty_start(options, **log)) {
    awaited = *std::move(mended);
    log->reset();
    if (auto cleared = disk.directory->clear(); !cleared) return fail(cleared.error());
    log = storage::SqliteLogStore::open(std::move(log_options));
    if (!log) return fail(log.error());
  }
  disk.log = *std::move(log);

  if (!disk.log->identity()) {
    if (auto prepared = prepare_new_member(disk, options, discover, awaited); !prepared)
      return fail(prepared.error());
  }
  if (auto known = identify(disk, options, first_boot, std::move(awaited), logging); !known) {
    return fail(known.error());
  }
  return disk;
}

Result<InitialState> begin(Disk& disk, const storage::MemberAddresses& where, storage::Poster post,
                           storage::FatalHandler fatal, bool may_repair) {
  if (disk.first_boot) {
    if (auto founded = found(disk); !founded) return fail(founded.error());
  }
  if (auto removed = remove_registration_id(*disk.directory); !removed) return fail(removed.error());
  auto runs = disk.log->add_run(where);
  if (!runs) return fail(runs.error());
  storage::LogContents log = disk.log->take_contents();
  if (auto removed = disk.directory->remove_strays(log.checkpoint_file); !removed)
    return fail(removed.error());
  storage::CheckpointStoreOptions checkpoint_options;
  checkpoint_options.space = disk.space.get();
  checkpoint_options.tables = state::table_descriptions();
  checkpoint_options.data_id = disk.identity.data_id;
  checkpoint_options.post = std::move(post);
  checkpoint_options.fatal = std::move(fatal);
  checkpoint_options.clock = monotonic_time;
  checkpoint_options.logging = disk.logging;
  checkpoint_options.awaits_repair = true;

  InitialState initial;
  initial.runs = *std::move(runs);
  initial.machine = std::make_unique<state::Machine>();
  const Result<void> opened = open_checkpoint(disk, checkpoint_options, log.checkpoint_file);
  auto stands = opened ? load_machine(*disk.checkpoint, *initial.machine) : fail(opened.error());
  if (stands && !stands->applied && log.base_index) {
    stands = fail(Errc::kCorrupt, "the checkpoint \"" + disk.directory->checkpoint(log.checkpoint_file).path +
                                      "\" is missing or empty. " + storage::kReplaceMember);
  }
  if (!stands) {
    // A file that belongs elsewhere is not damaged, and its error has other advice.
    const bool is_damaged = stands.error().code == Errc::kCorrupt &&
                            (opened || stands.error().message.ends_with(storage::kReplaceMember));
    if (!may_repair || !is_damaged || !has_other_voters(disk.identity, log)) return fail(stands.error());
    initial.damage = stands.error();
    initial.machine = std::make_unique<state::Machine>();
    // The log names the damaged file until a snapshot is installed, so the next start removes the empty file.
    if (auto empty = open_checkpoint(disk, checkpoint_options, storage::checkpoint_file_name(Index()));
        !empty)
      return fail(stands.error());
    stands = storage::CheckpointState{log.base_index, {}};
  }
  auto restored = storage::restore(disk.identity, std::move(log), *stands);
  if (!restored) return fail(restored.error());
  initial.restored = *std::move(restored);
  return initial;
}

Result<raft::Restored> load_state(const storage::Identity& identity, storage::LogContents log,
                                  storage::SqliteCheckpointStore& checkpoint, state::Machine& machine) {
  const auto stands = load_machine(checkpoint, machine);
  if (!stands) return fail(stands.error());
  return storage::restore(identity, std::move(log), *stands);
}

}  // namespace holdfast::server
