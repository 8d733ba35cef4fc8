#include "server/import/etcd_export.h"

#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>

#include "base/limits.h"
#include "rpc/protocols/etcd/api/mvcc.pb.h"
#include "rpc/protocols/etcd/api/users.pb.h"
#include "server/import/bolt_format.h"
#include "server/import/bolt_writer.h"
#include "server/import/embedded_backup.h"
#include "state/row_codec.h"
#include "state/rows.h"
#include "storage/backup/backup_reader.h"
#include "storage/files.h"
#include "storage/sqlite/failure.h"
#include "tls/sha256.h"

namespace holdfast::server {

namespace {

constexpr std::size_t kKeySortBytes = 16 * limits::kMiB;

std::string big_endian_bytes(std::uint64_t number) {
  std::string bytes = little_endian_bytes(number, 8);
  std::ranges::reverse(bytes);
  return bytes;
}

std::string stored_revision(Revision revision, std::uint64_t position = 0) {
  return big_endian_bytes(revision.value()) + '_' + big_endian_bytes(position);
}

/// etcd has only the permissions to read and to write keys.
std::string encode_role(const std::string& name, const auth::Rights& rights) {
  const std::string zero(1, '\0');
  authpb::Role role;
  role.set_name(name);
  for (const Right& right : rights) {
    const unsigned access = right.access & (Right::kRead | Right::kWrite);
    const std::string& key = right.begin.empty() ? zero : right.begin;
    if (right.kind != Right::Kind::kKeys || access == 0 || (!right.end.empty() && right.end <= key)) continue;
    authpb::Permission& permission = *role.add_keypermission();
    permission.set_permtype(access == Right::kRead    ? authpb::Permission::READ
                            : access == Right::kWrite ? authpb::Permission::WRITE
                                                      : authpb::Permission::READWRITE);
    permission.set_key(key);
    if (right.end != key + zero) permission.set_range_end(right.end.empty() ? zero : right.end);
  }
  return role.SerializeAsString();
}

std::string encode_user(const auth::User& from) {
  authpb::User user;
  user.set_name(from.name);
  user.set_password(from.password_hash);
  for (const std::string& role : from.roles) user.add_roles(role);
  user.mutable_options()->set_no_password(from.password_hash.empty());
  return user.SerializeAsString();
}

/// Writes the buckets, one after the other.
class EtcdExport {
 public:
  EtcdExport(std::filesystem::path backup, const storage::BackupFacts& facts, BoltWriter& bolt)
      : backup_(std::move(backup)), facts_(facts), bolt_(bolt) {}

  Result<void> run() {
    auto done = visit_table(state::kMetaTable, [this](state::RowReader& row) {
      const std::string name = row.text();
      meta_[name] = row.number();
      return Result<void>();
    });
    // The embedded backup comes last, because it records the digest of the others.
    const std::pair<const char*, Result<void> (EtcdExport::*)()> buckets[] = {
        {"key", &EtcdExport::add_keys},
        {"meta", &EtcdExport::add_compaction},
        {"lease", &EtcdExport::add_leases},
        {"auth", &EtcdExport::add_auth_mode},
        {"authRoles", &EtcdExport::add_roles},
        {"authUsers", &EtcdExport::add_users},
        {kEmbeddedBucket, &EtcdExport::add_backup}};
    for (const auto& [name, add_records] : buckets) {
      bucket_ = name;
      if (done) done = (this->*add_records)();
      if (done) done = bolt_.end_bucket(name);
    }
    for (const char* const name : {"alarm", "cluster", "members", "members_removed"}) {
      if (done) done = bolt_.end_bucket(name);
    }
    return done;
  }

 private:
  Result<void> add_data(std::string key, std::string value) {
    digest_.add(bucket_, key, value);
    return bolt_.add(std::move(key), std::move(value));
  }

  Result<void> visit_table(state::TableId table,
                           const std::function<Result<void>(state::RowReader&)>& visit) {
    return storage::visit_backup_rows(backup_, state::table_descriptions()[table], [&visit](const Row& row) {
      state::RowReader reader(row);
      return visit(reader);
    });
  }

