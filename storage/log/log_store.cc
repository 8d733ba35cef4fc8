#include "storage/log/log_store.h"

#include <algorithm>
#include <utility>

namespace holdfast::storage {
namespace {

// On a full disk, one step of shrinking removes so many rows, and needs about so much space.
constexpr std::size_t kShrinkStepRows = 64;
constexpr std::uint64_t kShrinkStepBytes = 512 << 10;

std::size_t bytes_of(const LogJob& job) {
  std::size_t bytes = 0;
  const auto* write = std::get_if<LogWrite>(&job.what);
  if (write == nullptr) return 0;
  for (const raft::Entry& entry : write->entries) bytes += entry.payload.size();
  return bytes;
}

}  // namespace

Result<std::unique_ptr<SqliteLogStore>> SqliteLogStore::open(LogStoreOptions options) {
  try {
    return std::unique_ptr<SqliteLogStore>(new SqliteLogStore(std::move(options)));
  } catch (const StorageFailure& failure) {
    return fail(failure.to_error());
  }
}

SqliteLogStore::SqliteLogStore(LogStoreOptions options)
    : options_(std::move(options)),
      database_(options_.location),
      watch_(options_.location.files != nullptr ? options_.location.files->watch(options_.location.path)
                                                : nullptr),
      unwatched_(options_.unwatched_bytes),
      random_(options_.seed),
      checkpoint_at_(random_.between(options_.wal_checkpoint_bytes / 2, options_.wal_checkpoint_bytes)),
      identity_(database_.identity()),
      last_addresses_(database_.last_addresses()),
      is_copied_(database_.is_copied()),
      contents_(database_.load()),
      worker_(*this, options_.fatal, options_.runner) {
  count_use();
}

SqliteLogStore::~SqliteLogStore() { stop(); }

Result<void> SqliteLogStore::set_identity(Identity identity,
                                          const std::optional<FirstCheckpoint>& checkpoint) {
  try {
    identity_ = database_.set_identity(std::move(identity), checkpoint);
    if (checkpoint) contents_ = database_.load();
    return {};
  } catch (const StorageFailure& failure) {
    return fail(failure.to_error());
  }
}

/// Whoever was a member when anything was written is on record with its data.
bool SqliteLogStore::is_unwritten() const {
  if (!contents_.entries.empty()) return false;
  if (!contents_.base_membership) return true;
  const std::vector<raft::Member>& voters = contents_.base_membership->voters;
  return std::all_of(voters.begin(), voters.end(),
                     [](const raft::Member& member) { return member.data_id.empty(); });
}

/// This member's newest start in the membership that its own log ends with.
raft::RunId SqliteLogStore::run_on_record() const {
  const raft::Membership* membership = contents_.base_membership ? &*contents_.base_membership : nullptr;
  for (const raft::Entry& entry : contents_.entries)
    if (entry.membership) membership = entry.membership.get();
  if (membership == nullptr) return {};
  for (const auto* side : {&membership->voters, &membership->outgoing_voters, &membership->learners}) {
    for (const raft::Member& member : *side)
      if (member.id == identity_->member) return member.run;
  }
  return {};
}

Result<std::vector<raft::RunId>> SqliteLogStore::add_run(const MemberAddresses& where) {
  try {
    return database_.add_run(where, run_on_record());
  } catch (const StorageFailure& failure) {
    return fail(failure.to_error());
  }
}

void SqliteLogStore::start() { worker_.start(); }
void SqliteLogStore::stop() {
  stopped_ = true;
  worker_.stop();
}

void SqliteLogStore::write(std::optional<raft::HardState> hard_state, std::vector<raft::Entry> entries,
                           Callback<void()> durable) {
  worker_.add(LogJob{LogWrite{hard_state, std::move(entries)}, std::move(durable)});
}

void SqliteLogStore::compact(Index through, Term term, const raft::Membership& at_base) {
  worker_.add(LogJob{LogCompaction{{through, term, at_base}}, {}});
}

void SqliteLogStore::keep_from(Index first) { worker_.add(LogJob{LogKeeping{first}, {}}); }

void SqliteLogStore::read_entries(Index first, std::size_t most_bytes,
                                  Callback<void(std::vector<raft::Entry>)> done) {
  worker_.add(LogJob{LogRead{first, most_bytes, std::move(done)}, {}});
}

void SqliteLogStore::install(raft::Snapshot at, std::string checkpoint_file, Callback<void()> durable) {
  worker_.add(LogJob{LogInstallation{std::move(at), std::move(checkpoint_file)}, std::move(durable)});
}

void SqliteLogStore::carry_out(const LogWrite& write) { database_.write(write.hard_state, write.entries); }

void SqliteLogStore::carry_out(const LogCompaction& compaction) {
  const raft::Snapshot& base = compaction.base;
  database_.compact(base.index, base.term, base.membership);
  // A lagging follower gives way long before this member's disk is full.
  const std::uint64_t kept = database_.kept_bytes();
  if (kept > options_.max_kept_bytes ||
      (kept > 0 && options_.space != nullptr && !options_.space->has_room_beside(kept)))
    database_.release_kept();
}

void SqliteLogStore::carry_out(LogRead& read) {
  std::vector<raft::Entry> entries;
  try {
    entries = database_.read(read.first, read.most_bytes);
  } catch (const StorageFailure& failure) {
    if (!failure.is_damage()) throw;  // the follower gets a snapshot instead
  }
  options_.post(
      [entries = std::move(entries), done = std::move(read.done)]() mutable { done(std::move(entries)); });
}

void SqliteLogStore::carry_out(const LogInstallation& installation) {
  database_.install(installation.base, installation.checkpoint_file);
}

void SqliteLogStore::work(std::deque<LogJob>& jobs) {
  std::vector<LogRead> reads;
  for (LogJob& job : jobs) {
    if (auto* const read = std::get_if<LogRead>(&job.what)) {
      reads.push_back(std::move(*read));
    } else {
      jobs_.push_back(std::move(job));
    }
  }
  jobs.clear();
  looks_since_work_ = 0;
  if (!stalled_) advance();
  for (LogRead& read : reads) carry_out(read);
}

void SqliteLogStore::advance() {
  while (!jobs_.empty()) {
    try {
      complete(commit_group());
    } catch (const DiskFull&) {
      if (options_.space == nullptr) throw;
      database_.rollback();
      if (make_room()) continue;
      stalled_ = true;
      return;
    }
  }
}

/// Returns: how many of the first jobs are durable now.
std::size_t SqliteLogStore::commit_group() {
  std::size_t count = 0;
  std::size_t bytes = 0;
  database_.begin();
  while (count < jobs_.size() && (count == 0 || bytes < options_.commit_bytes)) {
    LogJob& job = jobs_[count++];
    std::visit([this](auto& what) { carry_out(what); }, job.what);
    bytes += bytes_of(job);
  }
  const Instant begun = options_.clock ? options_.clock() : Instant();
  database_.commit();
  if (options_.clock) counters_.commits.add(options_.clock() - begun);
  counters_.bytes.add(bytes);
  unwatched_ += bytes;
  commits_.fetch_add(1, std::memory_order_relaxed);
  return count;
}

/// One message to the loop for the whole group. Not before the commit: if it fails, nothing is completed.
void SqliteLogStore::complete(std::size_t jobs) {
  std::vector<Callback<void()>> completions;
  for (; jobs > 0; --jobs) {
    if (jobs_.front().durable) completions.push_back(std::move(jobs_.front().durable));
    jobs_.pop_front();
  }
  options_.post([completions = std::move(completions)]() mutable {
    for (Callback<void()>& completion : completions) completion();
  });
}

/// Returns: true if it is worth trying again at once.
bool SqliteLogStore::make_room() {
  if (database_.wal_bytes() > 0 && checkpoint_wal(WalCheckpoint::kPassive)) return true;
  return options_.space->give_up_all();
}

Maintenance SqliteLogStore::tidy() {
  const Instant now = options_.clock ? options_.clock() : Instant();
  if (now >= next_file_check_) check_files(now);
  const bool retried = std::exchange(stalled_, false);
  if (retried) advance();
  if (stalled_) return Maintenance::kPollLater;
  verify_if_due();
  if (options_.space == nullptr) {
    checkpoint_wal_if_due();
    return Maintenance::kAll;
  }
  const bool at_rest = looks_since_work_ > 0;
  // Light traffic neither rests nor writes many bytes.
  bool is_short = false;
  if (retried || at_rest || now >= next_space_check_ || unwatched_ >= options_.unwatched_bytes ||
      options_.space->has_news()) {
    unwatched_ = 0;
    next_space_check_ = now + kAskAgain;
    options_.space->look();
    is_short = options_.space->is_short();
  }
  checkpoint_wal_if_due();
  // The first look comes right behind the work, however often there is some.
  if (++looks_since_work_ == 2) count_use();
  const bool is_quiet = looks_since_work_ == kLooksUntilQuiet;
  if (!(is_quiet || is_short) || !shrink(is_quiet)) return Maintenance::kPollLater;
  next_space_check_ = now;
  return Maintenance::kMoreNow;
}

void SqliteLogStore::checkpoint_wal_if_due() {
  // A WAL checkpoint can grow the database file by the size of the write-ahead log. If the write-ahead log
  // took that space first, it could never be reused.
  const std::size_t bytes = database_.wal_bytes();
  const bool is_space_running_out =
      options_.space != nullptr && options_.space->is_short() && !options_.space->has_free(2 * bytes);
  if ((bytes < checkpoint_at_ && !is_space_running_out) || !checkpoint_wal(WalCheckpoint::kPassive)) return;
  checkpoint_at_ = random_.between(options_.wal_checkpoint_bytes / 2, options_.wal_checkpoint_bytes);
  count_use();
}

/// What is written next goes to the beginning of the write-ahead log again. Returns: false if the disk is
/// full and nothing could be given up for it.
bool SqliteLogStore::checkpoint_wal(WalCheckpoint mode) {
  try {
    database_.checkpoint_wal(mode);
    return true;
  } catch (const DiskFull&) {
    // Nothing is lost: the frames are still in the write-ahead log.
    if (options_.space == nullptr) throw;
    return options_.space->give_up_reserve();
  }
}

/// A disk that is short of space cannot wait for a quiet time, which locks and leases may never allow.
/// Returns: true if more steps follow.
bool SqliteLogStore::shrink(bool is_quiet) {
  bool has_more = false;
  try {
    const LogDatabase::Room room = database_.room();
    if (room.free < options_.shrink_from_bytes || room.free < room.used || database_.kept_bytes() > 0)
      return false;
    // Repeated attempts must not take the space that a cleanup needs.
    const std::uint64_t needed = room.used + kShrinkStepBytes;
    if (!is_quiet && needed > room.free_wal && !options_.space->has_free(needed - room.free_wal))
      return false;
    has_more = database_.shrink(options_.space->is_short() ? kShrinkStepRows : SIZE_MAX);
  } catch (const DiskFull&) {
    // It takes space to make space: the file stays as it is, and what was written in vain is given back.
    database_.rollback();
    checkpoint_wal(WalCheckpoint::kTruncate);
  }
  count_use();
  return has_more;
}

/// Also checks the files of the checkpoint, whose thread can be busy for a long time.
void SqliteLogStore::check_files(Instant now) {
  next_file_check_ = now + kAskAgain;
  const auto loss = watch_ ? options_.location.files->find_loss() : std::nullopt;
  if (!loss) return;
  // If only the write-ahead log is gone, a restart would silently forget its entries and votes.
  database_.checkpoint_wal(WalCheckpoint::kPassive);
  throw StorageFailure(Errc::kStorage, *loss);
}

void SqliteLogStore::verify_if_due() {
  if (!verification_.is_due()) return;
  verification_.run([this] {
    verify_from_ = database_.verify(std::exchange(verify_from_, {}), Verification::kSliceBytes);
    return !verify_from_;
  });
}

void SqliteLogStore::count_use() {
  const LogDatabase::Room room = database_.room();
  used_bytes_.store(room.used, std::memory_order_relaxed);
  unused_bytes_.store(room.free, std::memory_order_relaxed);
}

node::StorageUse SqliteLogStore::use() const {
  node::StorageUse use;
  use.log = used_bytes_.load(std::memory_order_relaxed);
  use.unused = unused_bytes_.load(std::memory_order_relaxed);
  return use;
}

void SqliteLogStore::finish() {
  if (stalled_) return;  // what still waits was never acknowledged
  try {
    database_.checkpoint_wal(WalCheckpoint::kTruncate);
  } catch (const DiskFull&) {
    if (options_.space == nullptr) throw;
  }
}

}  // namespace holdfast::storage
