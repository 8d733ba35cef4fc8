#include "node/checkpoint/checkpointer.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/seeded_bug.h"

namespace holdfast::node {

namespace {

// The leader delays all writes while the backlog is full, so a longer time would hold up lock handovers.
constexpr Duration kStalledAfter = std::chrono::seconds(2);

// Long enough for a retry with the disk's reserve, and shorter than etcdctl's timeout.
constexpr Duration kMaxWaitForSpace = std::chrono::seconds(3);

// One checkpoint migrates this much, so that the migration of a large state never keeps a disk busy.
constexpr std::size_t kMigratedBytes = 8 << 20;

// A checkpoint of this window fits into the space that remains when a disk becomes low.
constexpr std::uint64_t kMinDiskWindowBytes = 4 << 20;
// Each row may change a page of its own, and the reserve must hold these pages.
constexpr std::size_t kCleanupRows = 128;
// A cleanup may take this much of the log's disk space for the rows of current keys.
constexpr std::size_t kCleanupPutBytes = 256 << 10;
// Beside the key and the value.
constexpr std::size_t kStoredRowBytes = 64;

// Of a database. A row that does not fit a quarter of one is given some to itself.
constexpr std::size_t kPageBytes = 4096;

/// About what storing the row takes.
std::size_t stored_bytes(const RowChange& row) {
  const std::size_t bytes = text_bytes(row.cells);
  return (bytes <= kPageBytes / 4 ? bytes : bytes + kPageBytes) + row.value.bytes.size();
}

}  // namespace

Checkpointer::Checkpointer(Options options, Loop& loop, CheckpointStore& store, state::Machine& machine,
                           Driver& driver, LogSink& logging, Served served, Read read)
    : options_(options),
      loop_(loop),
      store_(store),
      machine_(machine),
      driver_(driver),
      logging_(logging),
      served_(std::move(served)),
      read_(std::move(read)),
      pace_(options.pace, loop.now()),
      checkpoint_index_(machine.applied()),
      retention_(options.log, machine.applied()) {
  measure_window();
}

void Checkpointer::applied(const raft::Entry& entry) {
  pace_.applied(entry.payload.size(), rows(), loop_.recent());
  retention_.applied(entry);
  measure_backlog();
  if (HOLDFAST_SEEDED_BUG(history_dropped_before_its_checkpoint))
    store_.drop_history(machine_.first_watchable());
}

void Checkpointer::release_if_stuck() {
  if (state_ != State::kCommitting || !store_.is_unwritable()) return;
  const Result<void> damaged =
      fail(Errc::kCorrupt, "the checkpoint is damaged and cannot be written; see holdfast status");
  tell(writing_, damaged);
  tell(wanted_, damaged);
  for (auto& done : std::exchange(finishing_, {})) done();
  for (auto& done : std::exchange(finished_, {})) done();
  if (resting_) rest();
}

void Checkpointer::run_if_due() {
  if (state_ == State::kSuspended) return;
  measure_window();
  drop_history();  // a pin may have ended
  if (is_space_low() || (state_ == State::kIdle && is_backlogged())) compact();
  if (state_ != State::kIdle) return handle_full_disk();
  if (is_space_low() && has_new_compaction()) start_cleanup({});
  if (is_cleaning_ || is_urgent() || pace_.begins(rows(), loop_.now())) begin();
}

/// Withdraws a stalled checkpoint if the next attempt can be smaller, and otherwise ends the waits for it.
void Checkpointer::handle_full_disk() {
  const bool is_stalled = state_ == State::kCommitting && store_.is_stalled();
  const bool is_log_stalled =
      state_ == State::kWaitingForLog && driver_.own_disk_space() == raft::DiskSpace::kNone;
  if (is_stalled && (!is_cleaning_ || resting_ || has_new_compaction())) {
    store_.withdraw(lifetime_.guard([this](std::vector<RowChange> rows) { withdrawn(std::move(rows)); }));
  } else if ((is_stalled || is_log_stalled) && loop_.now() >= begun_ + kMaxWaitForSpace) {
    const Result<void> full =
        fail(Errc::kDiskFull,
             "not enough disk space for a checkpoint; free some space, or delete keys and compact");
    tell(writing_, full);
    tell(wanted_, full);
  }
}

bool Checkpointer::holds_compacted_history() const {
  return checkpoint_needs_ < std::min(first_read(), machine_.config_revision().next());
}

/// The window shrinks as the disk fills, so that the last accepted writes still fit into a checkpoint. Once
/// space is low, a small window would only delay their rejection.
void Checkpointer::measure_window() {
  const std::uint64_t by_disk =
      is_space_low() ? UINT64_MAX : std::max(store_.room_bytes() / 2, kMinDiskWindowBytes);
  window_bytes_ = std::min<std::uint64_t>({options_.backlog_bytes / 2, kMaxWindowBytes, by_disk});
}

void Checkpointer::withdrawn(std::vector<RowChange> rows) {
  state_ = State::kIdle;
  std::ranges::move(std::exchange(writing_, {}), std::back_inserter(wanted_));
  std::ranges::move(std::exchange(finishing_, {}), std::back_inserter(finished_));
  start_cleanup(std::move(rows));
  resting_ ? rest() : begin();
}

void Checkpointer::start_cleanup(std::vector<RowChange> unwritten) {
  machine_.put_back(std::move(unwritten));
  is_cleaning_ = true;
  cleaned_below_ = first_read();
  cleanup_put_bytes_ = 0;
}

Checkpointer::Backlog Checkpointer::backlog() const {
  if (!is_backlogged()) return Backlog::kNormal;
  return loop_.now() < backlogged_since_ + kStalledAfter ? Backlog::kFull : Backlog::kStalled;
}

void Checkpointer::measure_backlog() {
  if (driver_.log_bytes() + machine_.history().unsaved_bytes() <= options_.backlog_bytes) {
    backlogged_since_ = kNever;
  } else if (!is_backlogged()) {
    backlogged_since_ = loop_.now();
  }
}

state::Machine::Walk Checkpointer::next_walk() const {
  using Walk = state::Machine::Walk;
  if (store_.is_damaged()) return Walk::kAll;
  if (!finished_.empty()) return Walk::kLast;
  // History is removed only after its lagging rows are written, so they must be written while they fit.
  const config::StaleRowTracker& stale = machine_.config().stale_rows();
  if (stale.lag_bytes() + stale.lag() * kStoredRowBytes > store_.room_bytes() / 4 || is_cleaning_)
    return Walk::kAll;
  if (machine_.applied() == checkpoint_index_) return Walk::kAtRest;
  return pace_.is_heavy() ? Walk::kUnderLoad : Walk::kAtIntervals;
}

void Checkpointer::begin() {
  begun_ = loop_.now();
  pace_.begun(begun_);
  const bool frees_space = holds_compacted_history();
  if (is_cleaning_ && frees_space) store_.set_priority(CheckpointStore::Priority::kHigh);
  // A shutdown may leave a walk unfinished, and with it the cleanup.
  const bool must_write = (is_cleaning_ || frees_space) && finished_.empty();
  const bool rests = machine_.applied() == checkpoint_index_ && !must_write;
  const state::Machine::Walk walk = next_walk();
  const bool may_migrate = walk < state::Machine::Walk::kLast && !is_space_low();
  const bool migrates = machine_.migrate_values(
      may_migrate ? std::min<std::uint64_t>(kMigratedBytes, store_.room_bytes() / 4) : 0);
  if (machine_.walk_config(walk) || migrates) {
    state_ = State::kWalking;
    walked_ = walked_bytes_ = 0;
    return walk_slice();
  }
  if (rests) {
    compact();  // the others may have caught up
    tell(wanted_);
    for (auto& done : std::exchange(finished_, {})) done();
    return;
  }
  wait_for_log();
}

void Checkpointer::walk_slice() {
  const std::size_t most = is_cleaning_ ? std::min(kCleanupRows, options_.config_rows) : options_.config_rows;
  std::vector<RowChange> rows =
      machine_.take_config_rows(std::min(loop_.slice(kRowsPerSlice), most - walked_));
  walked_ += rows.size();
  for (const RowChange& row : rows) {
    walked_bytes_ += stored_bytes(row);
    if (is_cleaning_ && !row.removed) cleanup_put_bytes_ += kStoredRowBytes + stored_bytes(row);
  }
  if (is_cleaning_ && cleanup_put_bytes_ > kCleanupPutBytes)
    store_.set_priority(CheckpointStore::Priority::kLow);
  if (!rows.empty()) store_.write(std::move(rows), {});
  const bool has_enough = walked_ >= most || walked_bytes_ >= options_.config_bytes;
  if (!machine_.is_walking_config() || has_enough) return wait_for_log();
  loop_.post(lifetime_.guard([this] { walk_slice(); }));
}

void Checkpointer::wait_for_log() {
  state_ = State::kWaitingForLog;
  frozen_index_ = machine_.freeze(first_read());
  pace_.frozen();
  retention_.frozen();
  writing_ = std::exchange(wanted_, {});
  finishing_ = std::exchange(finished_, {});
  go_on();
}

void Checkpointer::go_on() {
  if (state_ != State::kWaitingForLog) return;
  if (driver_.status().durable < frozen_index_ && !HOLDFAST_SEEDED_BUG(checkpoint_ahead_of_the_durable_log))
    return;
  state_ = State::kTaking;
  take_slice();
}

void Checkpointer::take_slice() {
  std::vector<RowChange> rows = machine_.take_rows(loop_.slice(kRowsPerSlice));
  std::vector<HistoryPack> history;
  for (state::HistoryPack& pack : machine_.take_history(kPacksPerSlice)) {
    auto encode = [changes = std::move(pack.changes), ends = std::move(pack.range_ends)] {
      return state::encode_history(changes, ends);
    };
    history.push_back(
        {pack.first, pack.last, std::move(encode), std::move(pack.values), std::move(pack.replaced)});
  }
  if (!rows.empty() || !history.empty()) {
    store_.write(std::move(rows), std::move(history));
    loop_.post(lifetime_.guard([this] { take_slice(); }));
    return;
  }
  state_ = State::kCommitting;
  store_.commit(frozen_index_, lifetime_.guard([this] { checkpoint_durable(); }));
}

void Checkpointer::checkpoint_durable() {
  machine_.checkpoint_durable(options_.history_memory_bytes);
  trim_history();
  checkpoint_index_ = frozen_index_;
  retention_.checkpoint_at(checkpoint_index_);
  last_duration_ = loop_.now() - begun_;
  state_ = State::kIdle;
  logging_.write(LogLevel::kDebug, "image_written", {{"index", checkpoint_index_}});
  compact();
  adopt_history();
  is_cleaning_ =
      is_cleaning_ && (machine_.is_walking_config() || (is_space_low() && holds_compacted_history()));
  if (store_.is_damaged() && machine_.is_walking_config()) {
    // A backup cannot rely on the history to complete the rows.
    for (auto& waiting : std::exchange(writing_, {})) wanted_.push_back(std::move(waiting));
  }
  tell(writing_);
  if (machine_.is_walking_config() && !resting_) {
    finished_.insert(finished_.begin(), std::make_move_iterator(finishing_.begin()),
                     std::make_move_iterator(finishing_.end()));
    finishing_.clear();
    return begin();
  }
  for (auto& done : std::exchange(finishing_, {})) done();
  if (resting_) return rest();
  if (!finished_.empty() || !wanted_.empty()) begin();
}

/// On a later turn: whoever is told may want the next one.
void Checkpointer::tell(std::vector<Written>& waiting, const Result<void>& result) {
  for (auto& each : std::exchange(waiting, {})) {
    loop_.post(lifetime_.guard([each = std::move(each), result]() mutable { each(result); }));
  }
}

void Checkpointer::trim_history() {
  if (machine_.trim_history()) loop_.post(lifetime_.guard([this] { trim_history(); }));
}

/// Requires: the machine's newest checkpoint is durable.
void Checkpointer::adopt_history() {
  checkpoint_needs_ = machine_.history_needed();
  drop_history();
}

void Checkpointer::drop_history() {
  const Revision needed = std::min(checkpoint_needs_, read_());
  if (needed <= history_needed_) return;
  history_needed_ = needed;
  store_.drop_history(needed);
}

/// The entries for lagging members leave the memory before they leave the disk, so that they never delay a
/// write. Ref: node/checkpoint/log_sender.h
void Checkpointer::compact() {
  const std::optional<Index> served = served_();
  if (!described_.contains(checkpoint_index_)) {
    if (auto newest = driver_.snapshot_at(checkpoint_index_))
      described_.emplace(checkpoint_index_, *std::move(newest));
  }
  described_.erase(described_.begin(),
                   described_.lower_bound(std::min(served.value_or(checkpoint_index_), checkpoint_index_)));

  // The newest entries can fill much of a small disk, so a full disk keeps only those that a member needs.
  const Index unneeded =
      is_cleaning_ || is_space_low()
          ? std::min({checkpoint_index_, driver_.held_by_all(), served.value_or(checkpoint_index_)})
          : Index();
  const Index through =
      std::max({compacted_, unneeded, retention_.through(driver_.held_by_all(), std::nullopt),
                driver_.compaction_point(options_.backlog_bytes / 4, checkpoint_index_)});
  Index kept_from = std::max(unneeded, retention_.through(driver_.held_by_all(), served));
  if (kept_from >= through) kept_from = Index(UINT64_MAX);
  if (std::exchange(kept_from_, kept_from) != kept_from) driver_.keep_on_disk(kept_from);
  if (std::exchange(compacted_, through) != through) driver_.compact(through);
  measure_backlog();
}

std::optional<raft::Snapshot> Checkpointer::snapshot_at(Index index) const {
  const auto found = described_.find(index);
  return found != described_.end() ? found->second : driver_.snapshot_at(index);
}

WritePace Checkpointer::write_pace() const {
  const Duration elapsed = state_ == State::kIdle ? Duration(0) : loop_.recent() - begun_;
  return node::write_pace(unsaved_bytes(), window_bytes_, std::max(last_duration_, elapsed));
}

void Checkpointer::write(Written done) {
  wanted_.push_back(std::move(done));
  run_if_due();
}

void Checkpointer::finish(Callback<void()> done) {
  finished_.push_back(std::move(done));
  if (state_ == State::kIdle) begin();
  if (state_ == State::kSuspended) {
    for (auto& each : std::exchange(finished_, {})) each();
  }
}

void Checkpointer::suspend(Callback<void()> resting) {
  resting_ = std::move(resting);
  if (state_ == State::kIdle || state_ == State::kSuspended) rest();
}

void Checkpointer::rest() {
  before_suspension_ = std::exchange(state_, State::kSuspended);
  for (auto& done : std::exchange(finished_, {})) done();
  auto resting = std::exchange(resting_, {});
  resting();
}

void Checkpointer::resume() {
  INVARIANT(state_ == State::kSuspended, "only a checkpointr that rests is resumed");
  state_ = before_suspension_;
}

void Checkpointer::replaced() {
  before_suspension_ = State::kIdle;
  resume();
  for (auto& waiting : std::exchange(writing_, {})) wanted_.push_back(std::move(waiting));
  checkpoint_index_ = machine_.applied();
  compacted_ = std::max(compacted_, checkpoint_index_);
  retention_.start_at(checkpoint_index_);
  backlogged_since_ = kNever;
  pace_.frozen();
  pace_.begun(loop_.now());
  // The store has heard nothing of this one's history.
  history_needed_ = Revision(1);
  is_cleaning_ = false;
  adopt_history();
}

/// Of the tables that grow large, and whose rows do not lag.
std::size_t Checkpointer::rows() const {
  return machine_.registry().all().size() + machine_.leases().all().size();
}

}  // namespace holdfast::node
