#pragma once

#include <algorithm>
#include <asio/buffer.hpp>
#include <asio/local/connect_pair.hpp>
#include <asio/local/stream_protocol.hpp>
#include <utility>

#include "net/alarm.h"
#include "net/event_loop.h"

namespace holdfast::bench::fleet {

/// Measures how long a readable socket waits for the event loop of this process. Real instances do not share
/// a thread, so they would not mistake that wait for a silent member.
class OwnLag {
 public:
  explicit OwnLag(net::EventLoop& loop) : loop_(loop), writer_(loop.io()), reader_(loop.io()), pause_(loop) {
    asio::local::connect_pair(writer_, reader_);
    measure();
  }

  Duration value() const { return sent_at_ == kNever ? last_ : std::max(last_, loop_.now() - sent_at_); }

 private:
  void measure() {
    // The read must start first, or it would complete without passing through the reactor's queue.
    reader_.async_read_some(asio::buffer(&byte_, 1), [this](asio::error_code error, std::size_t /*bytes*/) {
      if (error) return;
      last_ = loop_.now() - std::exchange(sent_at_, kNever);
      pause_.set_after(milliseconds(50), [this] { measure(); });
    });
    sent_at_ = loop_.now();
    writer_.write_some(asio::buffer(&byte_, 1));
  }

  net::EventLoop& loop_;
  asio::local::stream_protocol::socket writer_;
  asio::local::stream_protocol::socket reader_;
  net::Alarm pause_;
  char byte_ = 0;
  Instant sent_at_ = kNever;
  Duration last_{0};
};

}  // namespace holdfast::bench::fleet
