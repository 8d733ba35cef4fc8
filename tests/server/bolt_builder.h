#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "rpc/protocols/etcd/api/mvcc.pb.h"
#include "rpc/protocols/etcd/api/users.pb.h"
#include "tls/sha256.h"

namespace holdfast::test {

/// Builds snapshots that a real etcd would not write. Pages are small, so that a few records need branches
/// and overflow pages.
class BoltBuilder {
 public:
  static constexpr std::size_t kPageBytes = 512;
  using Records = std::map<std::string, std::string>;

  std::map<std::string, Records> buckets{{"key", {}}};

  static std::string stored_revision(std::uint64_t revision) {
    const std::string number = bytes_of(revision, 8);
    return std::string(number.rbegin(), number.rend()) + '_' + std::string(8, '\0');
  }

  void put(std::int64_t revision, const std::string& key, const std::string& value, std::int64_t lease = 0) {
    mvccpb::KeyValue record;
    record.set_key(key);
    record.set_value(value);
    record.set_create_revision(revision);
    record.set_mod_revision(revision);
    record.set_version(1);
    record.set_lease(lease);
    buckets["key"][stored_revision(revision)] = record.SerializeAsString();
  }

  void erase(std::int64_t revision, const std::string& key) {
    mvccpb::KeyValue record;
    record.set_key(key);
    buckets["key"][stored_revision(revision) + 't'] = record.SerializeAsString();
  }

  /// Both numbers are below 128.
  void grant(char id, char ttl) { buckets["lease"][std::string(7, '\0') + id] = {'\x08', id, '\x10', ttl}; }

  void add_user(const std::string& name, const std::string& hash, const std::vector<std::string>& roles) {
    authpb::User user;
    user.set_name(name);
    user.set_password(hash);
    for (const std::string& role : roles) user.add_roles(role);
    buckets["authUsers"][name] = user.SerializeAsString();
  }

  /// The role may read each range.
  void add_role(const std::string& name, const std::vector<std::pair<std::string, std::string>>& ranges) {
    authpb::Role role;
    role.set_name(name);
    for (const auto& [key, range_end] : ranges) {
      authpb::Permission& permission = *role.add_keypermission();
      permission.set_key(key);
      permission.set_range_end(range_end);
    }
    buckets["authRoles"][name] = role.SerializeAsString();
  }

  std::string database() const {
    std::string file(2 * kPageBytes, '\0');
    Records top;
    for (const auto& [name, records] : buckets) {
      const bool is_inline = records.size() < 2;
      top[name] = bytes_of(is_inline ? 0 : add_tree(records, file), 8) + bytes_of(0, 8) +
                  (is_inline ? leaf(records, 0) : "");
    }
    const std::uint64_t root = add_page(leaf(top, 1), file);
    std::string meta = bytes_of(0xED0CDAED, 4) + bytes_of(2, 4) + bytes_of(kPageBytes, 8) +
                       bytes_of(root, 8) + std::string(32, '\0');
    std::uint64_t checksum = 0xcbf29ce484222325;
    for (const char byte : meta) checksum = (checksum ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
    meta += bytes_of(checksum, 8);
    return file.replace(16, meta.size(), meta).replace(kPageBytes + 16, meta.size(), meta);
  }

  static std::string with_checksum(const std::string& database) {
    tls::Sha256 digest;
    digest.add(database);
    return database + digest.finish();
  }

  static std::string bytes_of(std::uint64_t number, std::size_t size) {
    std::string bytes;
    for (; bytes.size() < size; number >>= 8) bytes += static_cast<char>(number);
    return bytes;
  }

 private:
  static std::string header(unsigned type, std::size_t count) {
    return bytes_of(0, 8) + bytes_of(type, 2) + bytes_of(count, 2) + bytes_of(0, 4);
  }

  static std::string leaf(const Records& records, unsigned flags) {
    std::string elements;
    std::string data;
    for (const auto& [key, value] : records) {
      const std::size_t position = 16 * records.size() - elements.size() + data.size();
      elements +=
          bytes_of(flags, 4) + bytes_of(position, 4) + bytes_of(key.size(), 4) + bytes_of(value.size(), 4);
      data += key + value;
    }
    return header(2, records.size()) + elements + data;
  }

  static std::uint64_t add_page(std::string page, std::string& file) {
    const std::uint64_t id = file.size() / kPageBytes;
    const std::size_t overflow = (page.size() - 1) / kPageBytes;
    page.resize((overflow + 1) * kPageBytes);
    file += page.replace(0, 8, bytes_of(id, 8)).replace(12, 4, bytes_of(overflow, 4));
    return id;
  }

  /// One leaf for each record, followed by their branch.
  static std::uint64_t add_tree(const Records& records, std::string& file) {
    std::string branch = header(1, records.size());
    for (const auto& record : records)
      branch += bytes_of(0, 8) + bytes_of(add_page(leaf({record}, 0), file), 8);
    return add_page(branch, file);
  }
};

}  // namespace holdfast::test
