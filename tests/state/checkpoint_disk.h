#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "state/machine.h"
#include "state/row_codec.h"
#include "state/rows.h"
#include "tests/catch.h"

namespace holdfast::state {

/// What storage keeps: the rows of each table by primary key, and the history's packs.
struct CheckpointDisk {
  std::map<std::pair<std::size_t, std::vector<std::string>>, Row> rows;
  std::vector<HistoryPack> packs;
  std::map<ValueId, Blob> values;

  static std::string text_of(const Cell& cell) {
    if (const auto* number = std::get_if<std::int64_t>(&cell)) return std::to_string(*number);
    if (const auto* text = std::get_if<std::string>(&cell)) return *text;
    return std::string(std::get<Blob>(cell).view());
  }
  void write(const std::vector<RowChange>& changes) {
    for (const RowChange& change : changes) {
      const TableDescription& table = table_descriptions().at(change.table);
      REQUIRE(change.cells.size() == (change.removed ? table.key_columns : table.columns.size()));
      if (change.value.id != 0) REQUIRE(values.emplace(change.value.id, change.value.bytes).second);
      std::vector<std::string> key;
      for (std::size_t i = 0; i < table.key_columns; ++i) key.push_back(text_of(change.cells[i]));
      if (change.removed) {
        const bool was_there = rows.erase({change.table, key}) == 1;
        REQUIRE((was_there || change.table == kConfigTable));
      } else {
        rows[{change.table, key}] = change.cells;
      }
    }
  }
  std::size_t rows_of(std::string_view name) const {
    std::size_t count = 0;
    for (const auto& [key, row] : rows) count += table_descriptions()[key.first].name == name;
    return count;
  }
  void load_into(Machine& machine) const {
    // Against the order of the keys, since any order must do.
    for (auto row = rows.rbegin(); row != rows.rend(); ++row) {
      const auto loaded = machine.load(row->first.first, row->second);
      INFO((loaded ? "" : loaded.error().message));
      REQUIRE(loaded);
    }
    for (const HistoryPack& pack : packs) {
      if (pack.last < machine.history_wanted()) continue;
      REQUIRE(machine.load_history(encode_history(pack.changes, pack.range_ends)));
    }
    REQUIRE(machine.finish_loading(reader()));
  }
  ValueReader reader() const {
    return [this](ValueId id) { return values.at(id); };
  }
};

inline void check_equal(const auth::AuthTable& a, const auth::AuthTable& b) {
  CHECK((a.mode() == b.mode() && a.revision() == b.revision() && a.roles() == b.roles()));
  CHECK(a.revocations().all() == b.revocations().all());
  CHECK(std::equal(a.users().begin(), a.users().end(), b.users().begin(), b.users().end(),
                   [](const auto& x, const auto& y) {
                     return x.first == y.first && x.second.name == y.second.name &&
                            x.second.password_hash == y.second.password_hash &&
                            x.second.roles == y.second.roles && x.second.names == y.second.names;
                   }));
  CHECK(std::equal(a.tokens().begin(), a.tokens().end(), b.tokens().begin(), b.tokens().end(),
                   [](const auto& x, const auto& y) {
                     return x.first == y.first && x.second.user == y.second.user &&
                            x.second.lease == y.second.lease && x.second.ends == y.second.ends;
                   }));
}

/// Compares the records, and the lookups that are derived from them.
inline void check_equal(const catalog::CatalogTable& a, const catalog::CatalogTable& b) {
  const auto same_records = [](const auto& first, const auto& second) {
    return std::ranges::equal(first.all(), second.all(), [](const auto& x, const auto& y) {
      return x.first == y.first && *x.second == *y.second;
    });
  };
  CHECK(same_records(a.rows().nodes, b.rows().nodes));
  CHECK(same_records(a.rows().services, b.rows().services));
  CHECK(same_records(a.rows().checks, b.rows().checks));
  CHECK(same_records(a.rows().sessions, b.rows().sessions));
  CHECK(a.rows().indexes.all() == b.rows().indexes.all());
  CHECK(a.memory_bytes() == b.memory_bytes());
  REQUIRE((a.next_deadline() == nullptr) == (b.next_deadline() == nullptr));
  if (a.next_deadline() != nullptr) CHECK((*a.next_deadline() == *b.next_deadline()));
  CHECK(std::ranges::equal(a.all_failing(), b.all_failing(), [](const auto& x, const auto& y) {
    return x.first == y.first && x.second.unreachable == y.second.unreachable &&
           x.second.unlisted == y.second.unlisted && x.second.has_passing == y.second.has_passing &&
           x.second.fails_open == y.second.fails_open;
  }));
  for (const auto& [key, check] : a.rows().checks.all()) CHECK(a.sessions_of(key) == b.sessions_of(key));
  for (const auto& [key, service] : a.rows().services.all()) {
    CHECK(a.checks_of(key).size() == b.checks_of(key).size());
    const std::string address = service->address.empty() ? a.node(key.first)->address : service->address;
    CHECK(a.unlisted_at(address, service->port) == b.unlisted_at(address, service->port));
  }
}

inline void check_equal(const Machine& a, const Machine& b) {
  check_equal(a.auth(), b.auth());
  check_equal(a.catalog(), b.catalog());
  REQUIRE(a.tables().quotas.all() == b.tables().quotas.all());
  for (const auto& [name, quota] : a.tables().quotas.all())
    CHECK(used_bytes(a.tables(), quota) == used_bytes(b.tables(), quota));
  CHECK(a.tables().rules.all() == b.tables().rules.all());
  for (const auto& [scope, rule] : a.tables().rules.all())
    CHECK(a.tables().rules.protects(scope.begin) == b.tables().rules.protects(scope.begin));
  CHECK(a.tables().lock_delays.rows().all() == b.tables().lock_delays.rows().all());
  CHECK(a.tables().timeline.rows().events.all() == b.tables().timeline.rows().events.all());
  CHECK(a.tables().timeline.rows().gaps.all() == b.tables().timeline.rows().gaps.all());
  CHECK(a.tables().timeline.rows().members.all() == b.tables().timeline.rows().members.all());
  CHECK(a.tables().timeline.lost() == b.tables().timeline.lost());
  CHECK(a.tables().timeline.max_bytes() == b.tables().timeline.max_bytes());
  for (const auto& [id, session] : a.catalog().rows().sessions.all()) {
    const auto* const first = a.config().held_by(id);
    const auto* const second = b.config().held_by(id);
    CHECK((first != nullptr && second != nullptr ? *first == *second : first == second));
  }
  CHECK(a.applied() == b.applied());
  CHECK(a.revision() == b.revision());
  CHECK(a.time() == b.time());
  CHECK(a.digest() == b.digest());
  CHECK(a.leases().all() == b.leases().all());
  CHECK(a.leases().ending() == b.leases().ending());
  CHECK(a.config().all() == b.config().all());
  CHECK(a.config().by_lease() == b.config().by_lease());
  CHECK(a.registry().all() == b.registry().all());
  CHECK(a.registry().services() == b.registry().services());
  CHECK(a.registry().by_lease() == b.registry().by_lease());
  for (const bool has_routing : {false, true})
    CHECK(a.registry().next_deadline(has_routing) == b.registry().next_deadline(has_routing));
  CHECK(a.registry().marks().flags() == b.registry().marks().flags());
  CHECK(a.registry().marks().departures() == b.registry().marks().departures());
  CHECK(a.locks().all() == b.locks().all());
  CHECK(a.locks().paused_until() == b.locks().paused_until());
  CHECK(a.tables().lock_ttl.value() == b.tables().lock_ttl.value());
  CHECK(a.locks().by_lease() == b.locks().by_lease());
  CHECK(a.locks().runs().all() == b.locks().runs().all());
  CHECK(a.locks().past().all() == b.locks().past().all());
  CHECK(a.locks().held() == b.locks().held());
  CHECK(a.locks().last_token() == b.locks().last_token());
  CHECK(a.locks().next_deadline() == b.locks().next_deadline());
  CHECK(a.locks().next_wall_deadline() == b.locks().next_wall_deadline());
  CHECK(a.members() == b.members());
  CHECK(a.epochs().all() == b.epochs().all());
  CHECK(a.first_watchable() == b.first_watchable());
  CHECK(a.config_revision() == b.config_revision());
  CHECK(a.history_marks().all() == b.history_marks().all());
  CHECK(a.history_marks().end() == b.history_marks().end());
  CHECK(a.is_history_limited() == b.is_history_limited());
  CHECK(a.backup_made() == b.backup_made());
}

/// Takes a checkpoint in small slices, with commands in between; `most` rows of the configuration at most.
/// Returns: where the checkpoint stands.
template <typename Between>
Index take_checkpoint(Machine& machine, CheckpointDisk& disk, std::size_t slice, const Between& between,
                      Machine::Walk walk = Machine::Walk::kLast, std::size_t most = 1'000'000) {
  std::size_t walked = 0;
  for (bool walks = machine.walk_config(walk); walks && walked < most; walks = machine.is_walking_config()) {
    const auto rows = machine.take_config_rows(slice);
    disk.write(rows);
    walked += rows.size();
    between();
  }
  const Index frozen = machine.freeze();
  for (auto rows = machine.take_rows(slice); !rows.empty(); rows = machine.take_rows(slice)) {
    disk.write(rows);
    between();
  }
  for (auto packs = machine.take_history(1); !packs.empty(); packs = machine.take_history(1)) {
    disk.packs.insert(disk.packs.end(), packs.begin(), packs.end());
    for (const LargeValue& value : packs.front().values)
      REQUIRE(disk.values.emplace(value.id, value.bytes).second);
    between();
  }
  machine.checkpoint_durable(0);
  // As storage does from here on.
  std::erase_if(disk.packs, [&](const HistoryPack& pack) {
    if (pack.last >= machine.history_needed()) return false;
    for (const ReplacedValue& value : pack.replaced) REQUIRE(disk.values.erase(value.id) == 1);
    return true;
  });
  return frozen;
}

}  // namespace holdfast::state
