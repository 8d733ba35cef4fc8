#include "storage/verification.h"

#include "base/random.h"
#include "storage/log/log_database.h"
#include "tests/catch.h"
#include "tests/storage/checkpoint_by_hand.h"
#include "tests/storage/fault_vfs.h"
#include "tests/storage/faulty_files.h"

namespace holdfast::storage {
namespace {

struct DiskWithDamage {
  Location location(const char* name) { return {name, vfs.name(), &files}; }
  void damage(const std::string& name, const std::string& text) {
    const std::size_t at = disk.contents(name).rfind(text);
    REQUIRE(at != std::string::npos);
    disk.flip_bit(name, at, 0);
  }
  static void append(LogDatabase& log, std::uint64_t index, const std::string& text, bool in_doubt = false) {
    log.begin();
    log.write(raft::HardState{Term(1), {}, in_doubt},
              {{Term(1), Index(index), raft::EntryKind::kCommand, Blob(text)}});
    log.commit();
  }

  FaultyDisk disk{1};
  FaultVfs vfs{disk};
  FaultyFiles files{disk};
};

TEST_CASE_METHOD(DiskWithDamage,
                 "writes and rollbacks between the slices of a pass are not taken for damage") {
  CheckpointDatabase checkpoint(location("state.db"), kCheckpointTables, "here");
  Random random(1);
  int passes = 0;
  for (std::uint64_t step = 1; step <= 2000; ++step) {
    const std::string key = std::to_string(random.below(60));
    checkpoint.write({random.chance(30) ? removal(key) : ::put(key, std::to_string(step))}, {});
    if (random.chance(20)) checkpoint.commit(Index(step));
    if (random.chance(2)) checkpoint.abandon();
    if (!checkpoint.verify(300)) continue;
    checkpoint.restart_verification();
    ++passes;
  }
  CHECK((passes > 100 && passes < 1000));
}

TEST_CASE_METHOD(DiskWithDamage,
                 "a pass finds a flipped bit in a row or in old history of an open checkpoint") {
  const std::string text = GENERATE("vermilion", "ancient");
  CheckpointDatabase checkpoint(location("state.db"), kCheckpointTables, "here");
  checkpoint.write({::put("color", "vermilion")},
                   {history_pack(1, 4, "ancient"), history_pack(5, 5, "recent")});
  checkpoint.commit(Index(1));
  checkpoint.checkpoint_wal(WalCheckpoint::kTruncate);

  Instant now;
  node::WriteCounters counters;
  Verification verification([&now] { return now; }, nullptr, counters);
  const auto pass = [&] {
    CHECK_FALSE(verification.is_due());
    now += Verification::kBetweenPasses;
    CHECK(verification.is_due());
    checkpoint.restart_verification();
    return verification.run([&] { return checkpoint.verify(Verification::kSliceBytes); }).value();
  };
  CHECK(pass());
  damage("state.db", text);
  CHECK_FALSE(pass());
  CHECK(counters.is_damaged);
  CHECK(counters.verifications.value() == 2);
  CHECK(checkpoint.read_history(Revision(5), 1).at(0).changes.view() == "recent");

  checkpoint.drop_history(Revision(5), 1);
  CHECK(pass().has_value() == (text == "ancient"));
  CHECK(counters.is_damaged == (text != "ancient"));
}

TEST_CASE_METHOD(DiskWithDamage, "a pass finds a flipped bit in an open log") {
  LogDatabase log(location("log.db"));
  log.load();
  for (std::uint64_t index = 1; index <= 9; ++index)
    append(log, index, "entry" + std::to_string(index) + std::string(1500, '.'));
  log.checkpoint_wal(WalCheckpoint::kTruncate);
  const auto pass = [&log] {
    for (Index from = log.verify({}, 1); from;) from = log.verify(from, 1);
  };
  CHECK_NOTHROW(pass());
  damage("log.db", "entry7");
  CHECK_THROWS_AS(pass(), StorageFailure);
}

TEST_CASE_METHOD(DiskWithDamage, "the doubt about a discarded commit lasts until the member settles it") {
  {
    LogDatabase log(location("log.db"));
    log.load();
    append(log, 1, "first");
    append(log, 2, "payroll");
    disk.fail_at(1, Fault::kPowerCut);
  }
  disk.restart(Loss::kOmit);
  damage("log.db-wal", "payroll");
  for (const bool in_doubt : {true, true, false}) {
    LogDatabase log(location("log.db"));
    CHECK(log.load().hard_state.in_doubt);
    append(log, 2, "again", in_doubt);
  }
  CHECK_FALSE(LogDatabase(location("log.db")).load().hard_state.in_doubt);
}

TEST_CASE("a process that is killed at any point of a commit leaves no doubt") {
  for (std::uint64_t point = 1; point <= 40; ++point) {
    CAPTURE(point);
    DiskWithDamage here;
    try {
      LogDatabase log(here.location("log.db"));
      log.load();
      DiskWithDamage::append(log, 1, std::string(1'500'000, 'a'));
      log.checkpoint_wal(WalCheckpoint::kPassive);
      here.disk.fail_at(point, Fault::kPowerCut);
      for (std::uint64_t index = 2; index < 40; ++index)
        DiskWithDamage::append(log, index, std::string(30'000 + 4000 * index, 'b'));
      FAIL("the process was not killed");
    } catch (const StorageFailure&) {
      here.disk.forget_fault();  // the kernel keeps everything that was written
    }
    CHECK_FALSE(LogDatabase(here.location("log.db")).load().hard_state.in_doubt);
  }
}

}  // namespace
}  // namespace holdfast::storage
