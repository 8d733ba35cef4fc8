#include <map>
#include <set>

#include "storage/checkpoint/checkpoint_database.h"
#include "storage/checkpoint/incoming_snapshot.h"
#include "storage/checkpoint/snapshot_copies.h"
#include "storage/file_names.h"
#include "storage/log/log_database.h"
#include "storage/sqlite/failure.h"
#include "tests/catch.h"
#include "tests/storage/fault_vfs.h"
#include "tests/storage/faulty_files.h"
#include "tests/storage/history_pack.h"
#include "tests/storage/log_entries.h"
#include "tests/storage/reopenings.h"
#include "tests/storage/rows_only.h"

/// A member's whole directory through the making and the installation of snapshots, with a fault at every
/// operation that changes anything: what SQLite writes, and what is done to whole files beside it.
using namespace holdfast;
using namespace holdfast::storage;

namespace {

const std::vector<TableDescription> kTables = {
    {"keys", {{"key", ColumnType::kBytes}, {"value", ColumnType::kBytes}}, 1}};
constexpr std::uint64_t kSent = 100;  // the index of the checkpoint that is received

using Keys = std::map<std::string, std::string>;

class KeyLoader final : public RowsOnly {
 public:
  Result<void> take(std::size_t, const Row& row) override {
    keys[std::string(std::get<Blob>(row[0]).view())] = std::get<Blob>(row[1]).view();
    return {};
  }
  Keys keys;
};

void write_checkpoint(CheckpointDatabase& checkpoint, std::uint64_t n) {
  checkpoint.write({{0, false, {Blob("key" + std::to_string(n)), Blob(std::string(3000, 'v'))}}},
                   {history_pack(n, n, "changes")});
  checkpoint.commit(Index(n));
}

/// The bytes of a checkpoint of another member, and what is said of them.
struct Sent {
  std::string bytes;
  node::SnapshotFile announced;
  Keys keys;
};

Sent checkpoint_of_another_member() {
  FaultyDisk disk(3);
  const FaultVfs vfs(disk);
  FaultyFiles files(disk);
  CheckpointDatabase checkpoint({"state.db", vfs.name(), &files}, kTables, "another");
  Sent sent;
  for (std::uint64_t n = kSent - 8; n <= kSent; ++n) {
    write_checkpoint(checkpoint, n);
    sent.keys["key" + std::to_string(n)] = std::string(3000, 'v');
  }
  SnapshotCopies copies(files, "");
  copies.want([&](Result<node::SnapshotFile> made) { sent.announced = made.value(); });
  while (copies.advance(checkpoint)) {
  }
  sent.bytes = copies.read(checkpoint, Index(kSent), 0, sent.announced.size)->view();
  return sent;
}

const Sent& sent() {
  static const Sent made = checkpoint_of_another_member();
  return made;
}

raft::Snapshot snapshot() {
  return {Index(kSent), Term(7), {{{MemberId(2), "n2", "b:1", "its disk"}}, {}, {}}};
}

/// What was acknowledged before a fault.
struct Acknowledged {
  std::uint64_t entries = 0;
  std::uint64_t checkpoint = 0;
  bool installed = false;
  bool continued = false;  // a checkpoint behind the installed one
  bool whole_life = false;
  std::string failure;
};

/// A member that writes its log and two checkpoints, makes a copy of one for somebody else, and then receives
/// a checkpoint itself, in two parts, and goes on from there.
void live(FaultyFiles& files, const std::string& vfs, Acknowledged& so_far) {
  LogDatabase log({"log.db", vfs, &files});
  log.load();
  const std::string data_id = log.set_identity({ClusterId(1), MemberId(1), "n1", "", {}}).data_id;
  auto checkpoint = std::make_unique<CheckpointDatabase>(Location{"state.db", vfs, &files}, kTables, data_id);
  log.begin();
  log.write(hard_state(1, 1), entries(1, 9, 1));
  log.commit();
  so_far.entries = 9;
  write_checkpoint(*checkpoint, 4);
  so_far.checkpoint = 4;

  SnapshotCopies copies(files, "");
  bool made = false;
  copies.want([&](Result<node::SnapshotFile> result) { made = result.has_value(); });
  copies.advance(*checkpoint);
  write_checkpoint(*checkpoint, 5);  // while it is being copied
  so_far.checkpoint = 5;
  while (copies.advance(*checkpoint)) {
  }
  INVARIANT(made || so_far.checkpoint == 5, "a copy is made or given up");
  copies.release(Index(4));

  IncomingSnapshot incoming(files, "", vfs, kTables, data_id);
  const Sent& in = sent();
  const std::size_t half = in.bytes.size() / 2;
  const auto send = [&](Result<std::uint64_t> result) {
    if (!result) throw DiskFull("receiving");
  };
  send(incoming.begin(in.announced));
  send(incoming.write(0, Blob(in.bytes.substr(0, half))));
  send(incoming.begin(in.announced));  // the connection was lost
  send(incoming.write(half, Blob(in.bytes.substr(half))));
  KeyLoader loader;
  auto prepared = incoming.prepare(snapshot(), loader);
  if (!prepared) throw DiskFull("preparing");
  log.begin();
  log.install(snapshot(), checkpoint_file_name(Index(kSent)));
  log.commit();
  so_far.installed = true;
  checkpoint = *std::move(prepared);
  retire_checkpoint(files, "", kFirstCheckpointFile, checkpoint_file_name(Index(kSent)));
  write_checkpoint(*checkpoint, kSent + 1);
  so_far.continued = true;
  log.begin();
  log.write(std::nullopt, entries(kSent + 1, kSent + 2, 7));
  log.commit();
  checkpoint->checkpoint_wal(WalCheckpoint::kTruncate);
  log.checkpoint_wal(WalCheckpoint::kTruncate);
  so_far.whole_life = true;
}

/// A start after the fault, as holdfastd does it.
void check_recovered(FaultyDisk& disk, FaultyFiles& files, const std::string& vfs,
                     const Acknowledged& before) {
  count_reopening();
  LogDatabase log({"log.db", vfs, &files});
  const auto identity = log.identity();
  const LogContents contents = log.load();
  if (!identity) {
    CHECK(before.entries == 0);
    return;
  }
  remove_strays(files, "", contents.checkpoint_file);
  const bool installed = contents.base_index == Index(kSent);
  CHECK((installed || !before.installed));
  CHECK(contents.checkpoint_file == (installed ? checkpoint_file_name(Index(kSent)) : ""));
  const std::string name = installed ? contents.checkpoint_file : kFirstCheckpointFile;
  CheckpointDatabase checkpoint({name, vfs, &files}, kTables, identity->data_id);
  KeyLoader loader;
  REQUIRE(checkpoint.load([&](std::size_t table, const Row& row) { return loader.take(table, row); }));
  const std::uint64_t applied = checkpoint.state().applied.value();
  if (installed) {
    CHECK(contents.base_membership == snapshot().membership);
    CHECK(contents.base_term == Term(7));
    Keys expected = sent().keys;
    if (applied > kSent) expected["key101"] = std::string(3000, 'v');
    CHECK(loader.keys == expected);
    CHECK(applied >= (before.continued ? kSent + 1 : kSent));
  } else {
    CHECK(contents.entries.size() >= before.entries);
    CHECK(applied >= before.checkpoint);
    CHECK(loader.keys.size() == (applied == 0 ? 0 : applied - 3));
  }
  // One checkpoint, one log, and nothing else but the name under which people look for the state.
  std::set<std::string> names;
  for (const std::string& each : disk.names()) {
    if (!each.ends_with("-wal")) names.insert(each);
  }
  CHECK(names == std::set<std::string>{"log.db", name, kFirstCheckpointFile});
  CHECK(files.link_target(kFirstCheckpointFile) == contents.checkpoint_file);
}

std::uint64_t operations_of_a_life() {
  FaultyDisk disk(1);
  const FaultVfs vfs(disk);
  FaultyFiles files(disk);
  Acknowledged all;
  live(files, vfs.name(), all);
  REQUIRE(all.whole_life);
  return disk.operations();
}

Acknowledged live_until(FaultyDisk& disk, FaultyFiles& files, const std::string& vfs, std::uint64_t k,
                        Fault fault) {
  disk.fail_at(k, fault);
  Acknowledged before;
  try {
    live(files, vfs, before);
  } catch (const StorageFailure& failure) {
    before.failure = failure.what();
  }
  return before;
}

void check_every_fault(Fault fault, Loss loss) {
  const std::uint64_t operations = operations_of_a_life();
  REQUIRE(operations > 60);
  for (std::uint64_t k = 1; k <= operations; ++k) {
    FaultyDisk disk(k);
    const FaultVfs vfs(disk);
    FaultyFiles files(disk);
    const Acknowledged before = live_until(disk, files, vfs.name(), k, fault);
    INFO("fault at operation " << k << " of " << operations << ": " << before.failure);
    disk.restart(loss);
    check_recovered(disk, files, vfs.name(), before);
  }
}

/// Starts, with the power going at one operation later each time, until a start comes through.
void start_with_cuts(FaultyDisk& disk, FaultyFiles& files, const std::string& vfs) {
  for (std::uint64_t k = 1;; ++k) {
    disk.fail_at(k, Fault::kPowerCut);
    count_reopening();
    try {
      LogDatabase log({"log.db", vfs, &files});
      remove_strays(files, "", log.load().checkpoint_file);
      if (disk.operations() < k) return;
    } catch (const StorageFailure&) {
    }
    disk.restart(Loss::kTear);
  }
}

}  // namespace

TEST_CASE("after a power cut at any operation of a snapshot the directory is one checkpoint and its log") {
  check_every_fault(Fault::kPowerCut, GENERATE(Loss::kOmit, Loss::kTear));
}

TEST_CASE("after any operation of a snapshot failed the directory is one checkpoint and its log") {
  check_every_fault(GENERATE(Fault::kIoError, Fault::kFull), Loss::kTear);
}

TEST_CASE("a power cut while a start clears up after a power cut loses neither checkpoint nor log") {
  const std::uint64_t operations = operations_of_a_life();
  for (std::uint64_t k = 1; k <= operations; k += 3) {
    FaultyDisk disk(k);
    const FaultVfs vfs(disk);
    FaultyFiles files(disk);
    const Acknowledged before = live_until(disk, files, vfs.name(), k, Fault::kPowerCut);
    INFO("fault at operation " << k << " of " << operations);
    disk.restart(Loss::kTear);
    start_with_cuts(disk, files, vfs.name());
    disk.restart(Loss::kTear);
    check_recovered(disk, files, vfs.name(), before);
  }
}
