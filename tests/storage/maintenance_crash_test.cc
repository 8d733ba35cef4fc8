#include <map>

#include "storage/checkpoint/checkpoint_database.h"
#include "storage/file_names.h"
#include "storage/log/log_database.h"
#include "storage/sqlite/failure.h"
#include "storage/sqlite/vacuum.h"
#include "tests/catch.h"
#include "tests/storage/fault_vfs.h"
#include "tests/storage/faulty_files.h"
#include "tests/storage/history_pack.h"
#include "tests/storage/log_entries.h"
#include "tests/storage/reopenings.h"

/// What is done to a checkpoint between two others, and to all files by a vacuum, with a fault at every
/// operation that changes the disk.
using namespace holdfast;
using namespace holdfast::storage;

namespace {

const std::vector<TableDescription> kTables = {
    {"keys", {{"key", ColumnType::kText}, {"value", ColumnType::kBytes}}, 1},
    {"epochs", {{"revision", ColumnType::kInteger}, {"epoch", ColumnType::kInteger}}, 1, 5},
};

constexpr std::uint64_t kCheckpoints = 8;
constexpr std::uint64_t kFirstOfNewLevel = 4;

/// What was acknowledged before the fault.
struct Done {
  std::uint64_t checkpoints = 0;
  std::uint64_t may_begin = 1;   // history, as far as it may be removed
  std::uint64_t must_begin = 1;  // as far as it was
  bool all = false;
  std::string failure;
};

void write_checkpoint(CheckpointDatabase& checkpoint, std::uint64_t n) {
  const std::string text = std::to_string(n);
  checkpoint.write({{0, false, {"key" + text, Blob(std::string(5000, 'v'))}}}, {});
  if (n >= kFirstOfNewLevel)
    checkpoint.write({{1, false, {static_cast<std::int64_t>(n), std::int64_t{1}}}}, {});
  checkpoint.write({}, {history_pack(n, n, std::string(30'000, 'h') + text)});
  checkpoint.commit(Index(n));
}

void drop(CheckpointDatabase& checkpoint, std::uint64_t first, Done& done) {
  done.may_begin = first;
  while (checkpoint.drop_history(Revision(first), 1)) {
  }
  done.must_begin = first;
}

void live(const Location& location, Done& done) {
  CheckpointDatabase checkpoint(location, kTables, "here");
  for (std::uint64_t n = 1; n <= kCheckpoints; ++n) {
    if (n == kFirstOfNewLevel) {
      // As the store does it: the open transaction shows what the checkpoint is about to become.
      checkpoint.write({{1, false, {std::int64_t{0}, std::int64_t{1}}}}, {});
      INVARIANT(checkpoint.should_convert(),
                "a small checkpoint is converted at its first row of a new level");
      checkpoint.abandon();
      checkpoint.begin_shrinkable();
    }
    write_checkpoint(checkpoint, n);
    done.checkpoints = n;
    if (n == 3) drop(checkpoint, 3, done);
    if (n == 6) drop(checkpoint, 6, done);
    if (n == 7) checkpoint.checkpoint_wal(WalCheckpoint::kPassive);
    while (n == 7 && checkpoint.space().unused_bytes > 0) checkpoint.give_back(8 * kPageBytes);
  }
  drop(checkpoint, kCheckpoints + 1, done);
  checkpoint.rewrite();
  checkpoint.checkpoint_wal(WalCheckpoint::kTruncate);
  done.all = true;
}

void check_recovered(const Location& location, const Done& done) {
  count_reopening();
  CheckpointDatabase checkpoint(location, kTables, "here");
  const std::uint64_t applied = checkpoint.state().applied.value();
  CHECK(applied >= done.checkpoints);
  CHECK(applied <= done.checkpoints + 1);
  std::size_t rows = 0;
  REQUIRE(checkpoint.load([&](std::size_t, const Row&) -> Result<void> {
    ++rows;
    return {};
  }));
  const std::uint64_t of_new_level = applied < kFirstOfNewLevel ? 0 : applied + 1 - kFirstOfNewLevel;
  CHECK(rows == applied + of_new_level);

  const std::vector<node::HistoryRow> history = checkpoint.read_history(Revision(1), 1 << 30);
  const std::uint64_t begins = history.empty() ? applied + 1 : history.front().first.value();
  CHECK(begins >= done.must_begin);
  CHECK(begins <= done.may_begin);
  CHECK(history.size() == applied + 1 - begins);

  // What was left to do is done, and it goes on.
  while (checkpoint.drop_history(Revision(applied), 1)) {
  }
  if (checkpoint.should_convert()) checkpoint.rewrite();
  write_checkpoint(checkpoint, applied + 1);
  while (checkpoint.space().can_shrink && checkpoint.space().unused_bytes > 0)
    checkpoint.give_back(8 * kPageBytes);
  CHECK(checkpoint.read_history(Revision(1), 1 << 30).size() <= 2);
}

void check_every_fault(Fault fault, Loss loss) {
  std::uint64_t operations = 1;
  for (std::uint64_t k = 0; k <= operations; ++k) {
    FaultyDisk disk(k + 1);
    const FaultVfs vfs(disk);
    const Location location{"state.db", vfs.name()};
    if (k > 0) disk.fail_at(k, fault);
    Done done;
    try {
      live(location, done);
    } catch (const StorageFailure& failure) {
      done.failure = failure.what();
    }
    INFO("fault at operation " << k << " of " << operations << ", after " << done.checkpoints
                               << " checkpoints: " << done.failure);
    if (k == 0) {
      REQUIRE(done.all);
      operations = disk.operations();
      REQUIRE(operations > 60);
    }
    disk.restart(loss);
    check_recovered(location, done);
  }
}

// --- A vacuum of log and checkpoint

struct Member {
  explicit Member(std::uint64_t seed) : disk(seed), vfs(disk), files(disk) {}
  Location log() { return {"log.db", vfs.name(), &files}; }
  Location checkpoint() { return {"state.db", vfs.name(), &files}; }

  void fill() {
    LogDatabase written(log());
    written.load();
    data_id = written.set_identity({ClusterId(1), MemberId(1), "n1", "", {}}).data_id;
    written.begin();
    written.write(hard_state(1, 1), entries(1, 200, 1));
    written.compact(Index(150), Term(1), {{{MemberId(1), "n1", "a:1"}}, {}, {}});
    written.commit();
    CheckpointDatabase state(checkpoint(), kTables, data_id);
    for (std::uint64_t n = 1; n <= kCheckpoints; ++n) write_checkpoint(state, n);
    while (state.drop_history(Revision(kCheckpoints), 1 << 20)) {
    }
  }
  void vacuum() {
    auto old_log = std::make_unique<LogDatabase>(log());
    old_log->load();
    replace_by_copy(files, "log.db", [&](const std::string& copy) {
      old_log->write_copy(copy);
      old_log.reset();
    });
    auto old_checkpoint = std::make_unique<CheckpointDatabase>(checkpoint(), kTables, data_id);
    replace_by_copy(files, "state.db", [&](const std::string& copy) {
      old_checkpoint->write_copy(copy);
      old_checkpoint.reset();
    });
  }
  void check_whole() {
    count_reopening();
    LogDatabase written(log());
    const LogContents contents = written.load();
    remove_strays(files, "", contents.checkpoint_file);
    CHECK(contents.hard_state == hard_state(1, 1));
    CHECK(contents.base_index == Index(150));
    CHECK(contents.entries == entries(151, 200, 1));
    CheckpointDatabase state(checkpoint(), kTables, data_id);
    CHECK(state.state().applied == Index(kCheckpoints));
    CHECK(state.rows() == 2 * kCheckpoints + 1 - kFirstOfNewLevel);
    CHECK(state.load([](std::size_t, const Row&) -> Result<void> { return {}; }));
    CHECK(state.read_history(Revision(1), 1 << 30).size() == 1);
    CHECK_FALSE(disk.exists(kVacuumedFile));
  }

  FaultyDisk disk;
  FaultVfs vfs;
  FaultyFiles files;
  std::string data_id;
};

}  // namespace

TEST_CASE("after a power cut at any operation of its maintenance a checkpoint is whole") {
  check_every_fault(Fault::kPowerCut, GENERATE(Loss::kOmit, Loss::kTear));
}

TEST_CASE("after any operation of its maintenance failed a checkpoint is whole") {
  check_every_fault(GENERATE(Fault::kIoError, Fault::kFull), Loss::kTear);
}

TEST_CASE("after a fault at any operation of a vacuum all files are whole") {
  const auto [fault, loss] =
      GENERATE(std::pair(Fault::kPowerCut, Loss::kOmit), std::pair(Fault::kPowerCut, Loss::kTear),
               std::pair(Fault::kIoError, Loss::kTear), std::pair(Fault::kFull, Loss::kTear));
  std::uint64_t operations = 1;
  for (std::uint64_t k = 0; k <= operations; ++k) {
    Member member(k + 1);
    member.fill();
    const std::uint64_t before = member.disk.used_bytes();
    member.disk.fail_at(k, k > 0 ? fault : Fault::kNone);
    std::string failure;
    try {
      member.vacuum();
    } catch (const StorageFailure& thrown) {
      failure = thrown.what();
    }
    INFO("fault at operation " << k << " of " << operations << ": " << failure);
    if (k == 0) {
      REQUIRE(failure.empty());
      operations = member.disk.operations();
      CHECK(member.disk.used_bytes() < before / 2);
    }
    member.disk.restart(loss);
    member.check_whole();
  }
}
