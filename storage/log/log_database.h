#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "raft/types.h"
#include "storage/identity.h"
#include "storage/log/doubt_file.h"
#include "storage/log/log_state.h"
#include "storage/log/log_table.h"
#include "storage/log/run_table.h"
#include "storage/sqlite/database.h"

namespace holdfast::storage {

/// What a member finds in its log when it starts.
struct LogContents {
  raft::HardState hard_state;
  Index base_index;  ///< the last compacted or installed entry; zero if none
  Term base_term;
  std::optional<raft::Membership> base_membership;  ///< none if base_index is zero: the founding one
  std::string checkpoint_file;  ///< the checkpoint that belongs to the log; empty: the one of the first boot
  std::vector<raft::Entry> entries;  ///< those behind it, without a gap
};

/// What the log of a founder begins with, if its cluster is founded with a backup.
struct FirstCheckpoint {
  Index applied;     ///< of the backup: the log begins behind this entry, in the first term
  std::string file;  ///< its name in the data directory
};

/// The Raft log, term and vote, and the identity of the data directory, in one SQLite database.
/// Layout and crash story: docs/internals/formats/log.md. Thread: one at a time. Every call may throw
/// StorageFailure; after that the object is not to be used again.
class LogDatabase {
 public:
  /// Opens or creates.
  explicit LogDatabase(const Location& location);
  ~LogDatabase();
  LogDatabase(const LogDatabase&) = delete;
  LogDatabase& operator=(const LogDatabase&) = delete;

  /// Nothing until set_identity() at the first boot.
  std::optional<Identity> identity();
  /// Durable when it returns, with the log's beginning if there is an `checkpoint`. `identity.data_id` is
  /// ignored. Requires: load() was called. Returns: the identity with its new data id.
  Identity set_identity(Identity identity, const std::optional<FirstCheckpoint>& checkpoint = {});

  /// The process starts: see raft/older_copies.h. Durable when it returns. Returns: the starts that this
  /// directory remembers, the new one last.
  std::vector<raft::RunId> add_run(const MemberAddresses& where, raft::RunId on_record = {});
  /// See storage/log/run_table.h.
  bool is_copied() { return storage::is_copied(*connection_); }
  /// Where the process before was; nothing if that is not known.
  std::optional<MemberAddresses> last_addresses();

  /// Reads everything and checks the chain. Required once, before the first transaction.
  LogContents load();

  /// One durable step: begin, any writes and compactions in their order, commit.
  void begin();
  /// Entries are consecutive and replace the stored log from the first one's index on. Those at or below the
  /// base, which an installed checkpoint has overtaken, are left out.
  /// Requires: the first follows a stored entry or the base.
  void write(const std::optional<raft::HardState>& hard_state, const std::vector<raft::Entry>& entries);
  /// Entries up to `through` no longer count; new ones take their place in the file.
  void compact(Index through, Term term, const raft::Membership& at_base);
  /// The checkpoint in `checkpoint_file`, received from another member, takes the place of everything up to
  /// `at`. What lies behind stays if the log holds the entry `at` itself; else all of it goes. Requires:
  /// above the base.
  void install(const raft::Snapshot& at, const std::string& checkpoint_file);
  /// As node::LogStore::keep_from(). The stored base moves as usual, but new packs do not overwrite the kept
  /// packs. A restart therefore finds nothing unusual.
  void keep_from(Index first);
  std::uint64_t kept_bytes() const { return table_->bytes_below(state_.base_pack); }
  void release_kept();
  /// As node::LogStore::read_entries(). Throws: StorageFailure with kCorrupt, after which the object stays
  /// usable. Requires: no transaction.
  std::vector<raft::Entry> read(Index first, std::size_t most_bytes);
  /// Durability: what was written since begin() survives power loss when this returns.
  void commit();
  /// Drops what was written since begin(), if anything; after DiskFull. Everything stands as it is stored.
  void rollback();

  /// Reads about `most_bytes` of the log again and checks them. A pass starts with `from` zero.
  /// Returns: where to continue, or zero at the end. Throws: StorageFailure with kCorrupt, after which the
  /// object stays usable. Requires: no transaction.
  Index verify(Index from, std::size_t most_bytes);

  /// Of frames that a checkpoint would move.
  std::size_t wal_bytes() const {
    return static_cast<std::size_t>(connection_->wal_frames()) * frame_bytes(kLogPageBytes);
  }
  /// Moves them into the database file, and marks before what the file must then hold.
  /// Requires: no transaction.
  void checkpoint_wal(WalCheckpoint mode);

  /// What its files occupy without holding anything, in bytes, and what they hold.
  struct Room {
    std::uint64_t free = 0;
    std::uint64_t used = 0;
    std::uint64_t free_wal = 0;  ///< the part of `free` that the next commits overwrite
  };
  Room room();
  /// Gives the file system back what is free, for good. Cost: a copy of what is used, in memory too.
  /// Removing a free row takes a page of the write-ahead log, so one call removes at most `most_rows`.
  /// Requires: no transaction. Returns: true if another call is needed.
  bool shrink(std::size_t most_rows = SIZE_MAX);
  /// What it holds: storage::write_copy(). Requires: no transaction.
  void write_copy(const std::string& path);

 private:
  void require_tables_named();
  std::vector<raft::Entry> read_entries();
  void unpack(const LogPack& pack, Index first, std::vector<raft::Entry>& entries) const;
  void release_packs();
  void take_payload(raft::Entry& entry, std::string_view payload) const;
  void require_marked(const std::vector<raft::Entry>& entries) const;

  void write_entries(const std::vector<raft::Entry>& entries);
  /// Returns: how many of them, from the first on, have no place above the base.
  std::size_t entries_overtaken(const std::vector<raft::Entry>& entries) const;
  void pack(const raft::Entry& entry, std::string_view payload);
  void store_pack();
  void end_pack();
  void drop_pack();
  void cut_from(Index first);
  void forget_marked_from(Index first);
  void renew_mark();

  /// Requires: `index` is above the base, and stored.
  LogPack pack_with(Index index);
  std::uint32_t chain_before(const LogPack& pack);
  void set_base(Index at, const LogPack& holding_it);

  DoubtFile doubt_;
  bool settles_doubt_ = false;  // the open transaction does
  std::unique_ptr<Connection> connection_;
  std::unique_ptr<LogStateTable> state_table_;
  std::unique_ptr<LogMarkTable> mark_table_;
  std::unique_ptr<LogTable> table_;
  std::optional<Transaction> transaction_;
  // As of the last write, committed or not: a transaction that fails is the last one.
  LogState state_;
  LogMark mark_;
  Index last_index_;
  std::uint32_t last_chain_ = 0;  // of the pack before `pack_`
  Index keep_from_{UINT64_MAX};
  // The base's pack, and the chain before that pack, when nothing was kept.
  Index oldest_pack_;
  std::uint32_t oldest_chain_ = 0;
  LogPack pack_;  // being filled, from transaction to transaction; its `last` is stored
};

}  // namespace holdfast::storage
