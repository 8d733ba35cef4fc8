#pragma once

#include <kj/compat/http.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/buffer_budget.h"
#include "rpc/events/event_share.h"
#include "rpc/events/paced_output.h"
#include "rpc/protocols/etcd/counted_call.h"
#include "rpc/protocols/etcd/method.h"
#include "rpc/protocols/http/client.h"
#include "rpc/protocols/http/gateway/etcd_json.h"

namespace holdfast::rpc::http {

/// A request to etcd's JSON gateway, and its answers. One to a method that streams has a line for each,
/// {"result":{..}}, and a last one {"error":{..}} if it failed; its request may have several objects.
class EtcdExchange final : private etcd::Responder {
 public:
  EtcdExchange(Client& client, std::shared_ptr<const Caller> caller, const etcd::Method& method,
               Response& response);
  ~EtcdExchange() = default;
  KJ_DISALLOW_COPY(EtcdExchange);

  /// Done when all is answered. Dropping it ends the call.
  kj::Promise<void> run(kj::AsyncInputStream& body);

 private:
  /// Of an answer of any size.
  struct Keys {
    std::vector<config::KeyValue> keys;
    std::size_t written = 0;
    bool keys_only = false;
    std::size_t bytes = 0;  ///< of the text so far
    std::string end;        ///< what follows them
  };

  void send(const google::protobuf::Message& message) override;
  void send(const etcd::pb::RangeResponse& rest, std::vector<config::KeyValue> keys, bool keys_only) override;
  void send(const google::protobuf::Message& rest, std::shared_ptr<etcd::WatchEvents> events) override;
  void joined_queue() override { counted_.joined_queue(); }
  void drain_connection() override { client_.channel.close_after_response(); }
  void end(const etcd::Status& status) override;
  bool has_room() const override;
  void when_room(Callback<void()> then) override;

  /// The caller has closed the connection, or this member stops.
  void leave();
  void begin(const google::protobuf::Message* request);
  kj::Promise<void> read_request(kj::AsyncInputStream& body);
  kj::Promise<void> read_requests(kj::AsyncInputStream& body);
  void take_requests();
  void requests_ended();
  bool is_too_large(std::size_t bytes);

  /// Writes what there is, until the call is over and all has left.
  kj::Promise<void> write();
  void write_keys();
  bool has_backlog() const { return backlog_ && !backlog_->empty(); }
  /// Appends to the answer, after any backlog.
  void append(std::string text);
  void wake();
  void update_charge();

  Client& client_;
  const std::shared_ptr<const Caller> caller_;  // owners: see CallOptions
  const etcd::Method& method_;
  Response& response_;
  etcd::CountedCall counted_;

  std::string request_;   // as it comes
  JsonObjects requests_;  // if they are streamed
  net::BufferCharge requests_charge_{client_.channel.accounts.requests};

  std::string answer_;  // that waits
  std::optional<Keys> keys_;
  std::optional<PacedOutput> backlog_;  // of a watch stream; follows answer_
  EventShare event_;                    // in backlog_
  net::BufferCharge response_charge_{client_.channel.accounts.responses};
  bool has_answered_ = false;
  std::optional<etcd::Status> status_;  // the call is over
  unsigned http_status_ = 200;
  std::string leaving_;                            // what is being written
  kj::Maybe<kj::Own<kj::AsyncOutputStream>> out_;  // once the answer has begun
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> wake_;
  std::vector<Callback<void()>> waiting_for_room_;

  std::unique_ptr<etcd::Work> work_;
  kj::Promise<void> reading_ = nullptr;
  kj::Promise<void> gone_ = nullptr;
};

/// etcd's words for an error: {"error":..,"message":..,"code":..,"details":[]}.
std::string error_text(const etcd::Status& status);
unsigned http_status(etcd::Code code);
/// The content type, and the CORS headers if the client's origin is allowed.
kj::HttpHeaders gateway_headers(const Client& client);

}  // namespace holdfast::rpc::http
