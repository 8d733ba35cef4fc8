#include "net/byte_stream.h"

#include <algorithm>
#include <asio/error.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "net/buffer_budget.h"
#include "net/end_of_turn.h"
#include "net/graceful_close.h"

namespace holdfast::net {
namespace {

// What a connection is read into: it grows with what comes, since thousands may be idle.
constexpr std::size_t kSmallestRead = 512;
constexpr std::size_t kLargestRead = 64 * limits::kKiB;
// A larger read buffer is freed after the connection has received nothing for kTrimInterval.
constexpr std::size_t kLargestIdleRead = 4 * limits::kKiB;
constexpr std::chrono::seconds kTrimInterval{1};
// Written at once; then others have their turn.
constexpr std::size_t kMaxBytesPerTurn = 512 * limits::kKiB;
constexpr milliseconds kHurriedCloseTime{20};

}  // namespace

/// Everything that an operation in flight touches, so that the stream itself may go at any time.
class ByteStream::State : public std::enable_shared_from_this<State> {
 public:
  State(Socket socket, Handler& handler)
      : socket_(std::move(socket)),
        handler_(&handler),
        end_of_turn_(
            asio::use_service<EndOfTurn>(asio::query(socket_.get_executor(), asio::execution::context))) {}

  void set_reading(bool reads) {
    reads_ = reads;
    if (reads) read();
  }
  void write_soon();
  std::size_t unsent() const { return outgoing_.size() - sent_; }
  void end() {
    end_wanted_ = true;
    write_soon();
  }
  void hurry_close() { is_hurried_ = true; }
  void abandon();

  Socket socket_;

 private:
  void read();
  void on_read(asio::error_code error, std::size_t bytes);
  void schedule_trim();
  void trim_if_idle();
  void write();
  /// An empty buffer is not charged to the budget, so only a small one is kept.
  void free_write_buffer() {
    if (outgoing_.capacity() >= BufferCharge::kUnitBytes) outgoing_.shrink_to_fit();
  }
  void on_written(asio::error_code error, std::size_t bytes);
  void lost(const char* doing, const asio::error_code& error);

  Handler* handler_;  // null: the stream is gone
  EndOfTurn& end_of_turn_;
  std::vector<char> incoming_;
  std::unique_ptr<asio::steady_timer> trim_timer_;  // only while incoming_ is large
  bool has_read_ = false;                           // since the timer was set
  bool is_trimming_ = false;                        // the read was cancelled to free its buffer
  bool reads_ = true;
  bool is_reading_ = false;  // incoming_ is in use, by a read or by the handler
  bool is_over_ = false;     // nothing more arrives
  bool is_lost_ = false;

