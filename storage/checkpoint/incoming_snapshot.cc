#include "storage/checkpoint/incoming_snapshot.h"

#include <utility>

#include "base/file_digest.h"
#include "storage/file_names.h"
#include "storage/sqlite/failure.h"

namespace holdfast::storage {
namespace {

constexpr std::size_t kReadBytes = 1 << 20;

std::string describe(const node::SnapshotFile& file) {
  return "the checkpoint at entry " + std::to_string(file.index.value());
}

Error stopping() {
  return {Errc::kStopping, "this member is stopping; the checkpoint transfer must be restarted", {}};
}

}  // namespace

IncomingSnapshot::IncomingSnapshot(Files& files, std::string directory, std::string vfs,
                                   std::vector<TableDescription> tables, std::string data_id)
    : files_(files),
      directory_(std::move(directory)),
      vfs_(std::move(vfs)),
      tables_(std::move(tables)),
      data_id_(std::move(data_id)) {}

void IncomingSnapshot::discard() {
  if (!receiving_) return;
  const std::string name = incoming_file_name(receiving_->announced.index);
  receiving_.reset();
  files_.remove(path(name));
}

Result<std::uint64_t> IncomingSnapshot::begin(const node::SnapshotFile& announced) {
  if (receiving_ && receiving_->announced == announced) return receiving_->received;
  discard();
  try {
    if (files_.free_bytes(directory_) < announced.size) throw DiskFull("receiving " + describe(announced));
    receiving_ = Receiving{announced, files_.create(path(incoming_file_name(announced.index))), 0};
  } catch (const DiskFull& full) {
    return fail(full.to_error());
  }
  return std::uint64_t{0};
}

Result<std::uint64_t> IncomingSnapshot::write(std::uint64_t offset, const Blob& bytes) {
  if (!receiving_) return fail(Errc::kStorage, "no checkpoint transfer is in progress; start one first");
  if (offset != receiving_->received) return receiving_->received;
  if (bytes.size() > receiving_->announced.size - offset) {
    const std::string which = describe(receiving_->announced);
    discard();
    return fail(Errc::kCorrupt, which + " is larger than its announced size; send it again");
  }
  try {
    receiving_->file->write(offset, bytes.view());
  } catch (const DiskFull& full) {
    return fail(full.to_error());
  }
  receiving_->received += bytes.size();
  return receiving_->received;
}

Result<std::unique_ptr<CheckpointDatabase>> IncomingSnapshot::prepare(const raft::Snapshot& at,
                                                                      node::CheckpointLoader& into) {
  if (!receiving_ || receiving_->announced.index != at.index ||
      receiving_->received != receiving_->announced.size) {
    return fail(Errc::kStorage, "no complete checkpoint at entry " + std::to_string(at.index.value()) +
                                    " was received; send it again");
  }
  try {
    if (auto good = check_bytes(); !good) {
      discard();
      return fail(good.error());
    }
    name_as_checkpoint();
    auto opened = open(at, into);
    if (!opened) {
      files_.remove(path(checkpoint_file_name(at.index)));
      files_.remove(path(checkpoint_file_name(at.index) + "-wal"));
    }
    return opened;
  } catch (const DiskFull& full) {
    discard();
    files_.remove(path(checkpoint_file_name(at.index)));
    files_.remove(path(checkpoint_file_name(at.index) + "-wal"));
    return fail(full.to_error());
  }
}

/// What lies in the file now, not what passed by on its way there.
Result<void> IncomingSnapshot::check_bytes() {
  FileDigest digest;
  for (std::uint64_t at = 0; at < receiving_->announced.size;) {
    if (broken_off()) return fail(stopping());
    const std::string bytes = receiving_->file->read(at, kReadBytes);
    if (bytes.empty()) break;
    digest.add(bytes);
    at += bytes.size();
  }
  if (digest.text() == receiving_->announced.digest) return {};
  return fail(Errc::kCorrupt, describe(receiving_->announced) +
                                  " was damaged in transit: its digest does not match; send it again");
}

/// No database is ever renamed over another, nor beside a write-ahead log that is not its own.
void IncomingSnapshot::name_as_checkpoint() {
  const Index index = receiving_->announced.index;
  receiving_->file->sync();
  receiving_.reset();
  files_.remove(path(checkpoint_file_name(index)));
  files_.remove(path(checkpoint_file_name(index) + "-wal"));
  files_.rename(path(incoming_file_name(index)), path(checkpoint_file_name(index)));
  files_.sync_directory(directory_);
}

Result<std::unique_ptr<CheckpointDatabase>> IncomingSnapshot::open(const raft::Snapshot& at,
                                                                   node::CheckpointLoader& into) {
  try {
    auto checkpoint =
        std::make_unique<CheckpointDatabase>(Location{path(checkpoint_file_name(at.index)), vfs_, &files_},
                                             tables_, data_id_, Ownership::kTakenOver);
    if (checkpoint->state().applied != at.index) {
      return fail(Errc::kCorrupt, "a checkpoint announced for entry " + std::to_string(at.index.value()) +
                                      " is at entry " + std::to_string(checkpoint->state().applied.value()) +
                                      "; send it again");
    }
    checkpoint->verify_structure();
    auto loaded = checkpoint->load([&](std::size_t table, const Row& row) -> Result<void> {
      if (broken_off()) return fail(stopping());
      return into.take(table, row);
    });
    if (loaded) {
      // The digest of the file also matches if the sender's file was damaged, so the whole history is read.
      const Revision wanted = into.history_wanted();
      loaded = checkpoint->load_history(Revision(1), [&](const node::HistoryRow& row) -> Result<void> {
        if (broken_off()) return fail(stopping());
        return row.last < wanted ? Result<void>() : into.take_history(row);
      });
    }
    if (loaded) checkpoint->verify_values([this] { return !broken_off(); });
    if (loaded) {
      loaded = into.finish([&](ValueId id) -> Result<Blob> {
        if (broken_off()) return fail(stopping());
        return checkpoint->read_value(id);
      });
    }
    if (!loaded) return fail(loaded.error());
    return checkpoint;
  } catch (const ForeignFormat& foreign) {
    return fail(Errc::kNotEnabled, foreign.what());  // sent again, it would be refused again
  } catch (const DiskFull&) {
    throw;
  } catch (const StorageFailure& failure) {
    // What is wrong with the content harms only this copy; what the disk does wrong ends the process.
    if (!failure.is_damage()) throw;
    return fail(failure.to_error());
  }
}

}  // namespace holdfast::storage
