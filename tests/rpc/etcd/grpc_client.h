#pragma once

#include <google/protobuf/message.h>
#include <kj/async.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/callback.h"
#include "base/time.h"
#include "bench/compare/http2_session.h"
#include "net/byte_stream.h"
#include "rpc/protocols/etcd/status.h"

namespace holdfast::test {

/// gRPC calls over one connection, encrypted or not: for tests, on their own loop. When the connection is
/// lost all calls end with kLost, and so do those that are made then.
class GrpcClient final : private net::ByteStream::Handler {
 public:
  using Status = rpc::etcd::Status;
  using Message = google::protobuf::Message;
  using Number = std::int32_t;

  /// The connection broke; whether the call took effect is not known.
  static constexpr rpc::etcd::Refusal kLost{rpc::etcd::Code::kUnavailable, "the connection was lost"};
  /// The server says that it has not begun with the call, and that it takes no more.
  static constexpr rpc::etcd::Refusal kNotTaken{rpc::etcd::Code::kUnavailable, "the call was not taken"};

  /// What comes back. Neither may destroy the client.
  struct Answers {
    Callback<void(std::string_view message)> message;
    Callback<void(const Status& status)> end;
  };

  explicit GrpcClient(net::Socket socket);
  ~GrpcClient();

  /// What the server is told of a call.
  struct Metadata {
    milliseconds timeout{};  ///< zero: none
    bool needs_leader = false;
  };
  Number begin(std::string_view path, Answers answers, const Metadata& metadata);
  Number begin(std::string_view path, Answers answers) { return begin(path, std::move(answers), Metadata()); }
  void send(Number call, const Message& request);
  /// Part of the call's messages, as it is on the wire.
  void send_bytes(Number call, std::string_view bytes);
  void end_requests(Number call);
  /// Resets the stream; nothing more is heard of the call.
  void cancel(Number call);
  /// A unary call. `answer` is filled in before the promise is done, and outlives the client.
  kj::Promise<Status> ask(std::string_view path, const Message& request, Message& answer,
                          milliseconds timeout = {}) {
    return ask(path, request, answer, Metadata{timeout});
  }
  kj::Promise<Status> ask(std::string_view path, const Message& request, Message& answer,
                          const Metadata& metadata);

  /// Has the server said how it speaks? Until then nobody may be there, and no call has reached anybody.
  bool is_greeted() const { return is_greeted_; }
  bool is_lost() const { return is_lost_; }

 private:
  struct Call;

  void received(std::string_view bytes) override;
  void fill(std::string& out) override;
  void ended(const std::optional<Error>& why) override;
  void lose();

  Number last_refused_ = 0;  // of calls that were never sent: below zero
  bool is_greeted_ = false;
  bool is_lost_ = false;
  bench::Http2Session<Call> session_;
  net::ByteStream bytes_;
};

}  // namespace holdfast::test
