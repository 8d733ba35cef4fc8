#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "net/http2/connection.h"
#include "rpc/events/cluster_monitor.h"
#include "rpc/events/event_share.h"
#include "rpc/events/paced_output.h"
#include "rpc/protocols/etcd/counted_call.h"
#include "rpc/protocols/etcd/grpc_service.h"
#include "rpc/protocols/etcd/method.h"
#include "rpc/protocols/etcd/range_body.h"

namespace holdfast::rpc::etcd {

/// One call over gRPC: a request of HTTP/2 whose body is messages, and an answer of the same form that ends
/// with the call's status.
class GrpcCall final : public net::Http2Exchange, private Responder {
 public:
  GrpcCall(GrpcService& service, net::Http2Stream& stream, const Method& method,
           const Invocation& invocation);
  ~GrpcCall() override;

  void received(std::string_view bytes) override;
  void request_ended() override;
  std::size_t fill(std::span<char> room, bool& ended) override;
  std::vector<net::HttpField> trailers() override;
  void refuse() override;
  bool lasts() const override { return method_.lasts(); }
  void stop() override;

  /// Runs what waits for room, if there is.
  void go_on();

 private:
  void send(const google::protobuf::Message& message) override;
  void send(const pb::RangeResponse& rest, std::vector<config::KeyValue> keys, bool keys_only) override;
  void send(const google::protobuf::Message& rest, std::shared_ptr<WatchEvents> events) override;
  void joined_queue() override { counted_.joined_queue(); }
  void drain_connection() override { stream_.drain_connection(); }
  void end(const Status& status) override;
  bool has_room() const override;
  void when_room(Callback<void()> then) override;

  /// Of the next message, as soon as it is told; none if the call was refused.
  std::optional<std::size_t> next_length();
  /// The next whole message, without what precedes it; none if it has not come, or the call was refused.
  std::optional<std::string_view> next_message();
  void take_messages();
  void answer();
  std::size_t queued() const { return outgoing_.size() - sent_; }
  void begin_message(std::size_t bytes);
  bool has_backlog() const { return backlog_bytes_ > 0; }
  /// `events_bytes`: of the rest of the message, which the caller adds.
  void add_to_backlog(const google::protobuf::Message& message, std::size_t events_bytes);
  void take_from_backlog(std::string_view piece);
  /// Recomputes overhead_bytes_. Returns how much it has shrunk.
  std::ptrdiff_t update_overhead();

  GrpcService& service_;
  net::Http2Stream& stream_;
  const Method& method_;
  const Invocation invocation_;
  CountedCall counted_;
  std::optional<ClusterMonitor::Guard> leader_guard_;  // of a stream that needs a leader
  std::unique_ptr<Work> work_;
  std::string incoming_;
  std::size_t taken_ = 0;  // bytes of incoming_
  bool requests_ended_ = false;

  bool answers_ = false;  // the answer has begun
  std::string outgoing_;
  std::size_t sent_ = 0;                  // bytes of outgoing_
  std::optional<RangeBody> range_;        // follows outgoing_; nothing is sent after it
  std::unique_ptr<PacedOutput> backlog_;  // of a watch stream; follows outgoing_
  std::size_t backlog_bytes_ = 0;
  EventShare event_;                   // in backlog_
  std::ptrdiff_t overhead_bytes_ = 0;  // charged in addition to queued()
  Callback<void()> when_room_;
  std::optional<Status> ended_;
  std::string code_, message_;  // of it, as trailers
};

/// One HEADERS frame, and no body: how a call ends that has no other answer.
void refuse_grpc(net::Http2Stream& stream, const Status& status);

}  // namespace holdfast::rpc::etcd
