#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/seeded_bug.h"
#include "schema/fields.h"
#include "state/catalog_codec.h"
#include "state/machine_impl.h"
#include "state/row_codec.h"
#include "state/rows.h"

namespace holdfast::state {

namespace {

// 1: the rows of the configuration lack nothing.
constexpr std::uint64_t kCheckpointFormat = 2;

// So few changed keys are brought up by name with the next image.
constexpr std::size_t kFewChanges = 1024;
// At rest a walk over the whole table pays once there was a change for so many of its rows.
constexpr std::size_t kRowsPerChangeAtRest = 8;
// Under load it pays once so many changes came for each row, and never before so many: to make them once more
// at a start takes less time than to load as many rows.
constexpr std::size_t kChangesPerRowUnderLoad = 2;
constexpr std::size_t kLeastUnderLoad = 1 << 18;
// Whatever the table's size, a start is to make no more of them once more than have so many bytes.
constexpr std::size_t kMaxStaleBytes = 1 << 30;
// Nor is so much history to stay, under load, for no other reason than that rows lack it. A large state may
// hold half of its size, because each walk rewrites most of its pages.
constexpr std::size_t kMostHeldBytes = 64 << 20;
// What more of them lack is left to the next start, which takes about as long for it as a walk.
constexpr std::size_t kMostLast = 100'000;
constexpr std::size_t kMigratedSliceBytes = 256 << 10;

/// Of so many rows: from which lag on a walk over all of them pays.
std::size_t least_lag(Machine::Walk walk, std::size_t rows) {
  switch (walk) {
    case Machine::Walk::kUnderLoad:
      return std::max(kChangesPerRowUnderLoad * rows, kLeastUnderLoad);
    case Machine::Walk::kAtIntervals:
      return rows;
    case Machine::Walk::kAtRest:
      return rows / kRowsPerChangeAtRest;
    case Machine::Walk::kLast:
    case Machine::Walk::kAll:
      break;
  }
  return 1;
}

template <typename Key, typename Value>
RowChange row_change(std::size_t table, Key key, const std::optional<Value>& value) {
  RowChange change{table, !value, {}};
  change.cells.reserve(table_descriptions()[table].columns.size());
  add_key(change.cells, std::move(key));
  if (value) add_cells(change.cells, *value);
  return change;
}

template <typename Taken>
void append(std::vector<RowChange>& rows, std::size_t table, std::vector<Taken> taken) {
  for (auto& [key, value] : taken) rows.push_back(row_change(table, std::move(key), value));
}

/// A row takes more memory than its record, so each row is encoded only when it is needed.
template <typename Record, typename Encode>
RowSource source_of(std::vector<Record> records, Encode encode) {
  return [records = std::move(records), encode](const auto& add) -> Result<void> {
    for (const Record& record : records) {
      if (auto added = add(encode(record)); !added) return added;
    }
    return {};
  };
}

template <typename Key, typename Value>
RowSource copy_table(std::size_t table, std::vector<std::pair<Key, std::optional<Value>>> rows) {
  return source_of(std::move(rows),
                   [table](const auto& row) { return row_change(table, row.first, row.second); });
}

template <typename Key, typename Value>
RowSource copy_table(std::size_t table, const std::map<Key, Value, std::less<>>& rows) {
  return copy_table(table, std::vector<std::pair<Key, std::optional<Value>>>(rows.begin(), rows.end()));
}

RowSource copy_keys(const config::ConfigTable& config) {
  std::vector<config::KeyValue> keys;
  keys.reserve(config.all().size());
  for (const auto& [key, row] : config.all()) keys.push_back(row.now);
  return source_of(std::move(keys), [](const config::KeyValue& key) {
    RowChange row = row_change(kConfigTable, std::string(key.key()), std::optional(key));
    if (key.value_id() != 0) row.value = {key.value_id(), key.shared_value()};
    return row;
  });
}

void copy_claims(const lock::LockTable& locks, std::vector<RowSource>& copies) {
  std::vector<ChangedRows<lock::ClaimKey, lock::Holder>::Taken> holders;
  std::vector<ChangedRows<lock::ClaimKey, lock::Waiter>::Taken> waiters;
  for (const auto& [name, claims] : locks.all()) {
    for (const auto* part : {&claims.holders, &claims.lost}) {
      for (const auto& [token, holder] : *part)
        holders.emplace_back(lock::ClaimKey(name, token.value()), holder);
    }
    for (const auto& [ticket, waiter] : claims.queue.waiters())
      waiters.emplace_back(lock::ClaimKey(name, ticket), waiter);
  }
  copies.push_back(copy_table(kLockHoldersTable, std::move(holders)));
  copies.push_back(copy_table(kLockWaitersTable, std::move(waiters)));
}

void load_registry(registry::RegistryTable& registry, std::size_t table, RowReader& read) {
  std::string service = read.text();
  std::string id = read.text();
  if (table == kInstancesTable) return registry.load(std::move(service), read_instance(read, std::move(id)));
  registry::InstanceKey key(std::move(service), std::move(id));
  if (table == kMaintenanceTable) return registry.marks().load(std::move(key), read_flag(read));
  registry.marks().load(std::move(key), read_departure(read));
}

void load_auth(auth::AuthTable& auth, std::size_t table, RowReader& read) {
  if (table == kUsersTable || table == kRevocationsTable) {
    const UserId id(read.number());
    return table == kUsersTable ? auth.load(id, read_user(read))
                                : auth.revocations().load(id, read_revocations(read));
  }
  const std::string key = read.text();
  table == kRolesTable ? auth.load(key, read_role(read)) : auth.load(key, read_token(read));
}

void load_locks(lock::LockTable& locks, std::size_t table, RowReader& read) {
  if (table == kPastHoldersTable) {
    const std::uint64_t number = read.number();
    return locks.past().load(number, read_past_holder(read));
  }
  const std::string lock = read.text();
  if (table == kLockRunsTable) {
    const lock::RunKey key(lock, read.text());
    return locks.runs().load(key, read_run(read));
  }
  const std::uint64_t number = read.number();
  const auto checked = [&](auto claim) {
    if (locks.claim_of(lock, claim.lease) != nullptr) read.fail_with("a lease has two claims on one lock");
    return claim;
  };
  if (table == kLockHoldersTable) return locks.load_holder(lock, checked(read_holder(read, Token(number))));
  locks.load_waiter(lock, checked(read_waiter(read, number)));
}

void load_catalog(Tables& tables, std::size_t table, RowReader& read) {
  catalog::CatalogTable::Rows& rows = tables.catalog.rows();
  if (table == kCatalogSessionsTable) {
    const LeaseId id(read.number());
    return rows.sessions.load(id, read_catalog_session(read));
  }
  const std::string name = read.text();
  if (table == kCatalogNodesTable) return rows.nodes.load(name, read_catalog_node(read));
  if (table == kCatalogIndexesTable) return rows.indexes.load(name, Revision(read.number()));
  if (table == kLockDelaysTable) return tables.lock_delays.load(name, read.time());
  const catalog::Key key(name, read.text());
  if (table == kCatalogServicesTable) return rows.services.load(key, read_catalog_service(read));
  rows.checks.load(key, read_catalog_check(read));
}

void load_timeline(timeline::Timeline::Rows& rows, std::size_t table, RowReader& read) {
  const std::uint64_t number = read.number();
  if (table == kEventsTable) return rows.events.load(number, read_event(read));
  std::string name = read.text();
  if (table == kEventMembersTable)
    return rows.members.load(MemberId(number), {std::move(name), read.number() != 0, read.time()});
  rows.gaps.load({static_cast<timeline::Group>(number), std::move(name)}, read.time());
}

void load_tracked(Tables& tables, std::size_t table, RowReader& read) {
  if (table < kEventsTable) return load_catalog(tables, table, read);
  if (table < kQuotasTable) return load_timeline(tables.timeline.rows(), table, read);
  const std::string name = read.text();
  if (table == kQuotasTable) return tables.quotas.load(name, read_quota_row(read));
  if (table == kIssuersTable) return tables.auth.issuers().load(name, read_issuer(read));
  const config::RuleScope scope{{name, read.text()}};
  tables.rules.rows().load(scope, read_rule_row(read));
}

/// Calls `visit` with the position and the rows of each TrackedTable.
void for_each_tracked_table(Tables& tables, const auto& visit) {
  catalog::CatalogTable::Rows& rows = tables.catalog.rows();
  visit(kCatalogNodesTable, rows.nodes);
  visit(kCatalogServicesTable, rows.services);
  visit(kCatalogChecksTable, rows.checks);
  visit(kCatalogSessionsTable, rows.sessions);
  visit(kCatalogIndexesTable, rows.indexes);
  visit(kLockDelaysTable, tables.lock_delays.rows());
  visit(kEventsTable, tables.timeline.rows().events);
  visit(kEventGapsTable, tables.timeline.rows().gaps);
  visit(kEventMembersTable, tables.timeline.rows().members);
  visit(kQuotasTable, tables.quotas);
  visit(kRevocationsTable, tables.auth.revocations());
  visit(kRulesTable, tables.rules.rows());
  visit(kIssuersTable, tables.auth.issuers());
}

void load_outcome(Sessions& sessions, RowReader& read) {
  const LeaseId session(read.number());
  const std::uint64_t sequence = read.number();
  auto reply = decode_reply(read.bytes());
  if (!reply) return read.fail_with(reply.error().message);
  sessions.load({session, sequence}, *std::move(reply));
}

}  // namespace

Machine::Impl::Meta Machine::Impl::meta() const {
  Meta meta{{"format_version", kCheckpointFormat},
            {"applied_index", applied.value()},
            {"revision", revision.value()},
            {"config_revision", config_revision.value()},
            {"config_rows", config.all().size()},
            {"config_rows_revision", config.stale_rows().through().value()},
            {"history_first_revision", first_watchable.value()},
            {"last_token", locks.last_token().value()},
            {"cluster_time_ms", static_cast<std::uint64_t>(time.count())},
            {"feature_level", feature_level},
            {"digest", digest.value()}};
  if (feature_level >= level::kSecondRelease) {
    meta.insert({{"history_limited", is_history_limited},
                 {"history_bytes", history_marks.end().bytes},
                 {"history_changed_ms", static_cast<std::uint64_t>(history_marks.end().time.count())},
                 {"backup_made", backup_made},
                 {"wall_time_ms", static_cast<std::uint64_t>(wall_time.count())},
                 {"values_first_revision", first_with_values.value()}});
  }
  if (feature_level >= level::kUsers) {
    meta.insert({{"auth_mode", static_cast<std::uint64_t>(auth.mode())}, {"auth_revision", auth.revision()}});
  }
  if (feature_level >= level::kTimeline) meta.emplace("event_bytes", timeline.max_bytes());
  if (feature_level >= level::kLockPause) {
    meta.insert({{"history_began_empty", history_began_empty},
                 {"lock_ttl_ms", count_of(lock_ttl.current)},
                 {"lock_ttl_previous_ms", count_of(lock_ttl.previous)},
                 {"lock_ttl_since_ms", count_of(lock_ttl.period_start)},
                 {"locks_paused_until_ms", count_of(locks.paused_until().value_or(ClusterTime(0)))}});
  }
  if (config.last_value_id() != 0) meta.emplace("last_value_id", config.last_value_id());
  if (wall_corrections.revision) {
    meta.insert({{"corrected_revision", wall_corrections.revision.value()},
                 {"corrected_newest_ms", count_of(wall_corrections.newest)},
                 {"corrected_earliest_ms", count_of(wall_corrections.earliest)},
                 {"corrected_replaced_ms", count_of(wall_corrections.replaced)}});
  }
  return meta;
}

bool Machine::Impl::walk_config(Walk walk) {
  if (unwritten_rows_) return false;  // they would overwrite newer rows
  config::StaleRowTracker& rows = config.stale_rows();
  if (walk == Walk::kLast && std::min(rows.lag(), config.all().size()) > kMostLast) return false;
  if (rows.walking()) return true;
  if (rows.lag() == 0) return false;
  if (rows.lag() <= kFewChanges && history.first_in_memory() <= rows.through().next()) {
    std::vector<std::string> keys;
    const auto [first, last] = history.since(rows.through().next());
    for (auto change = first; change != last; ++change) keys.emplace_back(change->key());
    std::sort(keys.begin(), keys.end(), std::greater<>());
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    rows.begin_few(std::move(keys), revision);
    return true;
  }
  const std::size_t most_held = std::max(kMostHeldBytes, config.key_memory_bytes() / 2);
  const bool holds_history =
      rows.through().next() < first_watchable && (walk != Walk::kUnderLoad || rows.lag_bytes() >= most_held);
  if (holds_history || rows.lag() >= least_lag(walk, config.all().size()) ||
      rows.lag_bytes() >= kMaxStaleBytes) {
    rows.begin_all(revision);
  }
  return rows.walking();
}

std::vector<RowChange> Machine::Impl::take_migrated_rows() {
  std::vector<RowChange> rows;
  for (config::KeyValue& key : config.migrate_values(std::min(bytes_to_migrate, kMigratedSliceBytes))) {
    bytes_to_migrate -= std::min(bytes_to_migrate, key.text_bytes());
    rows.push_back(row_change(kConfigTable, std::string(key.key()), std::optional(key)));
    rows.back().value = {key.value_id(), key.shared_value()};
  }
  if (!config.has_values_to_migrate()) bytes_to_migrate = 0;
  return rows;
}

std::vector<RowChange> Machine::Impl::take_config_rows(std::size_t most) {
  if (bytes_to_migrate > 0) return take_migrated_rows();
  std::vector<RowChange> rows;
  append(rows, kConfigTable, config.take_rows(most));
  return rows;
}

Index Machine::Impl::freeze(Revision first_read) {
  INVARIANT(frozen_rows_.empty(), "rows of the last checkpoint would be lost");
  if (unwritten_rows_) frozen_rows_ = *std::exchange(unwritten_rows_, std::nullopt);
  for (const auto& [name, value] : meta()) {
    frozen_rows_.push_back(row_change(kMetaTable, name, std::optional<std::uint64_t>(value)));
  }
  leases.changes().freeze();
  registry.changes().freeze();
  registry.marks().flag_changes().freeze();
  registry.marks().departure_changes().freeze();
  locks.freeze();
  auth.changes().users.freeze();
  auth.changes().roles.freeze();
  auth.changes().tokens.freeze();
  sessions.changes().freeze();
  sessions.outcome_changes().freeze();
  member_changes.freeze();
  member_level_changes.freeze();
  epochs.changes().freeze();
  history_marks.changes().freeze();
  for_each_tracked_table(*this, [](std::size_t, auto& table) { table.freeze(); });
  history.freeze();
  history.reduce(std::min(first_read, first_watchable), config, feature_level >= level::kDeletedRanges);
  history_needed = std::min(first_watchable, config.stale_rows().through().next());
  return applied;
}

void Machine::Impl::put_back(std::vector<RowChange> rows) {
  if (!unwritten_rows_) unwritten_rows_.emplace();
  std::vector<std::string> lagging;
  for (RowChange& row : rows) {
    // A migrated row cannot lag, because the history may already refer to its value.
    if (row.table == kConfigTable && row.value.id == 0) {
      lagging.push_back(RowReader(row.cells).text());
    } else if (row.table != kMetaTable) {
      unwritten_rows_->push_back(std::move(row));
    }
  }
  config.stale_rows().put_back(std::move(lagging));
  history.unfreeze();
}

std::vector<RowChange> Machine::Impl::take_rows(std::size_t most) {
  std::vector<RowChange> rows = std::exchange(frozen_rows_, {});
  const auto left = [&] { return rows.size() < most ? most - rows.size() : 0; };
  append(rows, kLeasesTable, leases.changes().take(leases.all(), left()));
  if (HOLDFAST_SEEDED_BUG(checkpoint_keeps_what_was_deleted))
    std::erase_if(rows, [](const auto& row) { return row.removed; });
  append(rows, kInstancesTable, registry.changes().take(registry.all(), left()));
  append(rows, kLockHoldersTable, locks.take_holders(left()));
  append(rows, kLockWaitersTable, locks.take_waiters(left()));
  append(rows, kSessionsTable, sessions.changes().take(sessions.all(), left()));
  append(rows, kOutcomesTable, sessions.outcome_changes().take(sessions.outcomes(), left()));
  append(rows, kMembersTable, member_changes.take(members, left()));
  append(rows, kMemberLevelsTable, member_level_changes.take(member_levels, left()));
  append(rows, kEpochsTable, epochs.changes().take(epochs.all(), left()));
  append(rows, kHistoryMarksTable, history_marks.changes().take(history_marks.all(), left()));
  registry::OperatorMarks& marks = registry.marks();
  append(rows, kMaintenanceTable, marks.flag_changes().take(marks.flags(), left()));
  append(rows, kDeparturesTable, marks.departure_changes().take(marks.departures(), left()));
  append(rows, kUsersTable, auth.changes().users.take(auth.users(), left()));
  append(rows, kRolesTable, auth.changes().roles.take(auth.roles(), left()));
  append(rows, kTokensTable, auth.changes().tokens.take(auth.tokens(), left()));
  append(rows, kLockRunsTable, locks.runs().changes().take(locks.runs().all(), left()));
  append(rows, kPastHoldersTable, locks.past().take(left()));
  for_each_tracked_table(*this, [&](std::size_t id, auto& table) { append(rows, id, table.take(left())); });
  return rows;
}

RowSource Machine::Impl::copy_rows() {
  std::vector<RowSource> copies;
  const auto copy = [&](std::size_t table, const auto& rows) { copies.push_back(copy_table(table, rows)); };
  Meta numbers = meta();
  numbers["config_rows_revision"] = revision.value();
  copy(kMetaTable, numbers);
  copy(kLeasesTable, leases.all());
  copies.push_back(copy_keys(config));
  copy(kInstancesTable, registry.all());
  copy_claims(locks, copies);
  copy(kSessionsTable, sessions.all());
  copy(kOutcomesTable, sessions.outcomes());
  copy(kMembersTable, members);
  copy(kMemberLevelsTable, member_levels);
  copy(kEpochsTable, epochs.all());
  copy(kHistoryMarksTable, history_marks.all());
  copy(kMaintenanceTable, registry.marks().flags());
  copy(kDeparturesTable, registry.marks().departures());
  copy(kUsersTable, auth.users());
  copy(kRolesTable, auth.roles());
  copy(kTokensTable, auth.tokens());
  copy(kLockRunsTable, locks.runs().all());
  copy(kPastHoldersTable, locks.past().all());
  for_each_tracked_table(*this, [&](std::size_t id, const auto& table) { copy(id, table.all()); });
  INVARIANT(copies.size() == table_descriptions().size(), "every table is copied");
  return [copies = std::move(copies)](const auto& add) -> Result<void> {
    for (const RowSource& table : copies) {
      if (auto added = table(add); !added) return added;
    }
    return {};
  };
}

/// Each key is read in its own statement, because the arguments of a call are evaluated in any order.
Result<void> Machine::Impl::load(std::size_t table, const Row& row) {
  RowReader read(row);
  switch (table) {
    case kMetaTable: {
      const std::string name = read.text();
      loaded_meta_[name] = read.number();
      break;
    }
    case kLeasesTable: {
      const LeaseId id(read.number());
      leases.load(read_lease(read, id));
      break;
    }
    case kConfigTable: {
      const std::string_view key = read.view();
      config.load(read_put(read, key));
      break;
    }
    case kInstancesTable:
    case kMaintenanceTable:
    case kDeparturesTable:
      load_registry(registry, table, read);
      break;
    case kLockHoldersTable:
    case kLockWaitersTable:
    case kLockRunsTable:
    case kPastHoldersTable:
      load_locks(locks, table, read);
      break;
    case kUsersTable:
    case kRolesTable:
    case kTokensTable:
    case kRevocationsTable:
      load_auth(auth, table, read);
      break;
    case kSessionsTable: {
      const LeaseId session(read.number());
      sessions.load(session, read.number());
      break;
    }
    case kOutcomesTable:
      load_outcome(sessions, read);
      break;
    case kMembersTable: {
      const MemberId id(read.number());
      members.insert_or_assign(id, read_member(read));
      break;
    }
    case kMemberLevelsTable: {
      const MemberId id(read.number());
      member_levels[id] = read.number();
      break;
    }
    case kEpochsTable: {
      const Revision first(read.number());
      epochs.load(first, read.number());
      break;
    }
    case kHistoryMarksTable: {
      const Revision first(read.number());
      history_marks.load(first, read_mark(read));
      break;
    }
    default:
      if (table > kIssuersTable)
        return fail(Errc::kCorrupt, "the checkpoint has a table that this version does not know");
      load_tracked(*this, table, read);
  }
  return read.complete(table);
}

Revision Machine::Impl::history_wanted() const {
  const auto rows = loaded_meta_.find("config_rows_revision");
  const auto whole = loaded_meta_.find("revision");  // of format 1, and of a new cluster
  if (rows != loaded_meta_.end()) return Revision(rows->second).next();
  return whole != loaded_meta_.end() ? Revision(whole->second).next() : Revision(1);
}

Result<void> Machine::Impl::load_history(const Blob& pack) {
  const Revision from = history_wanted();
  config.loaded(from.previous(), Revision(loaded_meta_["revision"]));
  auto changes = decode_new_values(pack);
  if (!changes) return fail(changes.error());
  const auto lacking = std::find_if(changes->begin(), changes->end(),
                                    [from](const auto& change) { return change.revision() >= from; });
  if (lacking == changes->end()) return {};
  if (!HOLDFAST_SEEDED_BUG(history_not_made_once_more)) config.redo({lacking, changes->end()});
  config_revision = changes->back().revision();
  const auto ranges = decode_deleted_ranges(pack);
  if (!ranges) return fail(ranges.error());
  for (const config::KeyRange& range : *ranges) config.redo_deletions(range, config_revision);
  return {};
}

Result<void> Machine::Impl::check_meta() {
  const Meta expected = meta();
  loaded_meta_.try_emplace("feature_level", level::kFirst);  // checkpoints of before there were levels
  const Revision rows = history_wanted().previous();
  loaded_meta_.try_emplace("config_rows_revision", rows.value());  // format 1
  loaded_meta_.try_emplace("config_revision", rows.value());
  loaded_meta_.try_emplace("config_rows", config.all().size());
  for (const auto& [name, value] : expected) {
    if (!loaded_meta_.contains(name)) {
      return fail(Errc::kCorrupt, "the checkpoint's table meta has no row " + name);
    }
  }
  if (const auto format = loaded_meta_["format_version"]; format < 1 || format > kCheckpointFormat) {
    return fail(Errc::kCorrupt, "the checkpoint has format " + std::to_string(format) +
                                    "; this version supports formats up to " +
                                    std::to_string(kCheckpointFormat));
  }
  if (loaded_meta_["feature_level"] > supported) {
    return fail(Errc::kNotEnabled, "the checkpoint was written at feature level " +
                                       std::to_string(loaded_meta_["feature_level"]) +
                                       ", but this version supports levels up to " +
                                       std::to_string(supported) +
                                       "; run the version of Holdfast that wrote it");
  }
  return {};
}

Result<void> Machine::Impl::finish_loading(const ValueReader& read_value) {
  if (loaded_meta_.empty() && leases.all().empty() && config.all().empty()) return {};
  if (Result<void> known = check_meta(); !known) return known;
  const Revision rows = history_wanted().previous();
  feature_level = static_cast<std::uint16_t>(loaded_meta_["feature_level"]);
  applied = Index(loaded_meta_["applied_index"]);
  revision = Revision(loaded_meta_["revision"]);
  const Revision changed(loaded_meta_["config_revision"]);
  if (rows > revision || changed > revision || (rows < changed && config_revision != changed)) {
    return fail(Errc::kCorrupt, "the checkpoint's history does not cover the changes from revision " +
                                    std::to_string(rows.value()) +
                                    ", at which its keys were saved, to revision " +
                                    std::to_string(changed.value()) + ", its last change");
  }
  config_revision = changed;
  config.loaded(rows, revision);
  config.redone();
  if (Result<void> read = config.load_values(loaded_meta_["last_value_id"], read_value); !read) return read;
  // Absent below the level that brings them.
  backup_made = loaded_meta_["backup_made"];
  auth.load(std::min(read_enum<auth::Mode>(loaded_meta_["auth_mode"]), auth::Mode::kOn),
            loaded_meta_["auth_revision"]);
  is_history_limited = loaded_meta_["history_limited"] != 0;
  history_marks.load_end({ClusterTime(static_cast<std::int64_t>(loaded_meta_["history_changed_ms"])),
                          loaded_meta_["history_bytes"]});
  // A backup has no history.
  first_with_values = Revision(loaded_meta_["values_first_revision"]);
  wall_time = WallTime(static_cast<std::int64_t>(loaded_meta_["wall_time_ms"]));
  wall_corrections = {
      Revision(loaded_meta_["corrected_revision"]), time_of(loaded_meta_["corrected_newest_ms"]),
      time_of(loaded_meta_["corrected_earliest_ms"]), time_of(loaded_meta_["corrected_replaced_ms"])};
  first_watchable = backup_made ? revision.next() : Revision(loaded_meta_["history_first_revision"]);
  history_began_empty = loaded_meta_["history_began_empty"] != 0;
  history_needed = std::min(first_watchable, rows.next());
  time = ClusterTime(static_cast<std::int64_t>(loaded_meta_["cluster_time_ms"]));
  digest = RollingDigest(loaded_meta_["digest"]);
  locks.load_last_token(Token(loaded_meta_["last_token"]));
  lock_ttl = {time_of(loaded_meta_["lock_ttl_ms"]), time_of(loaded_meta_["lock_ttl_previous_ms"]),
              time_of(loaded_meta_["lock_ttl_since_ms"])};
  if (const std::uint64_t until = loaded_meta_["locks_paused_until_ms"]) locks.pause(time_of(until));
  history.start_at(revision.next());
  if (loaded_meta_.contains("event_bytes")) timeline.set_max_bytes(loaded_meta_["event_bytes"]);
  timeline.rebuild();
  loaded_meta_.clear();
  if (!catalog.rebuild()) return fail(Errc::kCorrupt, "the checkpoint's catalog refers to a missing row");
  catalog_editor().finish_loading();
  registry_changes.clear();
  registry.take_former();
  return first_error(rules.rebuild(), measure_quotas(*this));
}

}  // namespace holdfast::state
