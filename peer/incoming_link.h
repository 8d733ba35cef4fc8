#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/alarm.h"
#include "net/framed_stream.h"
#include "net/socket.h"
#include "node/lifetime.h"
#include "peer/call_server.h"
#include "peer/context.h"
#include "peer/copies.h"
#include "peer/traffic_meter.h"

namespace holdfast::peer {

/// An accepted connection, on which this member receives from one other: messages of raft, or calls.
///
///     greeting --Hello--> welcome --end, error, anything that does not belong there--> closed
///         \---not liked (after a Refusal), deadline, garbage--> closed
///
/// While bytes come it says so every interval; when none come for several, it is over as well.
///
/// Whatever comes in, it ends at most this connection.
class IncomingLink {
 public:
  struct Owner {
    virtual ~Owner() = default;
    virtual const std::vector<Peer>& peers() const = 0;
    /// The process that is connected as this member while another one greets. Returns: null if there is none
    /// that is alive, or if the newcomer takes its place.
    virtual IncomingLink* rival_of(const Hello& coming) = 0;
    /// The handshake succeeded. May destroy other links, not this one.
    virtual void welcomed(IncomingLink& link) = 0;
    /// It is over: destroys the link.
    virtual void closed(IncomingLink& link) = 0;
  };

  IncomingLink(Context& context, Owner& owner, net::Socket socket);
  ~IncomingLink();
  IncomingLink(const IncomingLink&) = delete;
  IncomingLink& operator=(const IncomingLink&) = delete;

  /// None before the handshake.
  MemberId member() const { return member_; }
  /// Where it comes from.
  const std::string& host() const { return stream_.remote().host; }
  /// What it said in the handshake.
  const Hello& greeting() const { return greeting_; }
  /// Bytes have come of late.
  bool is_alive() const { return silent_intervals_ <= 1; }

 private:
  void on_greeting();
  void on_hello(const Hello& hello);
  void on_inquiry(const Hello& hello);
  /// `coming` claims to be the member on this link. Notifies and challenges the connected process.
  Refusal refuse_rival(const Hello& coming, const std::string& address);
  void reply_refusal(const Hello& hello, const Refusal& refusal);
  void send_last(Frame frame);
  void serve_calls();
  std::optional<Result<Decoded>> decode_next();
  void on_frames();
  std::optional<std::string> receive_message(Decoded frame);
  std::optional<std::string> receive_call(Decoded frame);
  void on_interval();
  std::uint64_t arrivals() const { return counters_.read_calls + counters_.frames_read; }
  void close(const std::string& reason);

  Context& context_;
  SecretCheck secret_{context_.secret};
  Owner& owner_;
  net::StreamCounters counters_;  // outlives the stream
  net::FramedStream stream_;
  TrafficMeter meter_;
  net::Alarm alarm_;  // the handshake's deadline, the goodbye's, or the interval's end
  std::uint64_t arrivals_before_ = 0;
  int silent_intervals_ = 0;
  MemberId member_;
  std::string name_;
  Hello greeting_;
  AnsweredChallenges answered_;
  // If the connection is for calls. Owners: this link, then Calls while what is under way is cancelled.
  std::shared_ptr<CallServer> calls_;
  bool answers_wait_ = false;  // too many of them: no calls are read until the member has taken some
  node::Lifetime lifetime_;
};

}  // namespace holdfast::peer
