#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "state/feature_level.h"
#include "storage/checkpoint/checkpoint_store.h"
#include "tests/catch.h"
#include "tests/storage/by_hand.h"
#include "tests/storage/history_pack.h"
#include "tests/storage/watched_disk.h"

inline constexpr std::uint64_t kMiB = 1 << 20;

inline const std::vector<holdfast::TableDescription> kCheckpointTables = {
    {"keys", {{"key", holdfast::ColumnType::kText}, {"value", holdfast::ColumnType::kBytes}}, 1},
    {"epochs",
     {{"revision", holdfast::ColumnType::kInteger}, {"epoch", holdfast::ColumnType::kInteger}},
     1,
     holdfast::state::level::kFirstRelease + 1}};

inline holdfast::RowChange put(const std::string& key, std::string value) {
  return {0, false, {key, holdfast::Blob(std::move(value))}};
}
inline holdfast::RowChange removal(const std::string& key) { return {0, true, {key}}; }
inline const holdfast::RowChange kEpoch = {1, false, {std::int64_t{1}, std::int64_t{7}}};

/// A checkpoint store whose thread is the test.
struct CheckpointByHand {
  explicit CheckpointByHand(std::uint64_t capacity = 0, std::uint64_t held_back_bytes = 0) : here(1) {
    here.disk.set_capacity(capacity);
    here.watch(kMiB, held_back_bytes);
    here.space->look();
    open();
  }
  ~CheckpointByHand() {
    if (checkpoints) checkpoints->stop();
  }

  void open() {
    checkpoints.reset();
    holdfast::storage::CheckpointStoreOptions options = here.checkpoint_options();
    options.tables = kCheckpointTables;
    options.runner = [this] { return std::make_unique<ByHand>(hand); };
    checkpoints = *holdfast::storage::SqliteCheckpointStore::open(std::move(options));
    checkpoints->start();
  }
  void restart() {
    checkpoints->stop();
    open();
  }

  /// Packs of one revision each, and the rows, in one image.
  void write(std::vector<holdfast::RowChange> rows, std::uint64_t packs, std::size_t bytes) {
    checkpoints->write(std::move(rows), {});
    for (; packs > 0; --packs) {
      ++revision;
      checkpoints->write({}, {history_pack(revision, revision, std::string(bytes, 'h'))});
    }
    ++applied;
    checkpoints->commit(holdfast::Index(applied), [this, at = applied] { durable = at; });
  }
  /// Looks until nothing is to be done at once. Returns: how many looks that took.
  int work() {
    int looks = 1;
    while (hand->turn() == holdfast::storage::Maintenance::kMoreNow) ++looks;
    here.loop.run_ready();
    REQUIRE(here.loop.fatal().empty());
    return looks;
  }
  void rest() {
    while (hand->turn() != holdfast::storage::Maintenance::kAll) {
    }
  }
  std::uint64_t file_bytes() { return here.disk.contents("state.db").size(); }
  std::uint64_t wal_bytes() { return here.disk.contents("state.db-wal").size(); }
  std::vector<holdfast::node::HistoryRow> history() {
    std::vector<holdfast::node::HistoryRow> found;
    checkpoints->read_history(holdfast::Revision(1), 1 << 30,
                              [&](std::vector<holdfast::node::HistoryRow> rows) { found = std::move(rows); });
    hand->turn();
    here.loop.run_ready();
    return found;
  }

  Watched here;
  ByHand* hand = nullptr;
  std::unique_ptr<holdfast::storage::SqliteCheckpointStore> checkpoints;
  std::uint64_t revision = 0;
  std::uint64_t applied = 0;
  std::uint64_t durable = 0;
};
