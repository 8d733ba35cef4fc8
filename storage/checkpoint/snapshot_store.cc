#include "storage/checkpoint/snapshot_store.h"

#include <utility>

#include "base/check.h"
#include "storage/file_names.h"

namespace holdfast::storage {

/// Tasks on their way to the loop find out by this whether the store is still there.
struct SqliteSnapshotStore::Loopside {
  SqliteCheckpointStore& checkpoints;
  SqliteLogStore& log;
  Poster post;
  std::vector<Callback<void(Result<node::SnapshotFile>)>> makers;  // wait for the copy that is being made

  void made(const Result<node::SnapshotFile>& result) {
    for (auto& done : std::exchange(makers, {})) done(result);
  }
  /// Whoever is told may leave another state in `into` than was loaded, the one before; either takes long to
  /// free. The checkpoint's thread lets go of it, once nobody here holds it any more.
  void end_install(std::shared_ptr<node::CheckpointLoader> into, Installed done, Result<void> result) {
    done(std::move(result));
    done = {};
    if (!checkpoints.stopped())
      checkpoints.run([into = std::move(into)](CheckpointFiles&) mutable { into.reset(); });
  }
};

namespace {

/// Hands a result to its receiver on the loop.
template <typename T>
void answer(const Poster& post, Callback<void(Result<T>)> done, Result<T> result) {
  post([done = std::move(done), result = std::move(result)]() mutable { done(std::move(result)); });
}

}  // namespace

SqliteSnapshotStore::SqliteSnapshotStore(SqliteCheckpointStore& checkpoints, SqliteLogStore& log, Poster post)
    : loopside_(std::make_shared<Loopside>(Loopside{checkpoints, log, std::move(post), {}})) {}

SqliteSnapshotStore::~SqliteSnapshotStore() = default;

void SqliteSnapshotStore::make(Callback<void(Result<node::SnapshotFile>)> done) {
  loopside_->makers.push_back(std::move(done));
  if (loopside_->makers.size() > 1) return;
  auto made = [post = loopside_->post,
               loopside = std::weak_ptr<Loopside>(loopside_)](Result<node::SnapshotFile> result) {
    post([loopside, result = std::move(result)] {
      if (const auto here = loopside.lock()) here->made(result);
    });
  };
  loopside_->checkpoints.verify(
      [made = std::move(made)](CheckpointFiles& files, Result<void> intact) mutable {
        if (!intact) return made(fail(std::move(intact).error()));
        files.copies.want(std::move(made));
      });
}

void SqliteSnapshotStore::read(Index index, std::uint64_t offset, std::size_t most_bytes,
                               Callback<void(Result<Blob>)> done) {
  loopside_->checkpoints.run([index, offset, most_bytes, post = loopside_->post,
                              done = std::move(done)](CheckpointFiles& files) mutable {
    Result<Blob> bytes = files.copies.read(*files.checkpoint, index, offset, most_bytes);
    answer(post, std::move(done), std::move(bytes));
  });
}

void SqliteSnapshotStore::release(Index index) {
  loopside_->checkpoints.run([index](CheckpointFiles& files) { files.copies.release(index); });
}

void SqliteSnapshotStore::begin(node::SnapshotFile file, Callback<void(Result<std::uint64_t>)> next_offset) {
  loopside_->checkpoints.run([file = std::move(file), post = loopside_->post,
                              done = std::move(next_offset)](CheckpointFiles& files) mutable {
    Result<std::uint64_t> next = files.incoming.begin(file);
    answer(post, std::move(done), std::move(next));
  });
}

void SqliteSnapshotStore::write(std::uint64_t offset, Blob bytes,
                                Callback<void(Result<std::uint64_t>)> next_offset) {
  loopside_->checkpoints.run([offset, bytes = std::move(bytes), post = loopside_->post,
                              done = std::move(next_offset)](CheckpointFiles& files) mutable {
    Result<std::uint64_t> next = files.incoming.write(offset, bytes);
    answer(post, std::move(done), std::move(next));
  });
}

void SqliteSnapshotStore::discard() {
  if (loopside_->checkpoints.stopped()) return;  // the next start removes the file
  loopside_->checkpoints.run([](CheckpointFiles& files) { files.incoming.discard(); });
}

void SqliteSnapshotStore::install(raft::Snapshot at, std::shared_ptr<node::CheckpointLoader> into,
                                  Callback<void(Result<void>)> done) {
  node::CheckpointLoader& loader = *into;  // of `end`, which outlives the loading
  auto end = [loopside = std::weak_ptr<Loopside>(loopside_), into = std::move(into),
              done = std::move(done)](Result<void> result) mutable {
    if (const auto here = loopside.lock()) {
      here->end_install(std::move(into), std::move(done), std::move(result));
    }
  };
  auto go_on = [loopside = std::weak_ptr<Loopside>(loopside_), at](Installed installed) mutable {
    const auto here = loopside.lock();
    if (!here || here->log.stopped()) return;  // what was received is a stray
    const std::string file = checkpoint_file_name(at.index);
    // From the commit of this on, the received checkpoint is the member's.
    here->log.install(std::move(at), file, [loopside, installed = std::move(installed)]() mutable {
      const auto still_here = loopside.lock();
      if (!still_here || still_here->checkpoints.stopped())
        return;  // the next start opens the new checkpoint
      still_here->checkpoints.replace([installed = std::move(installed)]() mutable { installed({}); });
    });
  };
  loopside_->checkpoints.run([at = std::move(at), &loader, post = loopside_->post, go_on = std::move(go_on),
                              end = Installed(std::move(end))](CheckpointFiles& files) mutable {
    INVARIANT(!files.next, "one checkpoint is installed at a time");
    Result<std::unique_ptr<CheckpointDatabase>> prepared = files.incoming.prepare(at, loader);
    if (!prepared) {
      post([end = std::move(end), error = prepared.error()]() mutable { end(fail(std::move(error))); });
      return;
    }
    files.next = *std::move(prepared);
    post([go_on = std::move(go_on), end = std::move(end)]() mutable { go_on(std::move(end)); });
  });
}

}  // namespace holdfast::storage
