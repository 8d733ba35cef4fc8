#include "storage/checkpoint/snapshot_copies.h"

#include <algorithm>
#include <utility>

#include "storage/file_names.h"
#include "storage/sqlite/failure.h"

namespace holdfast::storage {
namespace {

constexpr std::size_t kCopySliceBytes = 512 << 10;  // less than a millisecond's work

}  // namespace

Error checkpoint_unavailable() {
  return {Errc::kStorage,
          "cannot read the checkpoint for a backup: the data directory is low on disk space, or the leader "
          "replaced the checkpoint; check the free space and try again, or use another member",
          {}};
}

bool SnapshotCopies::advance(CheckpointDatabase& checkpoint) {
  if (!wanted() || pin_) return false;
  try {
    if (copying_) {
      copy_slice(checkpoint);
    } else if (checkpoint.in_transaction()) {
      return false;
    } else if (orders_.front().pinned) {
      pin(checkpoint);
    } else {
      begin(checkpoint);
    }
  } catch (const DiskFull& full) {
    give_up();
  }
  return wanted();
}

void SnapshotCopies::begin(CheckpointDatabase& checkpoint) {
  const Index index = checkpoint.state().applied;
  const auto there = original_ ? copies_.find(*original_) : copies_.find(index);
  if (there != copies_.end()) return finish(there->second.facts);
  checkpoint.checkpoint_wal(WalCheckpoint::kPassive);
  const std::uint64_t size = checkpoint.file_size();
  const std::string path = path_in(directory_, copy_file_name(index));
  copying_ = Copy{{index, size, ""}, path, nullptr};
  copied_ = 0;
  digest_ = {};
  if (!has_room(size)) return do_without_copy();
  copying_->file = files_.create(path);
}

void SnapshotCopies::pin(CheckpointDatabase& checkpoint) {
  if (original_) throw DiskFull("pinning the checkpoint");
  checkpoint.checkpoint_wal(WalCheckpoint::kPassive);
  pin_ = std::make_shared<PinnedCheckpoint>();
  pin_->path = checkpoint.path();
  pin_->applied = checkpoint.state().applied;
  Pinned pinned = std::move(orders_.front().pinned);
  orders_.pop_front();
  pinned(Pin(pin_));
}

void SnapshotCopies::unpin(const Pin& pin) {
  if (pin == pin_) revoke_pin();
}

void SnapshotCopies::revoke_pin() {
  if (pin_) std::exchange(pin_, nullptr)->is_revoked = true;
}

void SnapshotCopies::copy_slice(CheckpointDatabase& checkpoint) {
  const std::uint64_t left = copying_->facts.size - copied_;
  const std::string bytes =
      checkpoint.read_file(copied_, static_cast<std::size_t>(std::min<std::uint64_t>(left, kCopySliceBytes)));
  if (copying_->file) write(bytes, left);
  digest_.add(bytes);
  copied_ += bytes.size();
  if (copied_ < copying_->facts.size) return;
  copying_->facts.digest = digest_.text();
  Copy copy = *std::exchange(copying_, std::nullopt);
  const node::SnapshotFile facts = copy.facts;
  if (!copy.file) original_ = facts.index;
  copies_.insert_or_assign(facts.index, std::move(copy));
  finish(facts);
}

void SnapshotCopies::write(const std::string& bytes, std::uint64_t left) {
  if (!has_room(left)) return do_without_copy();
  try {
    copying_->file->write(copied_, bytes);
  } catch (const DiskFull&) {
    do_without_copy();
  }
}

bool SnapshotCopies::has_room(std::uint64_t bytes) const {
  if (space_ != nullptr) return space_->has_room_beside(bytes);
  return files_.free_bytes(directory_) >= bytes;
}

/// Its digest is still wanted.
void SnapshotCopies::do_without_copy() {
  copying_->file.reset();
  files_.remove(copying_->path);
}

void SnapshotCopies::give_way() {
  revoke_pin();
  if (copying_) give_up();
  if (original_) copies_.erase(*std::exchange(original_, std::nullopt));
}

void SnapshotCopies::abandon() {
  while (wanted()) give_up();
  give_way();
}

/// What was to be done first.
void SnapshotCopies::give_up() {
  if (copying_) files_.remove(std::exchange(copying_, std::nullopt)->path);
  if (orders_.front().pinned) {
    Pinned pinned = std::move(orders_.front().pinned);
    orders_.pop_front();
    return pinned(fail(checkpoint_unavailable()));
  }
  finish(fail(Errc::kStorage,
              "cannot copy the checkpoint: there is not enough disk space, or the checkpoint was replaced "
              "during the copy; check the free space"));
}

void SnapshotCopies::finish(Result<node::SnapshotFile> result) {
  Made made = std::move(orders_.front().made);
  orders_.pop_front();
  made(std::move(result));
}

Result<Blob> SnapshotCopies::read(CheckpointDatabase& checkpoint, Index index, std::uint64_t offset,
                                  std::size_t most_bytes) {
  const auto found = copies_.find(index);
  if (found == copies_.end()) {
    return fail(Errc::kStorage, "there is no copy of the checkpoint at entry " +
                                    std::to_string(index.value()) + "; create a new copy");
  }
  const Copy& copy = found->second;
  if (copy.file) return Blob(copy.file->read(offset, most_bytes));
  const std::uint64_t left = copy.facts.size - std::min(copy.facts.size, offset);
  return Blob(
      checkpoint.read_file(offset, static_cast<std::size_t>(std::min<std::uint64_t>(left, most_bytes))));
}

void SnapshotCopies::release(Index index) {
  const auto found = copies_.find(index);
  if (found == copies_.end()) return;
  if (original_ == index) {
    original_.reset();
  } else {
    files_.remove(found->second.path);
  }
  copies_.erase(found);
}

}  // namespace holdfast::storage
