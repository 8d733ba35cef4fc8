#include "tests/fuzz/machine_check.h"

#include <algorithm>

#include "base/check.h"
#include "tests/state/rows_of_checkpoint.h"

namespace holdfast::fuzz {

void go_on(state::Machine& machine) {
  const auto apply = [&machine](state::Operation operation) {
    const auto bytes = state::encode({{}, machine.time(), std::move(operation)});
    INVARIANT(bytes, "a small command can be encoded");
    static_cast<void>(machine.apply(machine.applied().next(), *bytes));
  };
  apply(state::ExpireChecks{});
  state::EndLeases end;
  for (const auto& [id, lease] : machine.leases().all()) end.leases.push_back(id);
  apply(std::move(end));
  apply(state::GrantLease{milliseconds(1000)});
  lock::Acquire acquire;
  acquire.lock = "deploy";
  acquire.lease = LeaseId(machine.applied().value());
  apply(acquire);
  apply(config::Put{"/z", Blob("z"), {}, {}});
  apply(config::Delete{config::KeyRange::prefix(""), {}});
}

std::vector<RowChange> checkpoint_of(state::Machine& machine) {
  std::vector<RowChange> rows = state::rows_of_checkpoint(machine);
  for (auto packs = machine.take_history(2); !packs.empty(); packs = machine.take_history(2)) {
    for (const state::HistoryPack& pack : packs) {
      INVARIANT(state::decode_history(state::encode_history(pack.changes)), "a pack of history can be read");
    }
  }
  return rows;
}

void check_checkpoint(state::Machine& machine) {
  state::Machine loaded;
  for (const RowChange& row : checkpoint_of(machine)) {
    if (row.removed) continue;  // of a key that came and went
    INVARIANT(loaded.load(row.table, row.cells), "a row that was written can be read");
  }
  const auto read_value = [&machine](ValueId id) {
    const auto& keys = machine.config().all();
    const auto key = std::ranges::find(keys, id, [](const auto& row) { return row.second.now.value_id(); });
    INVARIANT(key != keys.end(), "a row refers to the value of its key");
    return key->second.now.shared_value();
  };
  INVARIANT(loaded.finish_loading(read_value), "a checkpoint that was written can be loaded");
  INVARIANT(loaded.digest() == machine.digest(), "a checkpoint keeps the digest");
  go_on(machine);
  go_on(loaded);
  INVARIANT(loaded.digest() == machine.digest(),
            "a machine from a checkpoint goes on like the one that wrote it");
}

}  // namespace holdfast::fuzz
