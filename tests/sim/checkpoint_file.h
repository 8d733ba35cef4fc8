#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/rows.h"
#include "node/ports/checkpoint_store.h"
#include "state/machine.h"

namespace holdfast::sim {

struct StoredCheckpoint {
  std::map<std::string, std::pair<std::size_t, Row>> rows;  // by table and key
  std::map<Revision, node::HistoryRow> history;             // by first revision
  std::map<ValueId, Blob> values;
  std::map<Revision, std::vector<ReplacedValue>> replaced;  // by the last revision of their pack
  Index applied;
  Revision dropped;  ///< the last revision of the history that was removed; zero: none was
};

void change_row(StoredCheckpoint& checkpoint, RowChange change);
void add_pack(StoredCheckpoint& checkpoint, const node::HistoryPack& pack);
/// Also removes the values that the pack has replaced. Requires: a pack.
void drop_oldest_pack(StoredCheckpoint& checkpoint);
/// Zero if the row refers to no large value.
ValueId value_id_of(std::size_t table, const Row& row);
/// Valid while `checkpoint` is.
ValueReader values_of(const StoredCheckpoint& checkpoint);
/// The machine that a start makes of it. Errors: kCorrupt.
Result<std::unique_ptr<state::Machine>> load(const StoredCheckpoint& checkpoint);

/// A checkpoint as one file, so that members can send it to each other in pieces.
std::string to_file(const StoredCheckpoint& checkpoint);
/// Errors: kCorrupt.
Result<StoredCheckpoint> from_file(std::string_view bytes);
std::string digest_of(std::string_view file);

}  // namespace holdfast::sim
