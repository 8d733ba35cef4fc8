#pragma once

#include <google/protobuf/message.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/callback.h"
#include "base/time.h"
#include "config/key_value.h"
#include "rpc/call_options.h"
#include "rpc/protocol_context.h"
#include "rpc/protocols/etcd/api/keys.pb.h"
#include "rpc/protocols/etcd/status.h"
#include "rpc/protocols/etcd/watch_events.h"

/// etcd's API v3, one row a method. What carries a call (gRPC, the JSON gateway) reads its messages, and is
/// given the answers; what answers it knows neither.
namespace holdfast::rpc::etcd {

namespace pb = ::etcdserverpb;

/// What goes with a call, whatever it asks for.
struct Invocation {
  ProtocolContext& context;
  std::shared_ptr<const Caller> caller;   ///< owners: its connection and its calls
  std::optional<Duration> timeout = {};   ///< the caller's; none: it did not say how long it waits
  bool needs_leader = false;              ///< to be ended while this member knows no leader
  bool is_encrypted = false;              ///< the connection
  std::shared_ptr<ReadTrace> trace = {};  ///< see CallOptions; null if the response is not timed
  bool resumes_watches = false;           ///< the client reopens the watches of a broken stream
  bool accepts_progress = false;          ///< the client resumes from a progress notification
  std::string authority = {};  ///< the address that the client dialed; only for the Cluster service

  /// For the calls that are made on the way to the answer.
  CallOptions options() const;
};

/// Where the answers to one call go. It outlives the Work. Thread: the loop's.
class Responder {
 public:
  virtual void send(const google::protobuf::Message& message) = 0;
  /// `rest`, with these as its kvs. They are written as the caller takes them: an answer of any size costs
  /// this member little more than the keys themselves.
  virtual void send(const pb::RangeResponse& rest, std::vector<config::KeyValue> keys, bool keys_only) = 0;
  /// `rest`, a WatchResponse, with these events. They are also written as the caller takes them.
  virtual void send(const google::protobuf::Message& rest, std::shared_ptr<WatchEvents> events) = 0;
  /// The call has taken its place in a queue, and waits for other callers as long as they like: that is no
  /// time that the member takes.
  virtual void joined_queue() {}
  /// Makes the client open a new connection for its next calls, which a load balancer can send to another
  /// member. The calls in progress continue.
  virtual void drain_connection() {}
  /// The call is over. The Work is destroyed later, never inside this.
  virtual void end(const Status& status) = 0;
  /// Does so little wait for the caller to take it that more may be made?
  virtual bool has_room() const = 0;
  /// Runs `then`, once, as soon as that is so; not inside this.
  virtual void when_room(Callback<void()> then) = 0;

 protected:
  ~Responder() = default;
};

/// One call under way. Destroying it ends what it waits for: the caller has gone, or was answered.
class Work {
 public:
  Work() = default;
  Work(const Work&) = delete;
  Work& operator=(const Work&) = delete;
  virtual ~Work() = default;

  /// The next request of a stream of them. `message` is the caller's again afterwards.
  virtual void receive(const google::protobuf::Message& /*message*/) {}
  /// No more requests come; answers may.
  virtual void requests_ended() {}
  /// The connection has taken all of an answer that is no error.
  virtual void delivered() {}
};

/// The base of a struct that translates a method.
template <typename In, typename Out>
struct Messages {
  using EtcdRequest = In;
  using Answered = Out;
};

constexpr std::string_view kClusterService = "etcdserverpb.Cluster";

struct Method {
  std::string_view service;                  ///< "etcdserverpb.KV"
  std::string_view name;                     ///< "Range"
  const google::protobuf::Message& request;  ///< an empty one
  bool streams_requests = false;
  bool streams_answers = false;
  /// `message`: the request; null if they are streamed. Returns: null if the call is over already.
  std::unique_ptr<Work> (*begin)(const Invocation& invocation, Responder& responder,
                                 const google::protobuf::Message* message) = nullptr;
  bool may_wait = false;  ///< has one answer, for which its caller may wait for as long as it likes

  bool is_stream() const { return streams_requests || streams_answers; }
  /// Its caller says when it ends.
  bool lasts() const { return is_stream() || may_wait; }
  /// It goes on when its token has ended. So does each watch, but their stream opens no new one.
  bool outlasts_token() const { return lasts() && name != "Watch"; }
};

/// Each service has a file with this name, and a function in methods.cc's list.
using Methods = std::span<const Method>;
Methods key_methods();
Methods watch_methods();
Methods lease_methods();
Methods cluster_methods();
Methods maintenance_methods();
Methods auth_methods();
Methods lock_methods();
Methods election_methods();
Methods health_methods();

const std::vector<const Method*>& all_methods();
/// `path`: "/etcdserverpb.KV/Range". Returns: null if there is none.
const Method* find_method(std::string_view path);
/// For a path without a method: whether the service or the method is what this version does not know.
Status unknown_method(std::string_view path);

}  // namespace holdfast::rpc::etcd
