#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "net/alarm.h"
#include "node/ports/member_calls.h"
#include "peer/dialler.h"
#include "peer/traffic_meter.h"

namespace holdfast::peer {

/// The connection on which this member calls one other. It is there while the log's is: OutgoingLink owns it.
///
///     dialling --socket--> greeting --Hello--> connected
///        ^--- pause ---------- error, deadline, end ---|
class CallClient {
 public:
  /// `place`: where the log's connection has found the member.
  CallClient(Context& context, const Peer& peer, Endpoint place);
  /// Calls under way fail.
  ~CallClient();
  CallClient(const CallClient&) = delete;
  CallClient& operator=(const CallClient&) = delete;

  /// See node::MemberCalls::call. Requires: it is connected.
  void call(std::uint64_t number, Blob payload, node::MemberCalls::Answered answered);
  /// Returns: false if it is not one of the calls under way.
  bool cancel(std::uint64_t number);

 private:
  void dial();
  void on_greeting(const Result<Decoded>& response);
  void on_answers();
  void on_progress();
  void on_interval();
  std::uint64_t arrivals() const { return counters_.read_calls + counters_.frames_read; }
  void give_up(const std::string& reason);
  void disconnect(const std::string& reason);

  Context& context_;
  const Peer peer_;
  const Endpoint place_;
  net::Alarm alarm_;              // the end of the pause or of the interval
  net::StreamCounters counters_;  // outlives the stream
  Dialler dialler_{context_, {.max_frame_bytes = kMaxGreetingBytes, .counters = &counters_}};
  TrafficMeter meter_;
  bool connected_ = false;
  std::uint64_t arrivals_before_ = 0;
  int silent_intervals_ = 0;

  std::map<std::uint64_t, node::MemberCalls::Answered> calls_;  // under way
  // Those of them that the stream was not given yet: of these alone it is certain that nobody has them.
  std::map<std::uint64_t, Frame> unsent_;
  std::size_t unsent_bytes_ = 0;
};

}  // namespace holdfast::peer
