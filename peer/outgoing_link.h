#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/random.h"
#include "net/alarm.h"
#include "peer/call_client.h"
#include "peer/dialler.h"
#include "peer/traffic_meter.h"

namespace holdfast::peer {

/// The connection on which this member sends to one other. It dials until it is destroyed.
///
///     pausing --alarm--> dialling --Hello--> connected
///        ^-- refused, error --+---- end, error ---+
///
/// After the Hello, it receives only signs of life, challenges and reports of a second copy. It closes when
/// the signs of life stop, because the network may have dropped a connection that both kernels consider open.
class OutgoingLink {
 public:
  OutgoingLink(Context& context, Peer peer, Random random);

  void start();
  /// Queues the message, or drops it: while not connected, or while too much is queued.
  void send(const raft::Message& message);
  /// The member has just shown that it is up, and said where: does not let a long pause run out.
  void hurry(const Hello& greeting);

  /// What is known of the member has changed. A connection to another data directory is given up; while there
  /// is none, a new place is tried at once.
  void know(Peer peer);

  const Peer& peer() const { return peer_; }
  /// Where it is connected, or tries to.
  const Endpoint& place() const;
  bool connected() const { return state_ == State::kConnected; }
  /// The run of the connected process. Zero without a connection.
  raft::RunId run() const { return connected() ? shown_run_ : raft::RunId(); }
  std::uint64_t dropped() const { return dropped_; }

 private:
  enum class State { kPausing, kDialling, kConnected };

  void dial();
  void on_greeting(const Result<Decoded>& response);
  void on_hello(const Hello& answer);
  void on_refusal(const Refusal& refusal);
  void on_answer();
  void on_interval();
  void on_second_copy(const SecondCopy& copy);
  void give_up(const std::string& reason);
  void pause();

  Context& context_;
  Peer peer_;
  node::TrafficCounters& traffic_;
  TrafficMeter meter_;
  std::size_t place_ = 0;      // of its addresses; the next one after each that failed
  std::string shown_data_id_;  // on the connection there is
  raft::RunId shown_run_;      // likewise
  Random random_;

  State state_ = State::kPausing;
  net::Alarm alarm_;  // the end of the pause or of the interval
  Dialler dialler_{context_,
                   {.max_frame_bytes = kMaxGreetingBytes, .max_queue_bytes = context_.max_queue_bytes}};
  std::optional<CallClient> calls_;  // while it is connected
  milliseconds next_pause_;
  int silent_intervals_ = 0;
  bool refused_ = false;  // by its last answer
  int copies_refused_ = 0;
  std::uint64_t dropped_ = 0;
};

}  // namespace holdfast::peer
