#include "server/import/etcd_contents.h"

#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "base/text.h"
#include "rpc/protocols/etcd/api/mvcc.pb.h"
#include "rpc/protocols/etcd/protobuf_log.h"
#include "server/import/etcd_auth.h"

namespace holdfast::server {

namespace {

// A stored revision is its main number, '_' and its position in the transaction. 't' marks a deletion.
constexpr std::size_t kStoredRevisionBytes = 17;
constexpr std::uint64_t kMaxEtcdRevision = std::uint64_t{1} << 62;
constexpr std::uint64_t kCorruptAlarm = 2;
constexpr std::size_t kMaxMemberBytes = 64 * limits::kKiB;
constexpr std::size_t kMaxEtcdMembers = 1024;

/// Keeps names from a file out of the way of terminals and log parsers.
std::string shown_name(std::string_view name) {
  std::string text = utf8_prefix(name, 64);
  std::ranges::replace_if(
      text, [](unsigned char byte) { return byte < ' ' || byte == 0x7f; }, '?');
  return name.size() > 64 ? text + "..." : text;
}

std::uint64_t big_endian(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

std::optional<Revision> parse_stored_revision(std::string_view bytes) {
  if (bytes.size() != kStoredRevisionBytes || bytes[8] != '_') return std::nullopt;
  const std::uint64_t number = big_endian(bytes.substr(0, 8));
  return number <= kMaxEtcdRevision ? std::optional(Revision(number)) : std::nullopt;
}

/// Fields 1 and 2 of a small message, both integers.
std::optional<std::pair<std::uint64_t, std::uint64_t>> parse_two_numbers(std::string_view bytes) {
  google::protobuf::UnknownFieldSet fields;
  if (bytes.size() > limits::kKiB || !fields.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return std::nullopt;
  std::pair<std::uint64_t, std::uint64_t> numbers;
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.type() != google::protobuf::UnknownField::TYPE_VARINT) continue;
    if (field.number() == 1) numbers.first = field.varint();
    if (field.number() == 2) numbers.second = field.varint();
  }
  return numbers;
}

Result<void> check_etcd_version(std::string_view version) {
  for (const std::string_view known : {"3.4.", "3.5.", "3.6.", "3.7."}) {
    if (version.empty() || version.starts_with(known)) return {};
  }
  return fail(Errc::kNotEnabled,
              "has the storage version " + shown_name(version) +
                  ", but this version of Holdfast reads only snapshots of etcd 3.4 to 3.7; upgrade or "
                  "downgrade etcd, or upgrade Holdfast");
}

Result<void> read_conf_state(std::string_view text, EtcdContents& contents) {
  if (text.size() > kMaxMemberBytes) return damaged_snapshot("its list of voters is too large");
  try {
    contents.raft_voters = nlohmann::json::parse(text).value("voters", std::set<std::uint64_t>());
    return {};
  } catch (const nlohmann::json::exception&) {
    return damaged_snapshot("its list of voters cannot be parsed");
  }
}

Result<void> read_meta_record(const BoltReader::Record& record, EtcdContents& contents) {
  if (record.key == "confState") return read_conf_state(record.value, contents);
  if (record.key == "storageVersion" || record.key == "clusterVersion")
    return check_etcd_version(record.value);
  // A compaction can remove all records of the newest revisions, if they were deletions.
  if (record.key != "finishedCompactRev" && record.key != "scheduledCompactRev") return {};
  const std::optional<Revision> compacted = parse_stored_revision(record.value);
  if (!compacted) return damaged_snapshot("its compacted revision is invalid");
  contents.revision = std::max(contents.revision, *compacted);
  return {};
}

Result<void> read_key_record(const BoltReader::Record& record, EtcdContents& contents) {
  const bool is_deletion = record.key.size() == kStoredRevisionBytes + 1 && record.key.back() == 't';
  const auto revision =
      parse_stored_revision(record.key.substr(0, record.key.size() - (is_deletion ? 1 : 0)));
  mvccpb::KeyValue key;
  if (!revision || !key.ParseFromArray(record.value.data(), static_cast<int>(record.value.size())))
    return damaged_snapshot("a change of a key cannot be parsed");
  contents.revision = std::max(contents.revision, *revision);
  // "etcdutl snapshot restore --bump-revision" adds an empty record.
  if (is_deletion || key.key().empty()) {
    contents.keys.erase(key.key());
    return {};
  }
  if (static_cast<std::uint64_t>(key.mod_revision()) != revision->value() || key.create_revision() < 1 ||
      key.create_revision() > key.mod_revision() || key.version() < 1)
    return damaged_snapshot("the key \"" + shown_name(key.key()) + "\" has invalid revisions");
  contents.keys[key.key()] = {record.extent, LeaseId(static_cast<std::uint64_t>(key.lease())),
                              key.value().size()};
  return {};
}

Result<void> read_lease_record(const BoltReader::Record& record, EtcdContents& contents) {
  const auto lease = parse_two_numbers(record.value);
  if (!lease || lease->first == 0 ||
      lease->second > static_cast<std::uint64_t>(limits::kMaxLeaseTtl.count() / 1000))
    return damaged_snapshot("a lease is invalid");
  contents.lease_ttls[LeaseId(lease->first)] =
      std::max<milliseconds>(std::chrono::seconds(lease->second), limits::kMinLeaseTtl);
  return {};
}

/// etcd 3.5 can fail to store a promotion here, and a restored etcd keeps the confState of the old cluster.
/// A member therefore counts as a voter if either of them shows that.
Result<void> read_member_record(const BoltReader::Record& record, EtcdContents& contents) {
  if (record.value.size() > kMaxMemberBytes || contents.members.size() == kMaxEtcdMembers)
    return damaged_snapshot("its list of members is too large");
  try {
    const nlohmann::json member = nlohmann::json::parse(record.value);
    const bool is_raft_voter = contents.raft_voters.erase(member.value("id", std::uint64_t{0})) != 0;
    EtcdMember found{member.value("name", ""), member.at("peerURLs").get<std::vector<std::string>>(),
                     is_raft_voter || !member.value("isLearner", false)};
    contents.members.push_back(std::move(found));
    return {};
  } catch (const nlohmann::json::exception&) {
    return damaged_snapshot("a member cannot be parsed");
  }
}

Result<void> read_alarm_record(const BoltReader::Record& record, EtcdContents& contents) {
  const auto alarm = parse_two_numbers(record.key);
  if (alarm && alarm->second == kCorruptAlarm) {
    contents.losses.add(
        "alarm", "CORRUPT",
        "etcd found that the data of member " + hex(alarm->first) + " differs from the others' data");
  }
  return {};
}

/// Only the current version of each key has to fit.
void drop_unsupported_keys(EtcdContents& contents) {
  for (auto next = contents.keys.begin(); next != contents.keys.end();) {
    auto& [name, key] = *next;
    const bool is_long = name.size() > limits::kMaxKeyBytes;
    if (is_long || name.size() + key.value_bytes > limits::kMostRequestBytes) {
      contents.losses.add(
          "key", name,
          is_long ? "a key can have at most " + size_text(limits::kMaxKeyBytes)
                  : "a key and its value can have at most " + size_text(limits::kMostRequestBytes));
      next = contents.keys.erase(next);
      continue;
    }
    if (key.lease && !contents.lease_ttls.contains(key.lease)) {
      contents.losses.add("the lease of key", name,
                          "the lease does not exist, so the key would never expire");
      key.lease = {};
    }
    ++next;
  }
}

/// Forks of etcd can store more than etcd does.
Result<void> report_unknown_buckets(BoltReader& bolt, EtcdContents& contents) {
  for (const std::string& bucket : bolt.unvisited_buckets()) {
    bool has_records = false;
    auto visited = bolt.visit_once(bucket, [&has_records](const BoltReader::Record&) {
      has_records = true;
      return Result<void>();
    });
    if (!visited) return visited;
    if (has_records && bucket != "members_removed" && bucket != kEmbeddedBucket)
      contents.losses.add("bucket", bucket, "etcd 3.4 to 3.7 have no such bucket");
  }
  return {};
}

Result<void> find_embedded_backup(std::uint64_t size, EtcdContents& contents) {
  auto embedded = read_embedded_backup(contents.read, size);
  if (!embedded) return fail(embedded.error());
  contents.embedded = *std::move(embedded);
  if (!contents.embedded) return {};
  const auto digest = digest_etcd_data(contents.read, size);
  const auto revision = read_etcd_revision(contents.read, size);
  if (!digest || !revision) return fail(digest ? revision.error() : digest.error());
  contents.is_unchanged = *digest == contents.embedded->etcd_digest;
  contents.revision = *revision;
  return {};
}

}  // namespace

void ImportLosses::add(std::string_view subject, std::string_view name, const std::string& reason) {
  if (++count > kMaxListed) return;
  listed.push_back(std::string(subject) + " \"" + shown_name(name) + "\" (" + reason + ")");
}

std::string ImportLosses::text() const {
  return joined(listed, ", ") +
         (count > kMaxListed ? ", and " + std::to_string(count - kMaxListed) + " more" : "");
}

Result<void> read_etcd_contents(const ReadExtent& read, std::uint64_t size, EtcdContents& contents) {
  rpc::etcd::silence_protobuf();
  contents.read = read;
  auto bolt = BoltReader::open(read, size);
  if (!bolt) return fail(bolt.error());
  if (std::ranges::count(bolt->unvisited_buckets(), "key") == 0)
    return fail(Errc::kInvalidArgument, "is a bbolt database of another program than etcd");
  if (auto found = find_embedded_backup(size, contents); !found || contents.is_unchanged) return found;
  using ReadRecord = Result<void> (*)(const BoltReader::Record&, EtcdContents&);
  // The versions come first, because a later version may have another layout.
  const std::pair<const char*, ReadRecord> buckets[] = {
      {"meta", read_meta_record},   {"cluster", read_meta_record},   {"key", read_key_record},
      {"lease", read_lease_record}, {"members", read_member_record}, {"alarm", read_alarm_record}};
  for (const auto& bucket : buckets) {
    auto visited = bolt->visit_once(
        bucket.first, [&](const BoltReader::Record& record) { return bucket.second(record, contents); });
    if (!visited) return visited;
  }
  drop_unsupported_keys(contents);
  if (auto imported = read_etcd_auth(*bolt, contents); !imported) return imported;
  return report_unknown_buckets(*bolt, contents);
}

Result<std::uint64_t> read_etcd_index(const ReadExtent& read, std::uint64_t size) {
  auto bolt = BoltReader::open(read, size);
  if (!bolt) return fail(bolt.error());
  std::uint64_t index = 0;
  const auto visited = bolt->visit_once("meta", [&index](const BoltReader::Record& record) {
    if (record.key == "consistent_index") index = big_endian(record.value);
    return Result<void>();
  });
  if (!visited) return fail(visited.error());
  return index;
}

Result<Revision> read_etcd_revision(const ReadExtent& read, std::uint64_t size) {
  auto bolt = BoltReader::open(read, size);
  if (!bolt) return fail(bolt.error());
  EtcdContents contents;
  auto visited =
      bolt->visit_once("meta", [&](const auto& record) { return read_meta_record(record, contents); });
  if (visited) {
    visited = bolt->visit_once(
        "key", [&](const auto& record) { return read_key_record(record, contents); },
        BoltReader::Part::kLastLeaf);
  }
  if (!visited) return fail(visited.error());
  return contents.revision;
}

}  // namespace holdfast::server