  std::string outgoing_;
  BufferCharge outgoing_charge_{socket_.accounts().responses};
  std::size_t sent_ = 0;       // of outgoing_
  bool is_writing_ = false;    // an operation is in flight
  bool is_write_due_ = false;  // at the end of a turn
  bool end_wanted_ = false;
  bool is_hurried_ = false;
  bool end_sent_ = false;
};

void ByteStream::State::read() {
  if (!reads_ || is_reading_ || is_over_ || !handler_) return;
  is_reading_ = true;
  if (incoming_.empty()) incoming_.resize(kSmallestRead);
  socket_.async_read_some(asio::buffer(incoming_),
                          [self = shared_from_this()](asio::error_code error, std::size_t bytes) {
                            self->on_read(error, bytes);
                          });
}

void ByteStream::State::on_read(asio::error_code error, std::size_t bytes) {
  socket_.count_received(bytes);
  // is_reading_ stays set during the call. If the handler resumes reading, the next read must not start yet:
  // it would overwrite the bytes that the handler is using, and its buffer may be replaced below.
  if (handler_ && !is_over_ && bytes > 0) handler_->received({incoming_.data(), bytes});
  is_reading_ = false;
  if (!handler_ || is_over_) return;
  if (std::exchange(is_trimming_, false) && error == asio::error::operation_aborted) error.clear();
  if (error == asio::error::eof) {
    is_over_ = true;
    return handler_->ended(std::nullopt);
  }
  if (error && socket_.was_refused()) {
    is_over_ = true;  // the peer can still be told why
    return handler_->ended(
        Error{Errc::kInvalidArgument, "the connection was refused: " + error.message(), {}});
  }
  if (error) return lost("reading", error);
  const std::size_t wanted = std::clamp(2 * bytes, kSmallestRead, kLargestRead);
  const bool must_grow = bytes == incoming_.size() && wanted > bytes;
  if (must_grow || wanted < incoming_.size() / 4) incoming_ = std::vector<char>(wanted);
  has_read_ = true;
  if (incoming_.size() > kLargestIdleRead && !trim_timer_) schedule_trim();
  read();
}

void ByteStream::State::schedule_trim() {
  has_read_ = false;
  trim_timer_ = std::make_unique<asio::steady_timer>(socket_.get_executor(), kTrimInterval);
  trim_timer_->async_wait([weak = weak_from_this()](asio::error_code error) {
    if (const auto self = weak.lock(); self && !error) self->trim_if_idle();
  });
}

/// The pending read uses the buffer, so the read is cancelled, and on_read() shrinks the buffer.
void ByteStream::State::trim_if_idle() {
  trim_timer_.reset();
  if (!handler_ || is_over_ || end_wanted_ || incoming_.size() <= kLargestIdleRead) return;
  // Cancelling would also abort a write.
  if (has_read_ || !is_reading_ || is_writing_) return schedule_trim();
  is_trimming_ = true;
  socket_.cancel();
}

void ByteStream::State::write_soon() {
  if (is_write_due_ || is_writing_ || is_lost_ || !handler_) return;
  is_write_due_ = true;
  end_of_turn_.add_deferrable([self = shared_from_this()] {
    self->is_write_due_ = false;
    self->write();
  });
}

void ByteStream::State::write() {
  std::size_t written = 0;
  while (handler_ && !is_writing_ && !is_lost_) {
    if (sent_ == outgoing_.size()) {
      outgoing_.clear();
      outgoing_charge_.set(0);
      sent_ = 0;
      if (written >= kMaxBytesPerTurn) return free_write_buffer(), write_soon();
      handler_->fill(outgoing_);
      if (outgoing_.empty()) free_write_buffer();
      if (!handler_ || outgoing_.empty()) break;
    }
    asio::error_code error;
    const auto rest = asio::buffer(outgoing_) + sent_;
    const std::size_t bytes = socket_.write_some(asio::const_buffer(rest), error);
    sent_ += bytes;
    written += bytes;
    socket_.count_sent(bytes);
    if (error == asio::error::would_block || error == asio::error::try_again) {
      is_writing_ = true;
      outgoing_charge_.set(outgoing_.capacity());
      socket_.async_write_some(asio::const_buffer(asio::buffer(outgoing_) + sent_),
                               [self = shared_from_this()](asio::error_code failure, std::size_t count) {
                                 self->on_written(failure, count);
                               });
    } else if (error) {
      return lost("writing", error);
    }
  }
  if (handler_ && end_wanted_ && !is_writing_ && !is_lost_ && unsent() == 0 &&
      !std::exchange(end_sent_, true)) {
    socket_.shutdown_send();
  }
}

void ByteStream::State::on_written(asio::error_code error, std::size_t bytes) {
  socket_.count_sent(bytes);
  is_writing_ = false;
  sent_ += bytes;
  if (!handler_) return abandon();
  if (error) return lost("writing", error);
  write();
}

void ByteStream::State::lost(const char* doing, const asio::error_code& error) {
  is_over_ = true;
  if (std::exchange(is_lost_, true)) return;
  socket_.close();
  // Only the buffer of a pending write is charged to the budget, so any other buffer is freed immediately.
  if (!is_writing_) {
    std::string().swap(outgoing_);
    sent_ = 0;
  }
  const std::string why = std::string("the connection was lost while ") + doing + ": " + error.message();
  // Not inside a call to the stream.
  asio::post(socket_.get_executor(), [self = shared_from_this(), why] {
    if (self->handler_) self->handler_->ended(Error{Errc::kUnavailable, why, {}});
  });
}

void ByteStream::State::abandon() {
  handler_ = nullptr;
  if (!end_wanted_) return socket_.close();
  if (is_writing_) return;  // its handler comes back here
  socket_.cancel();
  OutgoingQueue rest;
  rest.add(std::string_view(outgoing_).substr(sent_));
  CloseLimits limits;
  if (is_hurried_) limits.after_sending = kHurriedCloseTime;
  close_gracefully(std::move(socket_), std::move(rest), limits);
}

ByteStream::ByteStream(Socket socket, Handler& handler)
    : state_(std::make_shared<State>(std::move(socket), handler)) {
  state_->set_reading(true);
}
ByteStream::~ByteStream() { state_->abandon(); }

void ByteStream::write_soon() { state_->write_soon(); }
void ByteStream::set_reading(bool reads) { state_->set_reading(reads); }
std::size_t ByteStream::unsent() const { return state_->unsent(); }
void ByteStream::end() { state_->end(); }
void ByteStream::hurry_close() { state_->hurry_close(); }
bool ByteStream::was_refused() const { return state_->socket_.was_refused(); }
const BufferAccounts& ByteStream::accounts() const { return state_->socket_.accounts(); }
const Endpoint& ByteStream::local() const { return state_->socket_.local(); }
const Endpoint& ByteStream::remote() const { return state_->socket_.remote(); }

}  // namespace holdfast::net
