#include "storage/space_watch.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "storage/file_names.h"

namespace holdfast::storage {
namespace {

using raft::DiskSpace;

constexpr std::uint64_t kRoomToOpen = 4 << 20;

}  // namespace

SpaceWatch::SpaceWatch(SpaceOptions options) : options_(std::move(options)) {
  const std::uint64_t total_bytes = options_.files->total_bytes(options_.directory);
  options_.threshold_bytes = std::min(options_.threshold_bytes, total_bytes / 10);
  options_.held_back_bytes = std::min(options_.held_back_bytes, total_bytes / 40);
  const std::vector<std::string> names = options_.files->list(options_.directory);
  const auto held_back = [&](const char* name, std::uint64_t bytes) {
    const bool is_there = std::find(names.begin(), names.end(), name) != names.end();
    return HeldBack{path_in(options_.directory, name), bytes, is_there};
  };
  const std::uint64_t ballast_bytes = options_.held_back_bytes / 4;
  ballast_ = held_back(kBallastFile, ballast_bytes);
  reserve_ = held_back(kReserveFile, options_.held_back_bytes - ballast_bytes);
}

Result<std::unique_ptr<SpaceWatch>> SpaceWatch::open(SpaceOptions options) {
  try {
    std::unique_ptr<SpaceWatch> watch(new SpaceWatch(std::move(options)));
    watch->free_bytes_ = watch->options_.files->free_bytes(watch->options_.directory);
    if (watch->free_bytes_ < kRoomToOpen) {
      watch->is_reserve_lent_ = watch->give_up(watch->reserve_);
      watch->give_up(watch->ballast_);
    }
    return watch;
  } catch (const StorageFailure& failure) {
    return fail(failure.to_error());
  }
}

void SpaceWatch::look() {
  if (std::exchange(is_reserve_lent_, false) && left_ > DiskSpace::kReserve) hold_back(reserve_);
  const bool is_reserve_wanted = reserve_wanted_.load(std::memory_order_relaxed);
  if (is_reserve_wanted && give_up_reserve()) return;
  const std::uint64_t free_bytes = options_.files->free_bytes(options_.directory);
  set(space_with(free_bytes, is_reserve_wanted), free_bytes);
}

/// Holds back what is not held back, where there is room for it.
DiskSpace SpaceWatch::space_with(std::uint64_t free_bytes, bool is_reserve_wanted) {
  for (const auto& [file, without] :
       {std::pair(&ballast_, DiskSpace::kNone), std::pair(&reserve_, DiskSpace::kReserve)}) {
    if (file == &reserve_ && is_reserve_wanted) return without;
    if (file->is_there || file->bytes == 0) continue;
    // It must not be what makes space low; but once writes have failed, it is what is wanted first.
    const bool has_room = free_bytes >= file->bytes + (left_ <= without ? file->bytes : enough_bytes());
    if (has_room && hold_back(*file)) {
      free_bytes -= file->bytes;
      continue;
    }
    // Where there is no room in what is said to be free, there is a quota.
    if (has_room || left_ <= without) return without;
  }
  if (free_bytes < options_.threshold_bytes || checkpoint_waits_.load(std::memory_order_relaxed)) {
    return DiskSpace::kLow;
  }
  const bool stays = free_bytes < enough_bytes() && left_ != DiskSpace::kEnough;
  return stays ? DiskSpace::kLow : DiskSpace::kEnough;
}

bool SpaceWatch::has_room_for_checkpoints() const noexcept { return has_free(options_.threshold_bytes / 2); }

bool SpaceWatch::has_room_for_backups() const noexcept {
  return has_free(options_.threshold_bytes + options_.threshold_bytes / 4);
}

std::uint64_t SpaceWatch::room() const noexcept {
  const std::uint64_t free_bytes = free_bytes_;
  return free_bytes - std::min(free_bytes, options_.threshold_bytes);
}

bool SpaceWatch::has_free(std::uint64_t bytes) const noexcept {
  try {
    return options_.files->free_bytes(options_.directory) >= bytes;
  } catch (const StorageFailure&) {
    return true;  // the next look says so
  }
}

bool SpaceWatch::has_room_beside(std::uint64_t bytes) const {
  return options_.files->free_bytes(options_.directory) >= bytes + enough_bytes();
}

bool SpaceWatch::needs(std::uint64_t bytes) const {
  const std::uint64_t free_bytes = options_.files->free_bytes(options_.directory);
  return free_bytes < enough_bytes() && free_bytes + bytes >= enough_bytes();
}

bool SpaceWatch::give_up_reserve() {
  const bool gave_up = give_up(reserve_);
  set(std::min(left_, DiskSpace::kReserve), 0);
  return gave_up;
}

bool SpaceWatch::give_up_all() {
  if (give_up_reserve()) return true;
  const bool gave_up = give_up(ballast_);
  set(DiskSpace::kNone, 0);
  return gave_up;
}

bool SpaceWatch::give_up(HeldBack& file) {
  if (!std::exchange(file.is_there, false)) return false;
  options_.files->remove(file.path);
  return true;
}

bool SpaceWatch::hold_back(HeldBack& file) {
  try {
    options_.files->create(file.path)->reserve(file.bytes);
    file.is_there = true;
  } catch (const DiskFull&) {
    options_.files->remove(file.path);
  }
  return file.is_there;
}

void SpaceWatch::set(DiskSpace left, std::uint64_t free_bytes) {
  free_bytes_ = free_bytes;
  if (left == left_) return;
  left_ = left;
  if (!changed_) return;
  options_.post([changed = changed_, space = node::Space{left, free_bytes, options_.threshold_bytes}] {
    changed(space);
  });
}

}  // namespace holdfast::storage