  Result<void> add_keys() {
    Revision last;
    std::uint64_t position = 0;
    auto added =
        storage::visit_keys_by_revision(backup_, kKeySortBytes, [&](const storage::VersionedKey& key) {
          position = std::exchange(last, key.mod_revision) == key.mod_revision ? position + 1 : 0;
          mvccpb::KeyValue record;
          record.set_key(std::string(key.key));
          record.set_value(std::string(key.value));
          record.set_create_revision(static_cast<std::int64_t>(key.create_revision.value()));
          record.set_mod_revision(static_cast<std::int64_t>(key.mod_revision.value()));
          record.set_version(static_cast<std::int64_t>(key.version));
          record.set_lease(static_cast<std::int64_t>(key.lease.value()));
          return add_data(stored_revision(last, position), record.SerializeAsString());
        });
    // etcd's tools take the revision from the last record. Their --bump-revision also adds an empty one.
    return added && last < facts_.revision ? add_data(stored_revision(facts_.revision), "") : added;
  }

  /// The file has no history.
  Result<void> add_compaction() {
    auto added = bolt_.add("finishedCompactRev", stored_revision(facts_.revision));
    return added ? bolt_.add("scheduledCompactRev", stored_revision(facts_.revision)) : added;
  }

  /// SQLite sorts the IDs as signed numbers, and bbolt as unsigned numbers.
  Result<void> add_leases() {
    Result<void> added;
    for (const bool negative : {false, true}) {
      if (!added) break;
      added = visit_table(state::kLeasesTable, [&](state::RowReader& row) {
        const std::uint64_t id = row.number();
        if ((static_cast<std::int64_t>(id) < 0) != negative) return Result<void>();
        google::protobuf::UnknownFieldSet lease;
        lease.AddVarint(1, id);
        lease.AddVarint(
            2, static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::seconds>(row.time()).count()));
        std::string record;
        lease.SerializeToString(&record);
        return add_data(big_endian_bytes(id), std::move(record));
      });
    }
    return added;
  }

  Result<void> add_auth_mode() {
    const bool is_on = meta_["auth_mode"] == static_cast<std::uint64_t>(auth::Mode::kOn);
    auto added = add_data("authEnabled", std::string(1, is_on ? '\1' : '\0'));
    // etcd takes the revision zero for a request without a user.
    return added ? add_data("authRevision", big_endian_bytes(meta_["auth_revision"] + 1)) : added;
  }

  Result<void> add_roles() {
    return visit_table(state::kRolesTable, [this](state::RowReader& row) {
      const std::string name = row.text();
      return add_data(name, encode_role(name, state::read_role(row)));
    });
  }

  Result<void> add_users() {
    std::map<std::string, std::string> records;
    auto added = visit_table(state::kUsersTable, [&records](state::RowReader& row) {
      row.number();  // the ID
      const auth::User user = state::read_user(row);
      records[user.name] = encode_user(user);
      return Result<void>();
    });
    for (const auto& [name, record] : records) {
      if (added) added = add_data(name, record);
    }
    return added;
  }

  Result<void> add_backup() {
    for (std::uint64_t offset = 0; offset < facts_.size; offset += limits::kMiB) {
      const auto piece = storage::read_backup_piece({backup_.string(), "", nullptr}, offset, limits::kMiB);
      if (!piece) return fail(piece.error());
      if (auto added = bolt_.add(big_endian_bytes(offset), std::string(piece->view())); !added) return added;
    }
    return bolt_.add(kEmbeddedFactsKey,
                     EmbeddedBackup{facts_, meta_["last_token"], digest_.value()}.encode_facts());
  }

  const std::filesystem::path backup_;
  const storage::BackupFacts& facts_;
  BoltWriter& bolt_;
  std::map<std::string, std::uint64_t> meta_;
  std::string_view bucket_;
  EtcdDataDigest digest_;
};

}  // namespace

Result<std::uint64_t> export_for_etcd(const std::filesystem::path& backup, const storage::Location& to,
                                      const std::function<Result<void>()>& go_on) try {
  const auto facts = storage::read_backup(backup);
  if (!facts) return fail(facts.error());
  storage::SystemFiles system_files;
  const auto file = (to.files != nullptr ? *to.files : system_files).create(to.path);
  std::size_t unchecked_bytes = 0;
  BoltWriter bolt([&](std::uint64_t offset, std::string_view bytes) {
    file->write(offset, bytes);
    if ((unchecked_bytes += bytes.size()) < limits::kMiB) return Result<void>();
    unchecked_bytes = 0;
    return go_on();
  });
  if (auto written = EtcdExport(backup, *facts, bolt).run(); !written) return fail(written.error());
  const auto size = bolt.finish();
  if (!size) return fail(size.error());
  file->write(*size, std::string(tls::Sha256::kBytes, '\0'));
  return *size + tls::Sha256::kBytes;
} catch (const storage::StorageFailure& failure) {
  return fail(failure.to_error());
}

}  // namespace holdfast::server
