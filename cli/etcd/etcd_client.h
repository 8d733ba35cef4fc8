#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "cli/etcd/connection.h"
#include "cli/etcd/grpc_channel.h"
#include "holdfast/result.h"
#include "holdfast/types.h"
#include "tls/credentials.h"

namespace holdfast::cli::etcd {

struct EtcdSettings {
  Endpoint server;
  std::shared_ptr<tls::Credentials> credentials;  ///< null for plaintext. Owners: the copies of the settings.
  std::string user;                               ///< empty: no login
  std::string password;
  std::chrono::milliseconds connect_timeout{0};
  std::chrono::milliseconds call_timeout{0};
};

/// A connection to one etcd member. The messages of all errors name the member.
class EtcdClient {
 public:
  explicit EtcdClient(EtcdSettings settings);

  /// Connects and logs in.
  client::Result<void> open();
  /// Calls a method such as "KV/Range", and logs in again if the token has expired. Requires: open().
  /// Returns: a response with the code kGrpcOk.
  client::Result<GrpcResponse> call(const std::string& method, std::string_view request);
  /// "etcd at HOST:PORT"
  std::string name() const;
  /// The error for a response that cannot be parsed.
  tl::unexpected<client::Error> malformed() const;

 private:
  client::Result<GrpcResponse> call_once(const std::string& method, std::string_view request);
  client::Result<void> log_in();
  tl::unexpected<client::Error> rejected(const GrpcResponse& response) const;

  const EtcdSettings settings_;
  Connection connection_;
  GrpcChannel channel_;
  std::string token_;
  bool has_responded_ = false;
};

/// Reads the keys with a prefix in key order, page by page, at the revision of the first page.
class EtcdCursor {
 public:
  EtcdCursor(EtcdClient& client, const std::string& prefix);

  /// Returns: the current key, which is valid until the call after advance(), or null after the last key.
  client::Result<const client::KeyValue*> current();
  void advance() { ++index_; }

  // These three require a successful current().
  std::uint64_t cluster_id() const { return cluster_id_; }
  std::uint64_t revision() const { return revision_; }
  std::uint64_t count() const { return count_; }

 private:
  client::Result<void> read_page();

  EtcdClient& client_;
  std::string from_;
  const std::string end_;
  std::uint64_t limit_ = 16;  // etcd limits a page only by keys, so the limit follows their size
  std::vector<client::KeyValue> page_;
  std::size_t index_ = 0;
  bool has_more_ = true;
  std::uint64_t cluster_id_ = 0;
  std::uint64_t revision_ = 0;
  std::uint64_t count_ = 0;
};

/// Writes keys in transactions that fit etcd's default limits.
class EtcdWriter {
 public:
  explicit EtcdWriter(EtcdClient& client) : client_(client) {}

  /// The key may stay in a buffer until flush().
  client::Result<void> put(const client::KeyValue& entry);
  client::Result<void> flush();
  /// The number of keys that etcd has acknowledged.
  std::uint64_t written() const { return written_; }

 private:
  EtcdClient& client_;
  std::vector<std::string> puts_;  // encoded PutRequests
  std::string first_key_;
  std::size_t bytes_ = 0;
  std::uint64_t written_ = 0;
};

}  // namespace holdfast::cli::etcd
