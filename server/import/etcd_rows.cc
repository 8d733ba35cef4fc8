#include "server/import/etcd_rows.h"

#include <string>
#include <utility>
#include <vector>

#include "rpc/protocols/etcd/api/mvcc.pb.h"
#include "state/feature_level.h"
#include "state/operations/begin_restored.h"
#include "state/row_codec.h"

namespace holdfast::server {

namespace {

template <typename Key, typename Value>
RowChange imported_row(std::size_t table, Key key, const Value& value) {
  RowChange row{table, false, {}};
  state::add_key(row.cells, std::move(key));
  state::add_cells(row.cells, value);
  return row;
}

Result<RowChange> key_row(const std::string& name, const EtcdContents::Key& key, const ReadExtent& read,
                          ValueId& last_value_id) {
  const auto bytes = read(key.record);
  if (!bytes) return fail(bytes.error());
  mvccpb::KeyValue stored;
  if (!stored.ParseFromString(*bytes)) return damaged_snapshot("a key cannot be parsed");
  const config::KeyValue::Numbers numbers{Revision(static_cast<std::uint64_t>(stored.create_revision())),
                                          Revision(static_cast<std::uint64_t>(stored.mod_revision())),
                                          static_cast<std::uint64_t>(stored.version()), key.lease};
  const ValueId id = stored.value().size() >= config::ConfigTable::kLargeValueBytes ? ++last_value_id : 0;
  const config::KeyValue put = config::KeyValue::put(name, stored.value(), numbers, {}, {}, id);
  RowChange row = imported_row(state::kConfigTable, name, put);
  if (id != 0) row.value = {id, put.shared_value()};
  return row;
}

/// Any other time than kEtcdSnapshotTime causes the lock pause, and lets the tokens follow a raised revision.
std::uint64_t backup_time_of(const EtcdContents& contents) {
  if (contents.embedded) return contents.embedded->facts.made;
  return state::kEtcdSnapshotTime + (contents.is_recovery ? 1 : 0);
}

/// Ref: docs/internals/formats/image.md
std::vector<std::pair<std::string, std::uint64_t>> imported_meta(const EtcdContents& contents,
                                                                 std::uint64_t digest,
                                                                 ValueId last_value_id) {
  const std::uint64_t revision = contents.revision.value();
  return {{"applied_index", kImportedIndex.value()},
          {"auth_mode", static_cast<std::uint64_t>(contents.auth.mode())},
          {"auth_revision", contents.auth.revision()},
          {"backup_made", backup_time_of(contents)},
          {"cluster_time_ms", 0},
          {"config_revision", revision},
          {"config_rows", contents.keys.size()},
          {"config_rows_revision", revision},
          {"digest", digest},
          {"feature_level", state::level::kLargeValues},
          {"format_version", 2},
          {"history_first_revision", revision + 1},
          {"history_limited", 1},
          {"last_token", contents.embedded ? contents.embedded->last_token : 0},
          {"last_value_id", last_value_id},
          {"revision", revision}};
}

}  // namespace

Result<void> produce_etcd_rows(const EtcdContents& contents, std::uint64_t digest,
                               const std::function<Result<void>(RowChange)>& add) {
  ValueId last_value_id = 0;
  for (const auto& [name, key] : contents.keys) {
    auto row = key_row(name, key, contents.read, last_value_id);
    if (!row) return fail(row.error());
    if (auto added = add(*std::move(row)); !added) return added;
  }
  Result<void> added;
  const auto add_row = [&](std::size_t table, const auto& key, const auto& value) {
    if (added) added = add(imported_row(table, key, value));
  };
  for (const auto& [id, ttl] : contents.lease_ttls)
    add_row(state::kLeasesTable, id, lease::Lease{.id = id, .ttl = ttl, .chosen = true});
  for (const auto& [name, rights] : contents.auth.roles()) add_row(state::kRolesTable, name, rights);
  for (const auto& [id, user] : contents.auth.users()) add_row(state::kUsersTable, id, user);
  for (const auto& [name, value] : imported_meta(contents, digest, last_value_id))
    add_row(state::kMetaTable, name, value);
  return added;
}

}  // namespace holdfast::server
