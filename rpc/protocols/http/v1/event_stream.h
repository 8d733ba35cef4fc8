#pragma once

#include <capnp/dynamic.h>
#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/compat/http.h>
#include <kj/timer.h>

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "net/buffer_budget.h"
#include "rpc/events/cluster_monitor.h"
#include "rpc/events/event_share.h"
#include "rpc/events/paced_output.h"
#include "rpc/protocols/capnp/encoded_event.h"
#include "rpc/protocols/http/client.h"

namespace holdfast::rpc::http {

/// The writer of server-sent events for one response. It writes the events of its sources in order, and adds
/// heartbeats, `leaderLost` and `leaderFound` whenever it has written everything else.
///
/// A source sends its next event only after the previous one was written. A source of large events also waits
/// for room before it creates an event, so a client that does not read holds about one batch in memory.
///
/// The stream must outlive its sources. Thread: the loop's.
class EventStream {
 public:
  /// The stream ends when each of its `sources` has called end_source().
  EventStream(const Client& client, std::size_t sources);
  ~EventStream() noexcept(false) { context_.overload.remove_stream(); }

  /// Enables heartbeats. A member with many streams stretches the interval up to `longest`.
  /// `started` must announce the first heartbeat_interval(). Heartbeats announce later intervals.
  void enable_heartbeats(milliseconds requested, milliseconds longest);

  /// Resolves in the turn of a queued stream. Until then, the stream has its longest interval and sends no
  /// heartbeat, which would tell the client that its watches are current. Call it before respond().
  kj::Promise<void> wait_for_turn();
  milliseconds heartbeat_interval() const { return heartbeat_; }

  /// Sends the response, with `started` as the data of the first event. Without heartbeats, a
  /// silent stream contains only occasional comments. Requires: `client` and this object outlive the promise.
  kj::Promise<void> respond(Client& client, Response& response, capnp::DynamicStruct::Reader started);

  /// Sends the event's parameters as its data, and resolves when they were written. An empty `name` selects
  /// the name of the event's method. An `id` becomes the first field. Requires: respond() was called.
  kj::Promise<void> send(const std::shared_ptr<EncodedEvent>& event, std::string_view name = {},
                         std::string_view id = {});
  void end_source();

  /// False until respond() is called, while much output is waiting, and while other sources wait for room.
  bool has_room() const { return has_capacity() && (waiting_.empty() || is_serving_); }
  /// Runs `then` in the connection's turn, while has_room() is true. Sources are served in order of arrival.
  void when_room(Callback<void()> then);

  /// Sets the data of `leaderLost` and `leaderFound`, which is "{}" by default. An empty text delays them.
  void set_leader_data(std::string json) { leader_data_ = std::move(json); }

 private:
  struct QueuedEvent {
    EventShare memory;
    kj::Own<kj::PromiseFulfiller<void>> written;
  };

  kj::Promise<void> write_to(kj::AsyncOutputStream& out, kj::Timer& timer);
  kj::Promise<void> wait_for_text(kj::Timer& timer);
  std::string next_heartbeat();
  void wake_writer();
  void update_charge();
  bool is_leader_event_due() const;
  bool has_capacity() const;
  void schedule_waiting();
  void serve_waiting();

  ProtocolContext& context_;
  const node::FairTaskQueue::Owner connection_;
  std::size_t sources_;
  bool has_started_ = false;
  bool is_queued_ = false;
  milliseconds heartbeat_{0};  // as last announced; zero: no heartbeats
  milliseconds requested_heartbeat_{0};
  milliseconds longest_heartbeat_{0};

  // Output, in this order.
  std::size_t writing_bytes_ = 0;
  std::string text_;
  PacedOutput backlog_;
  std::vector<QueuedEvent> queued_;              // since the output was last empty
  std::size_t queued_bytes_ = 0;                 // their estimated size
  net::BufferCharge charge_;                     // for all of the above
  kj::Own<kj::PromiseFulfiller<void>> awaited_;  // by write_to(), if there is no text

  std::list<Callback<void()>> waiting_;  // for room
  bool is_scheduled_ = false;            // serve_waiting() is in the fair queue
  bool is_serving_ = false;

  ClusterMonitor::Observer cluster_;
  bool reported_leader_lost_ = false;
  std::string leader_data_ = "{}";
  node::Lifetime lifetime_;
};

/// Creates an event of the interface `Events`. The caller initializes the parameters, which take about
/// `bytes`.
template <typename Events>
std::shared_ptr<EncodedEvent> new_event(kj::StringPtr name, std::size_t bytes = 0) {
  return std::make_shared<EncodedEvent>(capnp::Schema::from<Events>().getMethodByName(name), bytes);
}

capnp::DynamicStruct::Reader params_of(EncodedEvent& event);

}  // namespace holdfast::rpc::http
