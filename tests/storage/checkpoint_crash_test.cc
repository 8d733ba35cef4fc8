#include <map>

#include "storage/checkpoint/checkpoint_database.h"
#include "storage/sqlite/failure.h"
#include "tests/catch.h"
#include "tests/storage/fault_vfs.h"
#include "tests/storage/history_pack.h"
#include "tests/storage/reopenings.h"

using namespace holdfast;
using namespace holdfast::storage;

namespace {

const std::vector<TableDescription> kTables = {
    {"keys", {{"key", ColumnType::kBytes}, {"value", ColumnType::kBytes}}, 1},
    {"leases",
     {{"id", ColumnType::kInteger}, {"ttl_ms", ColumnType::kInteger}, {"grace_ms", ColumnType::kInteger, 2}},
     1},
    {"epochs", {{"revision", ColumnType::kInteger}, {"epoch", ColumnType::kInteger}}, 1, 2},
};

/// The first checkpoint of level 2, which needs the column and the table that came with it.
constexpr std::uint64_t kNextLevel = 5;

/// What a checkpoint holds.
struct Model {
  std::uint64_t applied = 0;
  std::map<std::string, std::string> keys;
  std::map<std::int64_t, std::pair<std::int64_t, std::int64_t>> leases;
  std::map<std::int64_t, std::int64_t> epochs;
  std::vector<std::string> history;
  friend bool operator==(const Model&, const Model&) = default;
};

/// One checkpoint is so large that its files are synced early, several times.
std::string value_of(std::uint64_t n) { return std::string(n == 6 ? 600'000 : 3000, 'x'); }

std::int64_t grace_of(std::uint64_t n) { return n < kNextLevel ? 0 : static_cast<std::int64_t>(n); }

/// The n-th checkpoint: it changes, adds and removes rows of both tables, and adds history, in two slices.
void write_checkpoint(CheckpointDatabase& checkpoint, std::uint64_t n) {
  const std::string text = std::to_string(n);
  const auto number = static_cast<std::int64_t>(n);
  std::vector<RowChange> rows = {{0, false, {Blob("shared"), Blob(text)}},
                                 {0, false, {Blob("key" + text), Blob(value_of(n))}},
                                 {1, false, {number, number * 10, grace_of(n)}}};
  checkpoint.write(rows, {});
  rows = {{1, true, {number - 2}}};
  if (n > 3) rows.push_back({0, true, {Blob("key" + std::to_string(n - 3))}});
  if (n >= kNextLevel) rows.push_back({2, false, {number, number + 1}});
  checkpoint.write(rows, {history_pack(n, n, "changes " + text)});
  checkpoint.commit(Index(n));
}

Model expected(std::uint64_t checkpoints) {
  Model model;
  for (std::uint64_t n = 1; n <= checkpoints; ++n) {
    const auto number = static_cast<std::int64_t>(n);
    model.applied = n;
    model.keys["shared"] = std::to_string(n);
    model.keys["key" + std::to_string(n)] = value_of(n);
    if (n > 3) model.keys.erase("key" + std::to_string(n - 3));
    model.leases[number] = {number * 10, grace_of(n)};
    model.leases.erase(number - 2);
    if (n >= kNextLevel) model.epochs[number] = number + 1;
    model.history.push_back("changes " + std::to_string(n));
  }
  return model;
}

Model read(CheckpointDatabase& checkpoint) {
  Model model;
  model.applied = checkpoint.state().applied.value();
  const auto loaded = checkpoint.load([&](std::size_t table, const Row& row) -> Result<void> {
    if (table == 0) {
      model.keys[std::string(std::get<Blob>(row[0]).view())] = std::get<Blob>(row[1]).view();
    } else if (table == 1) {
      model.leases[std::get<std::int64_t>(row[0])] = {std::get<std::int64_t>(row[1]),
                                                      std::get<std::int64_t>(row[2])};
    } else {
      model.epochs[std::get<std::int64_t>(row[0])] = std::get<std::int64_t>(row[1]);
    }
    return {};
  });
  REQUIRE(loaded);
  for (const node::HistoryRow& row : checkpoint.read_history(Revision(1), 1 << 20)) {
    model.history.emplace_back(row.changes.view());
  }
  return model;
}

constexpr std::uint64_t kCheckpoints = 8;

/// Returns: how many checkpoints were acknowledged.
std::uint64_t live(const Location& location, std::string& failure) {
  std::uint64_t acknowledged = 0;
  try {
    CheckpointDatabase checkpoint(location, kTables, "here");
    for (std::uint64_t n = 1; n <= kCheckpoints; ++n) {
      write_checkpoint(checkpoint, n);
      acknowledged = n;
      if (n == 4) checkpoint.checkpoint_wal(WalCheckpoint::kPassive);
    }
    checkpoint.checkpoint_wal(WalCheckpoint::kTruncate);
    ++acknowledged;  // the end was reached
  } catch (const StorageFailure& error) {
    failure = error.what();
  }
  return acknowledged;
}

void check_every_fault(Fault fault, Loss loss) {
  FaultyDisk counting(1);
  std::string failure;
  REQUIRE(live({"state.db", FaultVfs(counting).name()}, failure) == kCheckpoints + 1);
  const std::uint64_t operations = counting.operations();
  for (std::uint64_t k = 1; k <= operations; ++k) {
    FaultyDisk disk(k);
    const FaultVfs vfs(disk);
    const Location location{"state.db", vfs.name()};
    disk.fail_at(k, fault);
    failure.clear();
    const std::uint64_t acknowledged = live(location, failure);
    INFO("fault at operation " << k << ", after " << acknowledged << " checkpoints: " << failure);
    REQUIRE_FALSE(failure.empty());
    disk.restart(loss);
    count_reopening();
    CheckpointDatabase checkpoint(location, kTables, "here");
    const Model recovered = read(checkpoint);
    CHECK(recovered.applied >= acknowledged);
    CHECK(recovered.applied <= acknowledged + 1);
    // Rows, history and index are of one checkpoint: never a mixture.
    CHECK(recovered == expected(recovered.applied));
    write_checkpoint(checkpoint, recovered.applied + 1);
    CHECK(read(checkpoint) == expected(recovered.applied + 1));
  }
}

}  // namespace

TEST_CASE("after a power cut at any operation the checkpoint is whole and at its index") {
  check_every_fault(Fault::kPowerCut, GENERATE(Loss::kOmit, Loss::kTear));
}

TEST_CASE("after a failed write the checkpoint is whole and at its index") {
  check_every_fault(GENERATE(Fault::kIoError, Fault::kFull), Loss::kTear);
}
