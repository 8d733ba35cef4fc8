#include "storage/checkpoint/checkpoint_store.h"

#include <algorithm>
#include <climits>
#include <filesystem>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "storage/file_names.h"

namespace holdfast::storage {
namespace {

// The write-ahead log grows by up to this much between two calls of may_grow_wal().
constexpr std::uint64_t kWalStepBytes = 640 << 10;

std::string directory_of(const Location& location) {
  return std::filesystem::path(location.path).parent_path().string();
}

std::uint64_t wal_bytes(int frames) { return static_cast<std::uint64_t>(frames) * frame_bytes(kPageBytes); }

std::string name_of(const CheckpointDatabase& checkpoint) {
  return std::filesystem::path(checkpoint.path()).filename().string();
}

}  // namespace

Result<std::unique_ptr<SqliteCheckpointStore>> SqliteCheckpointStore::open(CheckpointStoreOptions options) {
  try {
    return std::unique_ptr<SqliteCheckpointStore>(new SqliteCheckpointStore(std::move(options)));
  } catch (const StorageFailure& failure) {
    return fail(failure.to_error());
  }
}

SqliteCheckpointStore::SqliteCheckpointStore(CheckpointStoreOptions options)
    : options_(std::move(options)),
      on_{std::make_unique<CheckpointDatabase>(options_.location, options_.tables, options_.data_id),
          SnapshotCopies(files(), directory_of(options_.location), options_.space),
          IncomingSnapshot(files(), directory_of(options_.location), options_.location.vfs, options_.tables,
                           options_.data_id),
          nullptr},
      watch_(files().watch(on_.checkpoint->path())),
      worker_(*this, options_.fatal, options_.runner) {
  leave_room_for_log();
  count_use();
}

SqliteCheckpointStore::~SqliteCheckpointStore() { stop(); }

Files& SqliteCheckpointStore::files() {
  return options_.location.files != nullptr ? *options_.location.files : system_files_;
}

void SqliteCheckpointStore::leave_room_for_log() {
  if (options_.space == nullptr) return;
  on_.checkpoint->ask_before_growing([this] { return may_grow_wal(); });
  on_.checkpoint->check_free_space_with(
      [this](std::uint64_t bytes) { return options_.space->has_free(bytes); });
}

bool SqliteCheckpointStore::may_grow_wal() const {
  if (makes_room_) return true;
  return options_.space->has_free(growth_bytes_ + kWalStepBytes) &&
         (priority_ == Priority::kHigh || options_.space->has_room_for_checkpoints());
}

/// A commit that fits only into the write-ahead log would block all later ones, even those that free space.
void SqliteCheckpointStore::require_room_to_commit() {
  growth_bytes_ = options_.space != nullptr ? on_.checkpoint->growth_bytes() : 0;
  if (growth_bytes_ == 0) return;
  if (!options_.space->has_free(growth_bytes_ + std::min(growth_bytes_, kWalStepBytes)) ||
      (priority_ == Priority::kLow && !options_.space->has_room_for_checkpoints()))
    throw DiskFull("writing \"" + on_.checkpoint->path() + "\"");
}

Result<CheckpointState> SqliteCheckpointStore::load(
    const std::function<Result<void>(std::size_t table, const Row& row)>& take) {
  try {
    if (Result<void> loaded = on_.checkpoint->load(take); !loaded) return fail(loaded.error());
    return on_.checkpoint->state();
  } catch (const StorageFailure& failure) {
    return fail(failure.to_error());
  }
}

Result<void> SqliteCheckpointStore::load_history(
    Revision from, const std::function<Result<void>(const node::HistoryRow& row)>& take) {
  try {
    return on_.checkpoint->load_history(from, take);
  } catch (const StorageFailure& failure) {
    return fail(failure.to_error());
  }
}

Result<Blob> SqliteCheckpointStore::load_value(ValueId id) {
  try {
    return on_.checkpoint->read_value(id);
  } catch (const StorageFailure& failure) {
    return fail(failure.to_error());
  }
}

void SqliteCheckpointStore::start() { worker_.start(); }
void SqliteCheckpointStore::stop() {
  stopped_ = true;
  on_.incoming.break_off();
  worker_.stop();
}

void SqliteCheckpointStore::write(std::vector<RowChange> rows, std::vector<node::HistoryPack> history) {
  if (!*replacing_) worker_.add(CheckpointWrite{std::move(rows), std::move(history)});
}

void SqliteCheckpointStore::commit(Index applied, Callback<void()> durable) {
  if (!*replacing_) worker_.add(CheckpointCommit{applied, std::move(durable)});
}

void SqliteCheckpointStore::read_history(Revision from, std::size_t most_bytes,
                                         Callback<void(std::vector<node::HistoryRow>)> result) {
  worker_.add(HistoryRead{from, most_bytes, std::move(result)});
}

void SqliteCheckpointStore::visit_history(Revision from, Visit visit, Callback<void()> done) {
  worker_.add(HistoryVisit{from, std::move(visit), std::move(done)});
}

void SqliteCheckpointStore::drop_history(Revision first) {
  if (!*replacing_) worker_.add(HistoryRemoval{first});
}

std::uint64_t SqliteCheckpointStore::room_bytes() const {
  return options_.space != nullptr ? options_.space->room() : UINT64_MAX;
}

void SqliteCheckpointStore::set_priority(Priority priority) {
  run([this, priority](CheckpointFiles&) { priority_ = priority; });
}

void SqliteCheckpointStore::withdraw(Callback<void(std::vector<RowChange>)> withdrawn) {
  run([this, withdrawn = std::move(withdrawn)](CheckpointFiles&) mutable {
    if (!is_stalled_) return;
    roll_back();
    forget_attempts();
    std::vector<RowChange> rows;
    for (auto& step : std::exchange(steps_, {})) {
      if (auto* const write = std::get_if<CheckpointWrite>(&step))
        std::ranges::move(write->rows, std::back_inserter(rows));
    }
    options_.post(
        [rows = std::move(rows), withdrawn = std::move(withdrawn)]() mutable { withdrawn(std::move(rows)); });
  });
}

void SqliteCheckpointStore::pin(SnapshotCopies::Pinned pinned) {
  auto answer = [post = options_.post, pinned = std::move(pinned)](Result<SnapshotCopies::Pin> pin) mutable {
    post([pinned = std::move(pinned), pin = std::move(pin)]() mutable { pinned(std::move(pin)); });
  };
  run([answer = std::move(answer)](CheckpointFiles& files) mutable {
    files.copies.want_pin(std::move(answer));
  });
}

void SqliteCheckpointStore::unpin(SnapshotCopies::Pin pin) {
  run([pin = std::move(pin)](CheckpointFiles& files) { files.copies.unpin(pin); });
}

void SqliteCheckpointStore::verify(Callback<void(CheckpointFiles&, Result<void>)> done) {
  run([done = std::move(done)](CheckpointFiles& files) mutable {
    files.checkpoint->restart_verification();
    files.verifying.emplace_back(
        [&files, done = std::move(done)](Result<void> result) mutable { done(files, std::move(result)); });
  });
}

void SqliteCheckpointStore::run(Callback<void(CheckpointFiles&)> task) {
  worker_.add(CheckpointTask{std::move(task)});
}

void SqliteCheckpointStore::replace(Callback<void()> done) {
  *replacing_ = true;
  worker_.add(CheckpointReplacement{[replacing = replacing_, done = std::move(done)]() mutable {
    *replacing = false;
    done();
  }});
}

// --- On the checkpoint's thread

void SqliteCheckpointStore::work(std::deque<CheckpointJob>& jobs) {
  looks_since_work_ = 0;
  has_more_ = false;
  for (CheckpointJob& job : jobs) {
    std::visit([this](auto& each) { accept(each); }, job);
  }
}

void SqliteCheckpointStore::accept(CheckpointWrite& write) {
  steps_.emplace_back(std::move(write));
  if (!awaits_retry_) advance();
}

void SqliteCheckpointStore::accept(CheckpointCommit& commit) {
  steps_.emplace_back(std::move(commit));
  if (!awaits_retry_) advance();
}

void SqliteCheckpointStore::accept(HistoryRead& read) {
  options_.post([rows = rows_or_damage(read.from, read.most_bytes),
                 result = std::move(read.result)]() mutable { result(std::move(rows)); });
}

void SqliteCheckpointStore::accept(HistoryVisit& visit) {
  Revision wanted = visit.from;
  while (wanted) {
    std::vector<node::HistoryRow> rows = rows_or_damage(wanted, 1);
    if (rows.empty()) break;
    rows.front().values = [this](ValueId id) { return value_or_damage(id); };
    wanted = visit.visit(rows.front());
  }
  visit.visit = nullptr;  // what it has found is the loop's
  options_.post(std::move(visit.done));
}

std::vector<node::HistoryRow> SqliteCheckpointStore::rows_or_damage(Revision from, std::size_t most_bytes) {
  try {
    return rows_of(from, most_bytes);
  } catch (const StorageFailure& failure) {
    if (!failure.is_damage()) throw;
    met_damage(failure.to_error());
    if (most_bytes > 1) return rows_or_damage(from, 1);  // the first pack may be intact
    return {on_.checkpoint->damaged_pack(from)};
  }
}

Result<Blob> SqliteCheckpointStore::value_or_damage(ValueId id) {
  Result<Blob> value;
  try {
    value = on_.checkpoint->read_value(id);
  } catch (const DiskFull&) {
    if (!met_full_disk()) throw;
    value = on_.checkpoint->read_value(id);
  }
  if (!value) met_damage(value.error());
  return value;
}

void SqliteCheckpointStore::met_damage(const Error& error) {
  if (!is_damaged()) on_.checkpoint->restart_verification();  // the current pass may be past the damage
  verification_.report(fail(error));
  if (on_.checkpoint->in_transaction()) roll_back();
}

void SqliteCheckpointStore::roll_back() {
  on_.checkpoint->abandon();
  maintenance_.checkpoint_ended(false);
  steps_done_ = 0;
  growth_bytes_ = 0;
}

/// The checkpoint is durable, or will not be written.
void SqliteCheckpointStore::forget_attempts() {
  is_stalled_ = false;
  cleanup_needs_reserve_ = false;
  priority_ = Priority::kNormal;
  growth_bytes_ = 0;
}

/// To read, SQLite may have to write: pages of the open transaction, to make room in memory or because they
/// are asked for. On a full disk that transaction is given up, and not the read.
std::vector<node::HistoryRow> SqliteCheckpointStore::rows_of(Revision from, std::size_t most_bytes) {
  try {
    return on_.checkpoint->read_history(from, most_bytes);
  } catch (const DiskFull&) {
    if (!met_full_disk()) throw;
  }
  return on_.checkpoint->read_history(from, most_bytes);
}

void SqliteCheckpointStore::accept(HistoryRemoval& removal) { maintenance_.drop_history(removal.first); }

void SqliteCheckpointStore::accept(CheckpointTask& task) { task.task(on_); }

void SqliteCheckpointStore::accept(CheckpointReplacement& replacement) {
  INVARIANT(on_.next, "a checkpoint is replaced by one that is ready");
  on_.copies.abandon();
  steps_.clear();
  steps_done_ = 0;
  awaits_retry_ = false;
  forget_attempts();
  on_.checkpoint->abandon();
  const std::string before = name_of(*on_.checkpoint);
  watch_ = files().watch(on_.next->path());
  on_.checkpoint = std::move(on_.next);
  maintenance_ = {};
  is_unwritable_ = false;
  verification_.report({});
  leave_room_for_log();
  retire_checkpoint(files(), directory_of(options_.location), before, name_of(*on_.checkpoint));
  options_.post(std::move(replacement.done));
}

void SqliteCheckpointStore::advance() {
  if (is_unwritable_ || files().has_loss()) return steps_.clear();
  try {
    while (steps_done_ < steps_.size()) {
      const auto is_commit = [](const auto& step) { return std::holds_alternative<CheckpointCommit>(step); };
      if (is_damaged() && std::ranges::none_of(steps_, is_commit)) return;
      auto& step = steps_[steps_done_];
      if (const auto* write = std::get_if<CheckpointWrite>(&step)) {
        const std::uint64_t bytes = on_.checkpoint->write(write->rows, write->history);
        ++steps_done_;
        remove_old_history(bytes);
        convert_if_due();
      } else {
        carry_out(std::get<CheckpointCommit>(step));
        steps_.erase(steps_.begin(), steps_.begin() + static_cast<std::ptrdiff_t>(steps_done_) + 1);
        steps_done_ = 0;
      }
    }
  } catch (const DiskFull&) {
    if (!met_full_disk()) throw;
  } catch (const StorageFailure& failure) {
    if (!failure.is_damage() || !options_.awaits_repair) throw;
    met_damage(failure.to_error());
    steps_.clear();
    forget_attempts();
    write_error_ = failure.what();
    is_unwritable_ = true;
  }
}

void SqliteCheckpointStore::remove_old_history(std::uint64_t written_bytes) {
  if (is_damaged()) return;  // between two checkpoints, a failed removal does no harm
  try {
    maintenance_.slice_written(*on_.checkpoint, written_bytes);
  } catch (const StorageFailure& failure) {
    if (!failure.is_damage()) throw;
    met_damage(failure.to_error());
  }
}

/// Before the first checkpoint that the first release does not read: a cluster's first checkpoint may be
/// large.
void SqliteCheckpointStore::convert_if_due() {
  if (!on_.checkpoint->should_convert() || on_.copies.holds_file()) return;
  roll_back();
  on_.checkpoint->begin_shrinkable();
}

void SqliteCheckpointStore::carry_out(CheckpointCommit& commit) {
  const int before = on_.checkpoint->wal_frames();
  const Instant begun = options_.clock ? options_.clock() : Instant();
  require_room_to_commit();
  on_.checkpoint->commit(commit.applied);
  forget_attempts();
  maintenance_.checkpoint_ended(true);
  if (options_.clock) counters_.commits.add(options_.clock() - begun);
  if (options_.space != nullptr) options_.space->report_room();
  const int after = on_.checkpoint->wal_frames();
  frames_written_.fetch_add(static_cast<std::uint64_t>(after - before), std::memory_order_relaxed);
  counters_.bytes.add(wal_bytes(after - before));
  if (commit.durable) options_.post(std::move(commit.durable));
}

/// What was written in vain is given back: the log needs the space more. Returns: false if nobody watches the
/// space, and nothing would ever go on.
bool SqliteCheckpointStore::met_full_disk() {
  roll_back();
  on_.checkpoint->spare_space();
  awaits_retry_ = true;
  if (options_.space == nullptr) return false;
  options_.space->report_full();
  on_.copies.give_way();
  const bool is_emptied = checkpoint_wal(WalCheckpoint::kTruncate);
  cleanup_needs_reserve_ = priority_ == Priority::kHigh &&
                           (!is_emptied || !options_.space->has_free_without_reserve(3 * kWalStepBytes));
  is_stalled_ = !steps_.empty();
  return true;
}

Maintenance SqliteCheckpointStore::tidy() {
  if (files().has_loss()) return Maintenance::kAll;  // the history can still be read
  if (!has_more_) ++looks_since_work_;
  const Maintenance maintained = maintain();
  // What waits for space waits for what makes some.
  if (awaits_retry_ && maintained != Maintenance::kMoreNow && on_.verifying.empty()) {
    awaits_retry_ = false;
    advance();
  }
  if (options_.space != nullptr)
    options_.space->want_reserve(cleanup_needs_reserve_ || maintenance_needs_reserve_);
  checkpoint_wal_if_due(maintained);
  verify_if_due();
  has_more_ =
      on_.copies.advance(*on_.checkpoint) || maintained == Maintenance::kMoreNow || !on_.verifying.empty();
  count_use();
  if (has_more_) return Maintenance::kMoreNow;
  const bool polls = options_.clock || awaits_retry_ || on_.checkpoint->wal_file_frames() > 0;
  return polls ? Maintenance::kPollLater : maintained;
}

void SqliteCheckpointStore::verify_if_due() {
  const bool is_awaited = !on_.verifying.empty();
  if (!is_awaited && !verification_.is_due()) return;
  try {
    const auto result = verification_.run([&] {
      if (!on_.checkpoint->verify(Verification::kSliceBytes)) return false;
      // This step cannot be sliced. A receiver makes the same check, so a large file gets it only when a
      // second snapshot in a row suggests that the first was rejected.
      const bool is_repeated = std::exchange(was_awaited_, is_awaited);
      const bool is_small = on_.checkpoint->space().bytes <= kMostRewrittenBytes;
      if (is_small || is_damaged() || (is_awaited && is_repeated)) on_.checkpoint->verify_structure();
      return true;
    });
    if (!result) return;
    if (!*result) met_damage(result->error());
    on_.checkpoint->restart_verification();
    for (auto& done : std::exchange(on_.verifying, {})) done(*result);
  } catch (const DiskFull&) {
    if (!met_full_disk()) throw;
  }
}

/// Between two checkpoints, and not while somebody reads the file: all would gather in the write-ahead log.
Maintenance SqliteCheckpointStore::maintain() {
  const bool needed_reserve = std::exchange(maintenance_needs_reserve_, false);
  if (on_.checkpoint->in_transaction() || on_.copies.holds_file() || is_unwritable_) return Maintenance::kAll;
  makes_room_ = true;
  Maintenance left = Maintenance::kPollLater;
  try {
    // Unused pages do not wait for an idle time while they are the cause of a shortage, or hold most of the
    // space that a backup or the log could use.
    const std::uint64_t unused = on_.checkpoint->space().unused_bytes;
    const bool is_urgent = is_short_of_space() ? options_.space->needs(unused) : unused > room_bytes();
    left = maintenance_.advance(*on_.checkpoint, is_urgent ? INT_MAX : looks_since_work_);
  } catch (const DiskFull&) {
    if (options_.space == nullptr) throw;
    on_.checkpoint->spare_space();
    // Room in the write-ahead log, or what is held back for whoever makes some.
    if (on_.checkpoint->wal_frames() > 0 && checkpoint_wal(WalCheckpoint::kPassive)) {
      left = Maintenance::kMoreNow;
    } else {
      maintenance_needs_reserve_ = true;
    }
  } catch (const StorageFailure& failure) {
    if (!failure.is_damage()) throw;
    met_damage(failure.to_error());
  }
  makes_room_ = false;
  maintenance_needs_reserve_ |= needed_reserve && left == Maintenance::kMoreNow;
  return left;
}

bool SqliteCheckpointStore::is_large(int wal_frames) const {
  const std::uint64_t bytes = wal_bytes(wal_frames);
  return bytes >= options_.wal_checkpoint_bytes || (is_short_of_space() && bytes >= kWalStepBytes / 2);
}

/// One checkpoint after the other writes over the same write-ahead log. At rest its file is emptied: it may
/// hold what was deleted.
void SqliteCheckpointStore::checkpoint_wal_if_due(Maintenance maintained) {
  const int file_frames = on_.checkpoint->wal_file_frames();
  if (file_frames == 0 || on_.checkpoint->in_transaction()) return;
  if (on_.copies.holds_file()) {
    if (options_.space == nullptr || !options_.space->needs(wal_bytes(file_frames))) return;
    on_.copies.give_way();
    checkpoint_wal(WalCheckpoint::kTruncate);
  } else if (is_quiet() && maintained != Maintenance::kMoreNow) {
    checkpoint_wal(WalCheckpoint::kTruncate);
  } else if (is_large(on_.checkpoint->wal_frames())) {
    if (!checkpoint_wal(WalCheckpoint::kPassive) || options_.space == nullptr) return;
    // The database file may have grown so much that space is short.
    if (!options_.space->has_room_beside(0)) checkpoint_wal(WalCheckpoint::kTruncate);
  }
}

/// Returns: false if the disk is full.
bool SqliteCheckpointStore::checkpoint_wal(WalCheckpoint mode) {
  try {
    on_.checkpoint->checkpoint_wal(mode);
    if (options_.space != nullptr && !awaits_retry_) options_.space->report_room();
    return true;
  } catch (const DiskFull&) {
    // Every frame is still in the write-ahead log; it is tried again while the file is large.
    if (options_.space == nullptr) throw;
    options_.space->report_full();
    return false;
  }
}

void SqliteCheckpointStore::count_use() {
  const CheckpointSpace& space = on_.checkpoint->space();
  const std::uint64_t history = std::min(on_.checkpoint->history_bytes(), space.used_bytes());
  history_bytes_.store(history, std::memory_order_relaxed);
  state_bytes_.store(space.used_bytes() - history, std::memory_order_relaxed);
  file_bytes_.store(space.bytes, std::memory_order_relaxed);
  unused_bytes_.store(space.unused_bytes + wal_bytes(on_.checkpoint->wal_file_frames()),
                      std::memory_order_relaxed);
}

node::StorageUse SqliteCheckpointStore::use() const {
  node::StorageUse use;
  use.history = history_bytes_.load(std::memory_order_relaxed);
  use.state = state_bytes_.load(std::memory_order_relaxed);
  use.unused = unused_bytes_.load(std::memory_order_relaxed);
  return use;
}

void SqliteCheckpointStore::finish() {
  on_.copies.revoke_pin();
  on_.checkpoint->abandon();
  try {
    // A copy that has replaced the database file needs the write-ahead log.
    on_.checkpoint->checkpoint_wal(files().has_loss() ? WalCheckpoint::kPassive : WalCheckpoint::kTruncate);
  } catch (const DiskFull&) {
    if (options_.space == nullptr) throw;
  }
}

}  // namespace holdfast::storage
