#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/time.h"
#include "net/buffer_budget.h"
#include "net/http2/connection.h"
#include "node/lifetime.h"
#include "rpc/protocols/etcd/method.h"

namespace holdfast::rpc::etcd {

class GrpcCall;

/// gRPC over HTTP/2, for all methods of etcd's API: one for each connection. Thread: the loop's.
class GrpcService final : public net::Http2Service {
 public:
  /// `is_encrypted`: the connection. `other`: answers requests that are not gRPC's; outlives this, if any.
  GrpcService(ProtocolContext& context, std::shared_ptr<const Caller> caller, bool is_encrypted,
              net::Http2Service* other, const net::BufferAccounts& accounts = {})
      : context_(context),
        caller_(std::move(caller)),
        is_encrypted_(is_encrypted),
        other_(other),
        queued_charge_(accounts.responses) {}

  std::unique_ptr<net::Http2Exchange> open(net::Http2Stream& stream, const net::HttpHead& head) override;

  /// A request, by protobuf's own means. Returns: null if the bytes are none. Valid until the next call.
  const google::protobuf::Message* read(const Method& method, std::string_view bytes);

  /// So many bytes of answers wait for the client to take them, or as many less if negative.
  /// `shared_bytes` is the change in the part that all watchers share, which is not charged to the budget.
  void queued(std::ptrdiff_t bytes, std::ptrdiff_t shared_bytes = 0);
  bool has_room() const;
  /// Those that wait for room.
  std::set<GrpcCall*>& waiting() { return waiting_; }

 private:
  std::shared_ptr<const Caller> caller_of(const net::HttpHead& head) const;

  ProtocolContext& context_;
  const std::shared_ptr<const Caller> caller_;
  const bool is_encrypted_;
  net::Http2Service* const other_;
  std::ptrdiff_t queued_bytes_ = 0;
  std::ptrdiff_t shared_bytes_ = 0;
  net::BufferCharge queued_charge_;
  std::set<GrpcCall*> waiting_;
  bool is_waking_ = false;
  // Memory for requests, which they have one after the other.
  std::unordered_map<const Method*, std::unique_ptr<google::protobuf::Message>> read_into_;
  node::Lifetime lifetime_;
};

/// The largest message that is taken: what etcd allows beyond a request's keys and values.
std::size_t max_message_bytes(const RequestLimits& limits);
/// "250m": 250 ms. Returns: nothing if it is no timeout. Ref: gRPC over HTTP2, Requests
std::optional<Duration> parse_grpc_timeout(std::string_view text);
/// As grpc-message has it: what is no printable ASCII, and "%", as "%25".
std::string encode_grpc_message(std::string_view text);

}  // namespace holdfast::rpc::etcd
