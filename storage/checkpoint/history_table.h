#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "node/ports/checkpoint_store.h"
#include "storage/sqlite/sqlite.h"

namespace holdfast::storage {

/// Table `history` of a checkpoint: packs of changes that are added at its end and removed at its beginning.
/// Which one was removed last is in table `history_start`, so that a pack that is missing for another reason
/// is noticed. Layout: docs/internals/formats/log.md, "state.db". Throws: StorageFailure.
class HistoryTable {
 public:
  /// `last`: the last revision that the checkpoint says there was. Throws: StorageFailure, if another one
  /// was.
  HistoryTable(Connection& connection, Revision last);

  /// Requires: a transaction. `previous`: the last revision before it, whether its pack is there or not.
  void add(Revision previous, const node::HistoryRow& row);
  /// As node::CheckpointStore::read_history, of what is committed: up to `last`.
  std::vector<node::HistoryRow> read(Revision from, Revision last, std::size_t most_bytes);

  /// Where the damage ends that has made read() fail at `from`: before the next pack, or else at `last`.
  Revision end_of_damage(Revision from, Revision last);

  /// Removes packs that end below `first`, the oldest first, of about `most_bytes` in all, but at least one.
  /// Requires: a transaction. Returns: the bytes removed; zero if there was none.
  std::uint64_t drop(Revision first, std::size_t most_bytes);
  /// The last revision of the last pack that was removed; zero if none was.
  Revision dropped() const { return extent_.dropped; }
  void committed() { committed_extent_.reset(); }
  void rolled_back();

  /// About what the packs occupy that begin below `first`, or less, if they are very many.
  std::uint64_t bytes_below(Revision first);

  /// Goes on counting what the packs up to `last` occupy: so many more of them at most. Returns: true if
  /// there are more.
  bool count(Revision last, std::size_t most_packs);
  /// What was counted, in bytes of the file.
  std::uint64_t bytes() const { return extent_.bytes; }

 private:
  [[noreturn]] void damaged(const std::string& what) const;
  void read_start();
  void write_start(Revision dropped);

  Connection& connection_;
  Statement add_, read_, oldest_, remove_, sizes_;
  struct Extent {
    Revision dropped;
    Revision counted;  // the last revision of the last pack that was counted
    std::uint64_t bytes = 0;
  };
  Extent extent_;
  std::optional<Extent> committed_extent_;  // set while the open transaction has removed packs
};

}  // namespace holdfast::storage
