#include "server/backups.h"

#include <atomic>
#include <deque>
#include <string>
#include <utility>

#include "base/check.h"
#include "server/start/write_backup.h"
#include "storage/file_names.h"
#include "storage/worker.h"

namespace holdfast::server {

namespace {

Error stopping() {
  return {Errc::kStopping, "this member is stopping; request the backup from another member", {}};
}

Error no_space_for_backup() {
  return {Errc::kStorage,
          "not enough disk space to create a backup in the data directory; free some space, or use another "
          "member",
          {}};
}

}  // namespace

/// One of them, and its thread.
class Backups::Backup final : private storage::WorkerDuty<Callback<void()>> {
 public:
  Backup(storage::Location file, Callback<void(Result<node::BackupFile>)> done)
      : file_(std::move(file)),
        done_(std::move(done)),
        worker_(*this,
                [](const std::string&) { INVARIANT(false, "what a backup's thread does throws nothing"); },
                {}) {
    worker_.start();
  }
  ~Backup() override {
    break_off();
    worker_.stop();
    storage::remove_backup(file_);
  }

  const storage::Location& file() const { return file_; }
  void run(Callback<void()> task) { worker_.add(std::move(task)); }
  /// Tells whoever wanted it, once.
  void answer(Result<node::BackupFile> made) {
    if (done_) std::exchange(done_, {})(std::move(made));
  }
  /// What is being written ends soon. Thread: any, like that of the next.
  void break_off() { is_broken_off_.store(true, std::memory_order_relaxed); }
  bool is_broken_off() const { return is_broken_off_.load(std::memory_order_relaxed); }

  bool is_retried = false;  ///< Thread: the loop's.

 private:
  void work(std::deque<Callback<void()>>& tasks) override {
    for (Callback<void()>& task : tasks) task();
  }
  storage::Maintenance tidy() override { return storage::Maintenance::kAll; }
  void finish() override {}

  const storage::Location file_;
  Callback<void(Result<node::BackupFile>)> done_;  // the loop's
  std::atomic<bool> is_broken_off_ = false;
  storage::Worker<Callback<void()>> worker_;  // last: its thread ends before the rest goes
};

Backups::Backups(node::Node& node, storage::SqliteCheckpointStore& checkpoints,
                 storage::DataDirectory& directory, const storage::SpaceWatch& space, storage::Poster post)
    : node_(node), checkpoints_(checkpoints), directory_(directory), space_(space), post_(std::move(post)) {}

Backups::~Backups() = default;

void Backups::make(Callback<void(Result<node::BackupFile>)> done) {
  if (stopped_) return done(fail(stopping()));
  if (backups_.size() >= kMost) {
    return done(fail(Errc::kOverloaded, "this member is already creating or sending " +
                                            std::to_string(kMost) +
                                            " backups; wait for one to finish, or use another member"));
  }
  const std::uint64_t id = ++last_id_;
  backups_.emplace(
      id, std::make_unique<Backup>(directory_.checkpoint(storage::backup_file_name(id)), std::move(done)));
  checkpoint(id);
}

void Backups::checkpoint(std::uint64_t id) {
  if (checkpoints_.stopped()) return;
  node_.write_checkpoint(lifetime_.guard([this, id](const Result<void>& written) {
    if (stopped_) return;
    written ? pin(id) : made(id, fail(no_space_for_backup()));
  }));
}

void Backups::pin(std::uint64_t id) {
  if (checkpoints_.stopped()) return;
  checkpoints_.pin(lifetime_.guard([this, id](Result<storage::SnapshotCopies::Pin> pinned) {
    if (!pinned) return made(id, fail(pinned.error()));
    write(id, *std::move(pinned));
  }));
}

void Backups::write(std::uint64_t id, storage::SnapshotCopies::Pin pin) {
  Backup& backup = *backups_.at(id);
  const auto go_on = [this, &backup, pin]() -> Result<void> {
    if (backup.is_broken_off()) return fail(stopping());
    if (pin->is_revoked) return fail(storage::checkpoint_unavailable());
    if (space_.has_room_for_backups()) return {};
    return fail(no_space_for_backup());
  };
  auto written = lifetime_.guard([this, id, pin](Result<node::BackupFile> file) {
    if (!checkpoints_.stopped()) checkpoints_.unpin(pin);
    made(id, std::move(file));
  });
  backup.run([&backup, id, pin, go_on, post = post_, written = std::move(written)]() mutable {
    const auto facts = write_backup({pin->path, "", nullptr}, backup.file(), go_on);
    Result<node::BackupFile> file = fail(storage::checkpoint_unavailable());
    if (facts) {
      file = node::BackupFile{id, facts->size, facts->revision, facts->digest, facts->made};
    } else if (!pin->is_revoked) {  // a file that changes while it is read looks damaged
      file = fail(facts.error());
    }
    post([written = std::move(written), file = std::move(file)]() mutable { written(std::move(file)); });
  });
}

std::string Backups::path(std::uint64_t id) const { return backups_.at(id)->file().path; }

void Backups::made(std::uint64_t id, Result<node::BackupFile> file) {
  const auto found = backups_.find(id);
  if (file) return found->second->answer(std::move(file));
  if (file.error().code == Errc::kCorrupt && !stopped_ && !std::exchange(found->second->is_retried, true)) {
    // Once the store knows of the damage, the next checkpoint writes rows that do not depend on the history.
    return checkpoints_.verify([post = post_, again = lifetime_.guard([this, id] {
      checkpoint(id);
    })](storage::CheckpointFiles&, const Result<void>&) mutable { post(std::move(again)); });
  }
  const auto failed = std::move(found->second);
  backups_.erase(found);
  failed->answer(std::move(file));
}

void Backups::read(std::uint64_t id, std::uint64_t offset, std::size_t most_bytes,
                   Callback<void(Result<Blob>)> done) {
  const auto found = backups_.find(id);
  if (found == backups_.end()) {
    return done(fail(Errc::kInvalidArgument, "the backup is no longer available; request a new one"));
  }
  Backup& backup = *found->second;
  backup.run([&backup, offset, most_bytes, post = post_, done = std::move(done)]() mutable {
    post([done = std::move(done),
          bytes = storage::read_backup_piece(backup.file(), offset, most_bytes)]() mutable {
      done(std::move(bytes));
    });
  });
}

/// Its thread removes the file: for a large one that takes a while.
void Backups::release(std::uint64_t id) {
  const auto found = backups_.find(id);
  if (found == backups_.end()) return;
  Backup& backup = *found->second;
  backup.run([&backup, post = post_, gone = lifetime_.guard([this, id] { backups_.erase(id); })]() mutable {
    storage::remove_backup(backup.file());
    post(std::move(gone));
  });
}

void Backups::stop() {
  if (std::exchange(stopped_, true)) return;
  for (const auto& [id, backup] : backups_) {
    backup->break_off();
    backup->answer(fail(stopping()));
  }
}

}  // namespace holdfast::server
