#pragma once

#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "net/framed_stream.h"
#include "net/listener.h"
#include "peer/calls.h"
#include "tests/catch.h"
#include "tests/peer/cluster.h"

namespace holdfast::peer::test {

/// Member 2, played by the test: it greets whoever dials, and gives signs of life where the log comes in.
/// What comes on connections for calls, and what is said there, is the test's business.
class PlayedMember {
 public:
  explicit PlayedMember(net::EventLoop& loop) {
    auto listener = net::Listener::open(loop, kAnyPort, {}, [this](net::Socket socket) {
      net::FramedStreamOptions options;
      options.max_frame_bytes = limits::kMaxPeerFrameBytes;
      greeting_.push_back(std::make_unique<net::FramedStream>(std::move(socket), options));
      greeting_.back()->when_readable([this, stream = greeting_.back().get()] { greet(*stream); });
    });
    REQUIRE(listener);
    listener_ = std::move(*listener);
  }

  Peer as_peer() const { return {MemberId(2), "n2", listener_->endpoint()}; }

  std::vector<std::unique_ptr<net::FramedStream>> logs;
  std::vector<std::unique_ptr<net::FramedStream>> calls;
  std::vector<raft::Message> received;

 private:
  void greet(net::FramedStream& stream) {
    auto frame = stream.take();
    REQUIRE(frame);
    REQUIRE(*frame);
    const auto decoded = decode(**frame);
    REQUIRE(decoded);
    Hello answer = hello_of(identity(2), MemberId(1));
    answer.for_calls = std::get<Hello>(*decoded).for_calls;
    REQUIRE(stream.send(encode(answer)));
    const auto greeted = std::find_if(greeting_.begin(), greeting_.end(),
                                      [&](const auto& other) { return other.get() == &stream; });
    (answer.for_calls ? calls : logs).push_back(std::move(*greeted));
    greeting_.erase(greeted);
    if (!answer.for_calls) stream.when_readable([this, &stream] { hear(stream); });
  }
  void hear(net::FramedStream& log) {
    for (auto frame = log.take(); frame && *frame; frame = log.take()) {
      auto decoded = decode(**frame);
      REQUIRE(decoded);
      if (auto* message = std::get_if<raft::Message>(&*decoded)) received.push_back(std::move(*message));
      REQUIRE(log.send(encode(Alive{})));
    }
    if (!log.ended() && !log.failure()) log.when_readable([this, &log] { hear(log); });
  }

  std::vector<std::unique_ptr<net::FramedStream>> greeting_;
  std::unique_ptr<net::Listener> listener_;
};

}  // namespace holdfast::peer::test
