#include "node/checkpoint/snapshot_receiver.h"

#include <memory>
#include <utility>

#include "base/seeded_bug.h"
#include "state/memory_use.h"

namespace holdfast::node {

namespace {

/// Filled on the store's thread, taken over on the loop.
class MachineLoader final : public CheckpointLoader {
 public:
  MachineLoader(std::uint16_t feature_level, std::uint64_t max_bytes)
      : machine_(feature_level), max_bytes_(max_bytes) {}
  Result<void> take(std::size_t table, const Row& row) override { return machine_.load(table, row); }
  Revision history_wanted() const override { return machine_.history_wanted(); }
  Result<void> take_history(const HistoryRow& row) override { return machine_.load_history(row.changes); }
  /// The values that do not fit are checked all the same, so that the checkpoint is known to load.
  Result<void> finish(const ValueReader& read_value) override {
    return machine_.finish_loading([&](ValueId id) {
      Result<Blob> value = read_value(id);
      is_complete_ = is_complete_ && state::full_memory_bytes(machine_.tables()) < max_bytes_;
      return is_complete_ || !value ? value : Blob("placeholder");
    });
  }
  state::Machine* complete_machine() { return is_complete_ ? &machine_ : nullptr; }

 private:
  state::Machine machine_;
  const std::uint64_t max_bytes_;
  bool is_complete_ = true;
};

}  // namespace

SnapshotReceiver::SnapshotReceiver(SnapshotStore& store, LogSink& logging, Reply reply, Whole whole)
    : store_(store), logging_(logging), reply_(std::move(reply)), whole_(std::move(whole)) {}

void SnapshotReceiver::receive(MemberId from, raft::InstallSnapshot piece) {
  const SnapshotFile file{piece.snapshot.index, piece.size, piece.digest};
  const bool same = state_ != State::kIdle && file == file_ && piece.snapshot == snapshot_;
  if (!same) {
    if (state_ == State::kInstalling) return;
    if (state_ != State::kIdle && from == from_ && file.index < file_.index) return;
    return begin(from, piece);
  }
  from_ = from;
  if (state_ == State::kBeginning) return;
  // What is on its way to the store is not asked for again.
  if (state_ == State::kInstalling || piece.data.empty()) return tell(handed_over_);
  if (piece.offset != handed_over_ || piece.data.size() > file_.size - handed_over_) {
    return tell(handed_over_);
  }
  if (bytes_waiting_ + piece.data.size() > kMaxBytesWaiting) return;
  const std::size_t bytes = piece.data.size();
  handed_over_ += bytes;
  bytes_waiting_ += bytes;
  store_.write(piece.offset, std::move(piece.data),
               lifetime_.guard([this, number = number_, bytes](Result<std::uint64_t> next_offset) {
                 written(number, bytes, std::move(next_offset));
               }));
}

void SnapshotReceiver::begin(MemberId from, const raft::InstallSnapshot& piece) {
  state_ = State::kBeginning;
  from_ = from;
  snapshot_ = piece.snapshot;
  file_ = {piece.snapshot.index, piece.size, piece.digest};
  next_offset_ = handed_over_ = 0;
  store_.begin(file_, lifetime_.guard([this, number = ++number_](Result<std::uint64_t> next_offset) {
    begun(number, std::move(next_offset));
  }));
}

void SnapshotReceiver::begun(std::uint64_t number, Result<std::uint64_t> next_offset) {
  if (number != number_ || state_ != State::kBeginning) return;
  if (!next_offset) return refuse(next_offset.error());
  state_ = State::kReceiving;
  next_offset_ = handed_over_ = *next_offset;
  logging_.write(LogLevel::kInfo, "snapshot_receiving",
                 {{"from", from_}, {"index", file_.index}, {"bytes", file_.size}, {"offset", next_offset_}});
  go_on();
}

void SnapshotReceiver::written(std::uint64_t number, std::size_t bytes, Result<std::uint64_t> next_offset) {
  bytes_waiting_ -= bytes;
  if (number != number_ || state_ != State::kReceiving) return;
  if (!next_offset) return refuse(next_offset.error());
  next_offset_ = *next_offset;
  go_on();
}

void SnapshotReceiver::go_on() {
  const bool whole = next_offset_ == file_.size;
  tell(next_offset_);
  if (!whole) return;
  state_ = State::kInstalling;
  whole_(snapshot_);
}

void SnapshotReceiver::tell(std::uint64_t wanted) { reply_(from_, {file_.index, wanted, false}); }

void SnapshotReceiver::refuse(const Error& why) {
  logging_.write(LogLevel::kWarn, "snapshot_refused", {{"index", file_.index}, {"error", why.message}});
  given_up(true);
}

void SnapshotReceiver::install(std::uint16_t feature_level, std::uint64_t max_bytes,
                               Callback<void(const Result<void>&, state::Machine*)> done) {
  // Owners: the store and the completion. In the end the loader holds the old machine, which is too large to
  // be freed on the loop.
  auto loader = std::make_shared<MachineLoader>(feature_level, max_bytes);
  auto completion = [this, loader, done = std::move(done)](const Result<void>& installed) mutable {
    if (installed) {
      state_ = State::kIdle;
    } else {
      logging_.write(LogLevel::kWarn, "snapshot_not_installed", {{"error", installed.error().message}});
    }
    done(installed, loader->complete_machine());
  };
  store_.install(snapshot_, loader, lifetime_.guard(std::move(completion)));
}

void SnapshotReceiver::cancel(const char* reason) {
  if (!is_idle() && !is_installing()) refuse({Errc::kStorage, reason});
}

void SnapshotReceiver::given_up(bool refuse) {
  state_ = State::kIdle;
  if (!HOLDFAST_SEEDED_BUG(refused_snapshot_stays)) store_.discard();
  if (refuse) reply_(from_, {file_.index, 0, true});
}

}  // namespace holdfast::node
