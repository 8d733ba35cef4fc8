#include "storage/checkpoint/snapshot_copies.h"

#include "base/file_digest.h"
#include "storage/file_names.h"
#include "tests/storage/checkpoint_by_hand.h"

using namespace holdfast;
using namespace holdfast::storage;

namespace {

constexpr std::size_t kPiece = 100'000;

/// A checkpoint of 24 MiB on a disk that has no room for another one.
struct TightDisk : CheckpointByHand {
  TightDisk() : CheckpointByHand(40 * kMiB) {
    write({kEpoch}, 0, 0);
    for (int checkpoint = 0; checkpoint < 12; ++checkpoint) {
      write({put("key" + std::to_string(checkpoint), std::string(2 * kMiB, 'v'))}, 1, 100);
      work();
    }
    rest();
  }

  void want_copy() {
    checkpoints->run([this](CheckpointFiles& files) {
      files.copies.want([this](Result<node::SnapshotFile> copy) { made = std::move(copy); });
    });
  }
  void want_pin() {
    checkpoints->pin([this](Result<SnapshotCopies::Pin> pin) { pinned = std::move(pin); });
    work();
    REQUIRE(pinned);
  }
  /// What a member that needs the copy is sent; empty once it was given up.
  std::string read(std::uint64_t offset) {
    std::string bytes;
    checkpoints->run([&](CheckpointFiles& files) {
      const auto found = files.copies.read(*files.checkpoint, made->value().index, offset, kPiece);
      if (found) bytes = found->view();
    });
    work();
    return bytes;
  }
  void release() {
    checkpoints->run([this](CheckpointFiles& files) { files.copies.release(made->value().index); });
    work();
  }
  bool has_file(const std::string& part) const {
    for (const std::string& name : here.disk.names()) {
      if (name.find(part) != std::string::npos) return true;
    }
    return false;
  }

  std::optional<Result<node::SnapshotFile>> made;
  std::optional<Result<SnapshotCopies::Pin>> pinned;
};

}  // namespace

TEST_CASE(
    "where a copy has no room the checkpoint's own file is read, while checkpoints go on being written") {
  TightDisk disk;
  disk.want_copy();
  disk.work();
  REQUIRE(disk.made);
  REQUIRE(disk.made->has_value());
  const node::SnapshotFile file = disk.made->value();
  CHECK(file.index == Index(13));
  CHECK(file.size > 24 * kMiB);
  FileDigest digest;
  std::uint64_t offset = 0;
  while (offset < file.size) {
    const std::string piece = disk.read(offset);
    REQUIRE_FALSE(piece.empty());
    digest.add(piece);
    offset += piece.size();
    if (offset % (kPiece * 10) == 0) disk.write({put("other", std::string(50'000, 'o'))}, 1, 100);
  }
  CHECK(digest.text() == file.digest);
  CHECK(disk.read(file.size).empty());
  CHECK(disk.durable > 30);
  CHECK(disk.durable == disk.applied);
  CHECK_FALSE(disk.has_file("snapshot-"));
  CHECK(disk.wal_bytes() > kMiB);
  disk.release();
  disk.rest();
  CHECK(disk.wal_bytes() == 0);
  disk.restart();
  CHECK(disk.history().size() == disk.applied - 1);
}

TEST_CASE("whoever reads the checkpoint's own file gives way when its space is needed, and can begin again") {
  TightDisk disk;
  disk.want_copy();
  disk.work();
  REQUIRE(disk.made->has_value());
  CHECK_FALSE(disk.read(0).empty());
  while (!disk.read(0).empty()) {
    REQUIRE(disk.wal_bytes() < 20 * kMiB);
    disk.write({put("other", std::string(500'000, 'o'))}, 1, 100);
    disk.work();
  }
  CHECK(disk.durable == disk.applied);
  disk.here.space->look();
  disk.here.loop.run_ready();
  CHECK(disk.here.told.empty());  // space was never low
  CHECK(disk.wal_bytes() < kMiB);
  disk.release();
  disk.want_copy();
  disk.work();
  REQUIRE(disk.made->has_value());
  CHECK(disk.made->value().index == Index(disk.applied));
  CHECK_FALSE(disk.read(0).empty());
}

TEST_CASE("a copy whose room somebody else takes is done without") {
  TightDisk disk;
  disk.here.disk.set_capacity(80 * kMiB);
  disk.want_copy();
  disk.hand->turn();
  disk.hand->turn();
  CHECK(disk.has_file("snapshot-"));
  disk.here.disk.set_capacity(30 * kMiB);
  disk.work();
  REQUIRE(disk.made);
  REQUIRE(disk.made->has_value());
  CHECK_FALSE(disk.has_file("snapshot-"));
  CHECK(disk.read(0).size() == kPiece);
}

TEST_CASE("a pin needs no room for a copy, and is revoked before the disk is low on space") {
  TightDisk disk;
  disk.want_pin();
  const SnapshotCopies::Pin pin = disk.pinned->value();
  CHECK(pin->applied == Index(13));
  const std::string before = disk.here.disk.contents("state.db");
  while (!pin->is_revoked) {
    const bool is_unchanged = disk.here.disk.contents("state.db") == before;
    REQUIRE(is_unchanged);
    REQUIRE(disk.wal_bytes() < 20 * kMiB);
    disk.write({put("other", std::string(1'000'000, 'o'))}, 1, 100);
    disk.work();
  }
  CHECK(disk.applied > 20);
  CHECK(disk.durable == disk.applied);
  CHECK(disk.wal_bytes() < 2 * kMiB);
}

TEST_CASE("a copy for another member waits until the checkpoint is unpinned") {
  TightDisk disk;
  disk.want_pin();
  disk.write({put("other", "value")}, 1, 100);
  disk.want_copy();
  disk.work();
  CHECK_FALSE(disk.made);
  disk.checkpoints->unpin(disk.pinned->value());
  disk.work();
  REQUIRE(disk.made);
  CHECK(disk.made->value().index == Index(14));
}

TEST_CASE("a checkpoint is not pinned while another member reads its file") {
  TightDisk disk;
  disk.want_copy();
  disk.work();
  disk.want_pin();
  REQUIRE_FALSE(disk.pinned->has_value());
  CHECK(disk.pinned->error().code == Errc::kStorage);
  CHECK(disk.pinned->error().message.find("space") != std::string::npos);
  CHECK_FALSE(disk.read(0).empty());
}
