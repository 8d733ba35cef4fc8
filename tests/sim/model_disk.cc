#include "tests/sim/model_disk.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "raft/log.h"

namespace holdfast::sim {

ModelDisk::ModelDisk(Schedule& schedule, Random random, const DiskOptions& options)
    : options_(options),
      schedule_(schedule),
      random_(random),
      pace_(schedule, random_, options),
      lies_(options.lies),
      power_(std::in_place) {}

void ModelDisk::begin_with(const raft::Membership& founding, const Backup& backup) {
  checkpoint_ = backup.checkpoint;
  durable_ = beginning(founding, backup);
  issued_ = durable_;
}

Result<Found> ModelDisk::open(const raft::Membership& founding, const Backup* backup, DiskEvents events) {
  events_ = std::move(events);
  before_last_commit_.reset();
  const bool is_empty = !durable_.last() && durable_.hard_state == raft::HardState();
  if (backup && is_empty) begin_with(founding, *backup);
  if (checkpoint_.applied > durable_.last()) {
    return fail(Errc::kCorrupt, "its checkpoint stands above its durable log");
  }
  if (checkpoint_.applied < durable_.base)
    return fail(Errc::kCorrupt, "its log was compacted above its checkpoint");
  Found found;
  found.restored = {
      durable_.hard_state, durable_.base ? durable_.base_membership : founding, durable_.base,
      durable_.base_term,  {durable_.entries.begin(), durable_.entries.end()},  checkpoint_.applied};
  Result<std::unique_ptr<state::Machine>> machine = load(checkpoint_);
  if (!machine) return fail(machine.error());
  found.machine = *std::move(machine);
  told_ = raft::DiskSpace::kEnough;
  tell_space();
  return found;
}

void ModelDisk::take_space(std::uint64_t room) {
  full_ = true;
  room_ = room;
  tell_space();
}

void ModelDisk::empty() {
  full_ = false;
  tell_space();
}

raft::DiskSpace ModelDisk::left() const {
  if (!full_) return raft::DiskSpace::kEnough;
  if (room_ == 0) return raft::DiskSpace::kNone;
  return room_ <= kReserve ? raft::DiskSpace::kReserve : raft::DiskSpace::kLow;
}

/// How it is then.
void ModelDisk::tell_space() {
  if (!events_.space_changed || told_ == left()) return;  // no process has ever used it
  schedule_.after(delay(), power_->guard([this] {
    if (std::exchange(told_, left()) != left()) events_.space_changed(node::Space{left(), room_, kPlenty});
  }));
}

bool ModelDisk::damage_last_commit() {
  std::optional<StoredLog> before = std::exchange(before_last_commit_, std::nullopt);
  // A member whose checkpoint depends on the lost entries does not start.
  if (!before || before->term_at(checkpoint_.applied) != durable_.term_at(checkpoint_.applied)) return false;
  before->hard_state.in_doubt = true;
  issued_ = durable_ = *std::move(before);
  return true;
}

void ModelDisk::wipe() {
  before_last_commit_.reset();
  durable_ = {};
  issued_ = {};
  checkpoint_ = {};
}

bool ModelDisk::keep_copy() {
  copy_.emplace(durable_, checkpoint_);
  return true;
}

void ModelDisk::put_back() {
  before_last_commit_.reset();
  std::tie(durable_, checkpoint_) = copy_.value();
  issued_ = durable_;
}

std::unique_ptr<Disk> ModelDisk::clone() {
  auto other = std::make_unique<ModelDisk>(schedule_, random_.fork(), options_);
  other->copy_ = copy_;
  other->put_back();
  return other;
}

void ModelDisk::calm() {
  pace_.calm();
  failing_ = false;
  if (full_) empty();
}

bool ModelDisk::refuses(Callback<void()> again) {
  if (std::exchange(failing_, false)) {
    failed_ = true;
    schedule_.after(Duration(0), power_->guard([this] { events_.failed("a write has failed"); }));
    return true;
  }
  if (!full_) return false;
  if (room_ == 0) {
    schedule_.after(kLookAgain, power_->guard(std::move(again)));
    return true;
  }
  --room_;
  tell_space();
  return false;
}

void ModelDisk::carry_out(StoredLog& log, const LogWrite& write) {
  log.write(write.hard_state, write.entries);
  if (write.install) log.install(*write.install);
  log.compact(write.compact_through, write.compact_term, write.at_base);
}

void ModelDisk::write_log(std::optional<raft::HardState> hard_state, std::vector<raft::Entry> entries,
                          Callback<void()> durable) {
  issue({hard_state, std::move(entries), {}, {}, {}, std::move(durable)});
}

void ModelDisk::compact_log(Index through, Term term, const raft::Membership& at_base) {
  for (const raft::Entry& entry : issued_.entries) {
    if (entry.index >= keep_from_ && entry.index <= through) kept_.emplace(entry.index, entry);
  }
  if (kept_.size() > kMaxKeptEntries || full_) kept_.clear();
  issue({{}, {}, through, term, at_base, {}});
}

void ModelDisk::keep_log_from(Index first) {
  keep_from_ = first;
  kept_.erase(kept_.begin(), kept_.lower_bound(first));
}

void ModelDisk::read_log(Index first, std::size_t most_bytes, Callback<void(std::vector<raft::Entry>)> done) {
  schedule_.after(delay(), power_->guard([this, first, most_bytes, done = std::move(done)]() mutable {
    std::vector<raft::Entry> entries;
    std::size_t bytes = 0;
    for (Index next = first;; next = next.next()) {
      const raft::Entry* entry = kept_.contains(next) ? &kept_.at(next) : issued_.find(next);
      if (entry == nullptr) break;
      bytes += raft::size_of(*entry);
      if (bytes > most_bytes && !entries.empty()) break;
      entries.push_back(*entry);
    }
    done(std::move(entries));
  }));
}

void ModelDisk::issue(LogWrite write) {
  carry_out(issued_, write);
  if (lies_ && write.durable) {
    schedule_.after(Duration(0), power_->guard(std::exchange(write.durable, {})));
  }
  log_writes_.push_back(std::move(write));
  sync_log();
}

void ModelDisk::sync_log() {
  if (syncing_ || log_writes_.empty()) return;
  syncing_ = true;
  schedule_.after(delay(), power_->guard([this, writes = log_writes_.size()] { log_synced(writes); }));
}

void ModelDisk::log_synced(std::size_t writes) {
  if (refuses([this, writes] { log_synced(writes); })) return;
  syncing_ = false;
  std::vector<Callback<void()>> durable;
  for (; writes > 0; --writes) {
    make_durable(log_writes_.front());
    if (log_writes_.front().durable) durable.push_back(std::move(log_writes_.front().durable));
    log_writes_.pop_front();
  }
  sync_log();
  for (auto& done : durable) schedule_.after(Duration(0), power_->guard(std::move(done)));
}

void ModelDisk::make_durable(const LogWrite& write) {
  carry_out(durable_, write);
  if (!write.install) return;
  INVARIANT(checkpoint_commits_.empty() && open_checkpoint_.rows.empty(),
            "no checkpoint is made while one is installed");
  checkpoint_ = write.checkpoint;
  ++installed_;
  damage_ = Damage::kNone;
  is_unwritable_ = false;
}

void ModelDisk::make_snapshot(Callback<void(Result<node::SnapshotFile>)> done) {
  schedule_.after(delay() * 2, power_->guard([this, done = std::move(done)]() mutable {
    if (checkpoint_damage() != Damage::kNone) return done(fail(Errc::kCorrupt, "the checkpoint is damaged"));
    std::string& file = copies_[checkpoint_.applied] = to_file(checkpoint_);
    done(node::SnapshotFile{checkpoint_.applied, file.size(), digest_of(file)});
  }));
}

void ModelDisk::read_snapshot(Index index, std::uint64_t offset, std::size_t most_bytes,
                              Callback<void(Result<Blob>)> done) {
  schedule_.after(delay(), power_->guard([this, index, offset, most_bytes, done = std::move(done)]() mutable {
    auto copy = copies_.find(index);
    if (copy == copies_.end()) return done(fail(Errc::kStorage, "there is no copy at this index"));
    if (offset >= copy->second.size()) return done(Blob());
    done(Blob(copy->second.substr(offset, most_bytes)));
  }));
}

void ModelDisk::begin_file(node::SnapshotFile file, Callback<void(Result<std::uint64_t>)> next_offset) {
  // One after the other, with the writes, as the store's thread does it.
  file_free_ = std::max(file_free_, schedule_.now() + delay());
  schedule_.at(file_free_, power_->guard([this, file, done = std::move(next_offset)]() mutable {
    if (file != receiving_) {
      receiving_ = file;
      received_.clear();
    }
    done(received_.size());
  }));
}

void ModelDisk::write_file(std::uint64_t offset, Blob bytes,
                           Callback<void(Result<std::uint64_t>)> next_offset) {
  file_free_ = std::max(file_free_, schedule_.now() + delay());
  schedule_.at(file_free_, power_->guard([this, offset, bytes, done = std::move(next_offset)]() mutable {
    if (offset == received_.size()) received_ += bytes.view();
    if (received_.size() > max_received_bytes_) return done(fail(Errc::kStorage, "the disk is full"));
    done(received_.size());
  }));
}

void ModelDisk::discard_file() {
  schedule_.at(std::max(file_free_, schedule_.now()), power_->guard([this] { received_.clear(); }));
}

Result<StoredCheckpoint> ModelDisk::load_file(const raft::Snapshot& at, node::CheckpointLoader& into) {
  if (received_.size() != receiving_.size || digest_of(received_) != receiving_.digest) {
    return fail(Errc::kCorrupt, "the file is not what was sent");
  }
  Result<StoredCheckpoint> checkpoint = from_file(received_);
  if (!checkpoint) return checkpoint;
  if (checkpoint->applied != at.index) return fail(Errc::kCorrupt, "the checkpoint stands elsewhere");
  for (const auto& [key, row] : checkpoint->rows) {
    if (Result<void> taken = into.take(row.first, row.second); !taken) return fail(taken.error());
  }
  if (checkpoint->dropped >= into.history_wanted()) {
    return fail(Errc::kCorrupt, "the checkpoint lacks history that its rows need");
  }
  for (const auto& [first, row] : checkpoint->history) {
    if (row.last < into.history_wanted()) continue;
    if (Result<void> taken = into.take_history(row); !taken) return fail(taken.error());
  }
  if (Result<void> whole = into.finish(values_of(*checkpoint)); !whole) return fail(whole.error());
  return checkpoint;
}

void ModelDisk::install(raft::Snapshot at, std::shared_ptr<node::CheckpointLoader> into,
                        Callback<void(Result<void>)> done) {
  schedule_.after(delay() * 3, power_->guard([this, at, into, done = std::move(done)]() mutable {
    Result<StoredCheckpoint> checkpoint = load_file(at, *into);
    receiving_ = {};
    received_.clear();
    if (!checkpoint) return done(fail(checkpoint.error()));
    LogWrite write;
    write.install = at;
    write.checkpoint = *std::move(checkpoint);
    write.durable = [done = std::move(done)]() mutable { done({}); };
    issue(std::move(write));
  }));
}

void ModelDisk::write_checkpoint(std::vector<RowChange> rows, std::vector<node::HistoryPack> history) {
  std::move(rows.begin(), rows.end(), std::back_inserter(open_checkpoint_.rows));
  std::move(history.begin(), history.end(), std::back_inserter(open_checkpoint_.history));
}

void ModelDisk::commit_checkpoint(Index applied, Callback<void()> durable) {
  open_checkpoint_.applied = applied;
  open_checkpoint_.durable = std::move(durable);
  checkpoint_commits_.push_back(std::exchange(open_checkpoint_, {}));
  schedule_.after(delay() * 3, power_->guard([this] { checkpoint_synced(); }));
}

void ModelDisk::checkpoint_synced() {
  if (refuses([this] { checkpoint_synced(); })) return;
  is_unwritable_ = checkpoint_damage() == Damage::kRows;
  if (is_unwritable_) return checkpoint_commits_.pop_front();
  checkpoint_arrived();
}

void ModelDisk::checkpoint_arrived() {
  CheckpointWrite write = std::move(checkpoint_commits_.front());
  checkpoint_commits_.pop_front();
  for (RowChange& change : write.rows) change_row(checkpoint_, std::move(change));
  for (const node::HistoryPack& pack : write.history) add_pack(checkpoint_, pack);
  checkpoint_.applied = write.applied;
  schedule_.after(Duration(0), power_->guard(std::move(write.durable)));
}

/// At once or at leisure, a few rows at a time: a crash leaves the rest until it is asked again.
void ModelDisk::drop_history(Revision first) {
  const Duration leisure = random_.chance(50) ? Duration(0) : delay() * 5;
  schedule_.after(leisure, power_->guard([this, first, installed = installed_] {
    if (installed == installed_) drop_some_history(first);
  }));
}

void ModelDisk::drop_some_history(Revision first) {
  auto& history = checkpoint_.history;
  for (std::uint64_t most = random_.between(1, 4); most > 0; --most) {
    if (history.empty() || history.begin()->second.last >= first) return;
    drop_oldest_pack(checkpoint_);
  }
  drop_history(first);
}

void ModelDisk::read_history(Revision from, std::size_t most_bytes,
                             Callback<void(std::vector<node::HistoryRow>)> result) {
  schedule_.after(delay(), power_->guard([this, from, most_bytes, done = std::move(result)]() mutable {
    std::vector<node::HistoryRow> rows;
    std::size_t bytes = 0;
    for (const auto& [first, row] : checkpoint_.history) {
      if (row.last < from) continue;
      if (!rows.empty() && bytes >= most_bytes) break;
      bytes += row.changes.size();
      rows.push_back(row);
    }
    done(std::move(rows));
  }));
}

/// Other work comes between one pack and the next.
void ModelDisk::visit_history(Revision from, node::CheckpointStore::Visit visit, Callback<void()> done) {
  schedule_.after(
      delay(), power_->guard([this, from, visit = std::move(visit), done = std::move(done)]() mutable {
        const auto& packs = checkpoint_.history;
        const auto found = std::find_if(packs.begin(), packs.end(),
                                        [from](const auto& pack) { return pack.second.last >= from; });
        if (found == packs.end()) return done();
        const node::HistoryRow& row = found->second;
        const Revision next = visit({row.first, row.last, row.changes, values_of(checkpoint_)});
        if (!next) return done();
        visit_history(next, std::move(visit), std::move(done));
      }));
}

void ModelDisk::crash() {
  power_.emplace();
  failed_ = is_unwritable_ = false;
  // The disk may have taken some of what it had not yet confirmed, in order.
  std::size_t arrived = log_writes_.empty() ? 0 : random_.below(log_writes_.size() + 1);
  for (std::size_t i = 0; i < arrived; ++i) make_durable(log_writes_[i]);
  // A torn write can look like a damaged one.
  if (options_.tears && arrived < log_writes_.size() && durable_.last() && random_.chance(40))
    durable_.hard_state.in_doubt = true;
  log_writes_.clear();
  keep_log_from(Index(UINT64_MAX));
  copies_.clear();
  receiving_ = {};
  received_.clear();
  syncing_ = false;
  issued_ = durable_;
  // A checkpoint above the durable log must never be found: not even if it arrived unnoticed.
  if (!checkpoint_commits_.empty() && random_.chance(50)) {
    checkpoint_commits_.front().durable = [] {};
    checkpoint_arrived();
  }
  checkpoint_commits_.clear();
  open_checkpoint_ = {};
}

}  // namespace holdfast::sim
