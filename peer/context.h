#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/callback.h"
#include "base/limits.h"
#include "base/logging.h"
#include "base/time.h"
#include "net/encryption.h"
#include "net/event_loop.h"
#include "node/ports/transport.h"
#include "peer/calls.h"
#include "peer/frame_checksum.h"
#include "peer/handshake.h"
#include "peer/shared_secret.h"
#include "raft/messages.h"

namespace holdfast::peer {

/// Lets one of many equal lines of logging through every so often: what goes wrong with a peer goes wrong
/// again a second later, and a stranger must not fill the disk.
class RepeatedLines {
 public:
  RepeatedLines(Duration interval, std::size_t most_keys) : interval_(interval), most_keys_(most_keys) {}

  /// Returns: how many lines of this key were held back since the last one; nullopt if this one is, too.
  std::optional<std::uint64_t> pass(const std::string& key, Instant now) {
    if (lines_.size() >= most_keys_ && !lines_.contains(key)) {
      forget_old(now);
      if (lines_.size() >= most_keys_) {
        return std::nullopt;
      }
    }
    auto [line, fresh] = lines_.try_emplace(key, Line{now, 0});
    if (!fresh && now - line->second.last < interval_) {
      ++line->second.held_back;
      return std::nullopt;
    }
    const std::uint64_t held_back = line->second.held_back;
    line->second = Line{now, 0};
    return held_back;
  }

 private:
  struct Line {
    Instant last;
    std::uint64_t held_back = 0;
  };

  void forget_old(Instant now) {
    std::erase_if(lines_, [&](const auto& line) { return now - line.second.last >= interval_; });
  }

  const Duration interval_;
  const std::size_t most_keys_;
  std::map<std::string, Line> lines_;
};

struct Timing {
  milliseconds connect_timeout{1000};
  milliseconds handshake_timeout{2000};
  milliseconds least_pause{50};       ///< before dialling again; doubles...
  milliseconds most_pause{1000};      ///< ...up to this
  milliseconds stall_timeout{4000};   ///< a connection that takes no bytes for so long is given up
  milliseconds alive_interval{1000};  ///< between two signs of life
};

/// A connection is given up after so many intervals without a sign of life. Counted, not measured: a process
/// that was stopped, or starved, has heard nothing for long and finds it all in its sockets.
constexpr int kMostSilentIntervals = 4;

/// What a transport tells. Called on the loop, never inside a call of the transport; a callback must not
/// destroy the transport.
struct Events {
  Callback<void(raft::Message)> received;
  /// This member can now send to `member`, which said this of itself, which clients reach at the endpoint,
  /// and which supports this feature level.
  Callback<void(MemberId member, std::string client_endpoint, raft::PeerInfo info,
                std::uint16_t feature_level)>
      connected;
  /// A member of this cluster has dialled this one, and says this of itself; it may be refused all the same.
  /// May be empty.
  Callback<void(raft::PeerInfo info)> greeted;
  /// It cannot any more; what was under way may be lost.
  Callback<void(MemberId member)> lost;
  /// `member` does not want to hear from this process; told at every attempt, until connected.
  Callback<void(MemberId member, const Refusal& refusal)> refused;
  /// The member of that name has another data directory on record for this one, which founds a cluster: the
  /// cluster exists. May be empty.
  Callback<void(std::string name, std::string recorded_data_id)> displaced;
  /// The member of that name has proved that this process runs on a copied data directory. May be empty.
  Callback<void(std::string name)> proven_copy;
  /// An authenticated peer asks for this member's report. `respond` may be called later. May be empty.
  Callback<void(const node::MemberReport& inquiry, Callback<void(node::MemberReport)> respond)> inquired;
};

/// What the links of one transport share; owned by it and outliving them.
struct Context {
  net::EventLoop& loop;
  LogSink& logging;
  Identity self;
  const Timing timing;
  const std::size_t max_queue_bytes;
  Events events;
  RepeatedLines lines;
  /// A member shows itself where this one has dialled it: what other processes of it have sent is outdated.
  /// Returns: false if one of these is alive, and this is a second copy.
  Callback<bool(const Hello&)> met;
  Calls calls;
  const net::Encryption encryption;
  const SharedSecret secret;
  node::MemberTraffic traffic = {};

  /// For a frame after the handshake.
  Result<Decoded> decode_from(MemberId member, kj::ArrayPtr<const capnp::word> frame) {
    const Result<void> intact = verify_checksum(frame);
    Result<Decoded> decoded = intact ? decode(frame) : fail(intact.error());
    if (!decoded) traffic[member].bad_frames.add();
    return decoded;
  }
  /// The same for a frame that the stream may have rejected for its header.
  Result<Decoded> decode_from(MemberId member, const Result<std::optional<Frame>>& frame) {
    if (frame) return decode_from(member, (*frame)->asPtr());
    if (frame.error().code != Errc::kUnavailable) traffic[member].bad_frames.add();
    return fail(frame.error());
  }
};

/// Of frames before the handshake: a stranger gets no more memory than this.
constexpr std::size_t kMaxGreetingBytes = 4 * limits::kKiB;

}  // namespace holdfast::peer
