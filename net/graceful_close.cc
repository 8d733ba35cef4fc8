#include "net/graceful_close.h"

#include <array>
#include <asio/steady_timer.hpp>
#include <memory>
#include <utility>

namespace holdfast::net {
namespace {

/// Owned by its asio operations; gone with the last.
class GracefulClose : public std::enable_shared_from_this<GracefulClose> {
 public:
  GracefulClose(Socket socket, OutgoingQueue queue, CloseLimits limits)
      : socket_(std::move(socket)),
        queue_(std::move(queue)),
        limits_(limits),
        deadline_(socket_.get_executor()) {}

  void start() {
    close_after(limits_.duration);
    write();
    read();
  }

 private:
  void close_after(milliseconds time) {
    deadline_.expires_after(time);
    deadline_.async_wait([self = shared_from_this()](asio::error_code error) {
      if (!error) self->socket_.close();
    });
  }

  void write() {
    asio::error_code error;
    while (!queue_.empty() && !error) {
      queue_.consumed(socket_.write_some(queue_.gather(), error));
    }
    if (error == asio::error::would_block || error == asio::error::try_again) {
      socket_.async_write_some(queue_.gather(),
                               [self = shared_from_this()](asio::error_code failure, std::size_t bytes) {
                                 self->queue_.consumed(bytes);
                                 failure ? self->close() : self->write();
                               });
      return;
    }
    if (error) return close();
    socket_.shutdown_send();
    sent_ = true;
    if (peer_ended_) return close();
    if (limits_.after_sending < limits_.duration) close_after(limits_.after_sending);
  }

  void read() {
    socket_.async_read_some(asio::buffer(dropped_),
                            [self = shared_from_this()](asio::error_code error, std::size_t bytes) {
                              self->on_read(error, bytes);
                            });
  }

  void on_read(asio::error_code error, std::size_t bytes) {
    dropped_bytes_ += bytes;
    peer_ended_ = peer_ended_ || error == asio::error::eof;
    if (peer_ended_ ? sent_ : bool(error)) return close();
    // Beyond the bound the peer has to wait; it can still read what was sent to it until the time is over.
    if (!peer_ended_ && dropped_bytes_ < limits_.dropped_bytes) read();
  }

  void close() {
    deadline_.cancel();
    socket_.close();
  }

  Socket socket_;
  OutgoingQueue queue_;
  const CloseLimits limits_;
  asio::steady_timer deadline_;
  std::array<std::byte, 4 * limits::kKiB> dropped_;
  std::size_t dropped_bytes_ = 0;
  bool sent_ = false;
  bool peer_ended_ = false;
};

}  // namespace

void close_gracefully(Socket socket, OutgoingQueue queue, CloseLimits limits) {
  std::make_shared<GracefulClose>(std::move(socket), std::move(queue), limits)->start();
}

}  // namespace holdfast::net
