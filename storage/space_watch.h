#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "node/ports/storage_use.h"
#include "storage/files.h"
#include "storage/sqlite/failure.h"

namespace holdfast::storage {

struct SpaceOptions {
  Files* files = nullptr;
  std::string directory;
  std::uint64_t threshold_bytes = 64 << 20;  ///< less than this is low; at most a tenth of the file system
  /// Held back in two files for a disk that is full before anybody looked: a quarter for terms and votes, the
  /// rest for commands that free something. At most a fortieth of the file system.
  std::uint64_t held_back_bytes = 4 << 20;
  Poster post;  ///< to the loop
};

/// Watches the free space of the data directory, and holds some of it back.
///
///               below the threshold, or        the log meets               and again
///               a checkpoint met a full disk       a full disk                 (gives up the ballast)
///     enough -------------------------> low ----------------> reserve -------------------------> none
///        ^                               |   (gives up the       |                                |
///        '-- a quarter above it, and ----'    reserve)           '--- what was given up has ------'
///            everything is held back                                  room again
///
/// What is held back are files that hold their bytes and nothing else. A quota, and a limit to the size of
/// files, do not show in what is free: there the log finds out, and that it is over is seen by what can be
/// held back again. Thread: the log's, unless said otherwise.
class SpaceWatch {
 public:
  /// Takes over what an earlier process held back, or gives it up if there is no room to open the databases.
  /// The first look() then restores the reserve, before another program takes its space. Errors: kStorage.
  static Result<std::unique_ptr<SpaceWatch>> open(SpaceOptions options);

  /// `changed` is told on the loop each time Space::left changes. Requires: the log's thread does not run
  /// yet.
  void tell(std::function<void(const node::Space&)> changed) { changed_ = std::move(changed); }

  /// Looks at the disk and tells what has changed. Requires: no write of the log waits for space.
  /// Throws: StorageFailure, like those below.
  void look();
  /// A write that the log can do without for now met a full disk. Returns: true if there was a reserve to
  /// give up, so that it is worth trying again.
  bool give_up_reserve();
  /// A write that must be met one: also gives up the ballast, if there is no reserve.
  bool give_up_all();
  /// Half of what counts as low is the log's: a checkpoint that needs more waits, before a write of the log
  /// does. Thread: any, like those below.
  bool has_room_for_checkpoints() const noexcept;
  /// True also if the file system does not report its free space.
  bool has_free(std::uint64_t bytes) const noexcept;
  /// With so many bytes less, space would still be enough, and stay so.
  bool has_room_beside(std::uint64_t bytes) const;
  /// Space is low, or nearly, and with so many bytes more it would not be.
  bool needs(std::uint64_t bytes) const;
  /// A backup ends before space becomes low. Thread: any.
  bool has_room_for_backups() const noexcept;
  /// What can be written before space becomes low, as of the last look(). It does not touch the file system,
  /// which may hang. Thread: any.
  std::uint64_t room() const noexcept;
  /// Space was low, or nearly, at the last look(). Thread: any.
  bool is_short() const noexcept { return free_bytes_ < enough_bytes(); }
  /// A write of a checkpoint met one: space is low from the next look() on, until there was room for it.
  /// Nothing is given up.
  void report_full() { checkpoint_waits_.store(true, std::memory_order_relaxed); }
  void report_room() { checkpoint_waits_.store(false, std::memory_order_relaxed); }
  /// Whether a cleanup needs the reserve. The next look() gives up the reserve, and no look() restores it
  /// until the cleanup withdraws its request, because the cleanup retries only after a pause.
  void want_reserve(bool is_wanted) { reserve_wanted_.store(is_wanted, std::memory_order_relaxed); }
  /// Like has_free(), but a reserve that was given up for a cleanup does not count as free.
  bool has_free_without_reserve(std::uint64_t bytes) const noexcept {
    return has_free(bytes + (reserve_wanted_.load(std::memory_order_relaxed) ? reserve_.bytes : 0));
  }
  /// The next look() has something to tell. Thread: the log's.
  bool has_news() const {
    return (reserve_.is_there && reserve_wanted_.load(std::memory_order_relaxed)) ||
           (left_ == raft::DiskSpace::kEnough && checkpoint_waits_.load(std::memory_order_relaxed));
  }

 private:
  struct HeldBack {
    std::string path;
    std::uint64_t bytes = 0;
    bool is_there = false;
  };
  explicit SpaceWatch(SpaceOptions options);
  bool give_up(HeldBack& file);
  bool hold_back(HeldBack& file);
  std::uint64_t enough_bytes() const { return node::Space::enough_bytes(options_.threshold_bytes); }
  raft::DiskSpace space_with(std::uint64_t free_bytes, bool is_reserve_wanted);
  void set(raft::DiskSpace left, std::uint64_t free_bytes);

  SpaceOptions options_;  // constant after construction
  std::function<void(const node::Space&)> changed_;
  raft::DiskSpace left_ = raft::DiskSpace::kEnough;
  HeldBack reserve_;
  HeldBack ballast_;
  bool is_reserve_lent_ = false;  // to open the databases
  std::atomic<std::uint64_t> free_bytes_ = 0;
  std::atomic<bool> checkpoint_waits_ = false;
  std::atomic<bool> reserve_wanted_ = false;
};

}  // namespace holdfast::storage
