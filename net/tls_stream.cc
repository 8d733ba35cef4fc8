#include "net/tls_stream.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <asio/error.hpp>
#include <asio/post.hpp>
#include <chrono>
#include <span>
#include <utility>

#include "net/admission.h"
#include "net/served_connection.h"
#include "tls/failure.h"

namespace holdfast::net {
namespace {

using Wait = asio::ip::tcp::socket::wait_type;

// Of a record of TLS: its kind, two bytes for the version, two for the length of what follows.
constexpr std::size_t kHeaderBytes = 5;
constexpr std::size_t kMaxRecordBytes = kHeaderBytes + 16'384;
constexpr unsigned char kHandshakeRecord = 0x16;
constexpr unsigned char kMajorVersion = 0x03;
// An alert. Ref: RFC 8446, section 6
constexpr unsigned char kHandshakeFailure = 40;
// Encrypted at once. More would only wait for the socket in another form.
constexpr std::size_t kMaxUnsentBytes = 4 * kMaxRecordBytes;

Instant now() {
  return Instant(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

/// Asio has a category of its own for the system's errors, and codes of two categories are never equal.
asio::error_code as_asio(const std::error_code& error) {
  return error.category() == std::system_category() ? asio::error_code(error.value(), asio::system_category())
                                                    : error;
}

/// The socket counts as readable once so many bytes are there, or the stream has ended.
void wake_at(asio::ip::tcp::socket& socket, std::size_t bytes) {
  asio::error_code ignored;  // then it is looked at more often
  socket.set_option(asio::socket_base::receive_low_watermark(static_cast<int>(bytes)), ignored);
}

/// All that can be said before there is a session.
void send_alert(asio::ip::tcp::socket& socket, unsigned char description) {
  const std::array<unsigned char, 7> alert = {0x15, kMajorVersion, 0x01, 0x00, 0x02, 0x02, description};
  ::send(socket.native_handle(), alert.data(), alert.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
}

bool starts_urgently(asio::ip::tcp::socket& socket) {
  std::array<char, 4096> first;  // A ClientHello with a post-quantum key has about 2 KiB.
  const ssize_t seen = ::recv(socket.native_handle(), first.data(), first.size(), MSG_PEEK);
  return seen > 0 && is_urgent({first.data(), static_cast<std::size_t>(seen)});
}

bool has_ended(asio::ip::tcp::socket& socket) {
  pollfd looked_at{socket.native_handle(), POLLRDHUP, 0};
  return ::poll(&looked_at, 1, 0) != 0;
}

}  // namespace

TlsStream::TlsStream(asio::ip::tcp::socket socket, Encryption encryption, Refused refused, bool is_client)
    : socket_(std::move(socket)),
      encryption_(std::move(encryption)),
      refused_(std::move(refused)),
      client_queue_(is_client ? &asio::use_service<ClientQueue>(context()) : nullptr),
      opening_(socket_.get_executor(), asio::steady_timer::time_point::max()) {}

TlsStream::TlsStream(asio::ip::tcp::socket socket, tls::Credentials& credentials, const std::string& host,
                     bool declares_holder)
    : TlsStream(std::move(socket), {}, {}) {
  session_ = std::make_unique<tls::Session>(credentials, now(), socket_.native_handle(), host);
  if (declares_holder) session_->declare_holder();
}

void TlsStream::async_open(Callback<void(asio::error_code)> opened) {
  when_open(std::move(opened));
  state_ = State::kOpening;
  if (!session_) return await_first_bytes();
  asio::post(socket_.get_executor(), [self = shared_from_this()] { self->on_step(); });
}

void TlsStream::when_open(Callback<void(asio::error_code)> opened) {
  opening_.async_wait([self = shared_from_this(), opened = std::move(opened)](asio::error_code) mutable {
    opened(self->outcome_);
  });
}

void TlsStream::cancel() {
  asio::error_code ignored;  // a socket that is closed has nothing in flight
  socket_.cancel(ignored);
  if (state_ == State::kNew) opening_.cancel();
}

std::string TlsStream::host() const {
  asio::error_code gone;
  return socket_.remote_endpoint(gone).address().to_string();
}

void TlsStream::await_first_bytes() {
  auto readable = [self = shared_from_this()](asio::error_code error) {
    error ? self->open(State::kNew, error) : self->look_at_first_bytes();
  };
  socket_.async_wait(Wait::wait_read, in_turn(client_queue_, std::move(readable)));
}

/// A frame of Cap'n Proto that began like TLS would have 23 segments or more than anybody is sent. Nothing is
/// taken out of the socket, and no memory held, before the first message of a handshake is there as a whole.
void TlsStream::look_at_first_bytes() {
  std::array<unsigned char, kHeaderBytes> first{};
  const ssize_t seen = ::recv(socket_.native_handle(), first.data(), first.size(), MSG_PEEK);
  if (seen < 0 && (errno == EAGAIN || errno == EINTR)) return await_first_bytes();
  if (seen < 0) return open(State::kNew, {errno, asio::system_category()});
  const auto there = static_cast<std::size_t>(seen);
  const bool is_encrypted =
      there > 0 && first[0] == kHandshakeRecord && (there == 1 || first[1] == kMajorVersion);
  if (!is_encrypted) {
    const bool has_spoken = there > 0;
    if (has_spoken && encryption_.use == Encryption::Use::kRequired) return refuse(tls::Failure::kPlaintext);
    return has_spoken && client_queue_ != nullptr ? await_admission(false) : open(State::kPlain);
  }
  const std::size_t wanted = there < first.size() ? first.size() : kHeaderBytes + 256 * first[3] + first[4];
  asio::error_code error;
  if (wanted <= kMaxRecordBytes && socket_.available(error) < wanted && !has_ended(socket_)) {
    wake_at(socket_, wanted);
    return await_first_bytes();
  }
  wake_at(socket_, 1);
  if (encryption_.use == Encryption::Use::kOff) {
    send_alert(socket_, kHandshakeFailure);
    return refuse(tls::Failure::kEncrypted);
  }
  await_admission(true);
}

void TlsStream::await_admission(bool is_encrypted) {
  auto& admission = asio::use_service<Admission>(context());
  auto start = [self = shared_from_this(), is_encrypted](bool is_late) {
    return self->start(is_encrypted, is_late);
  };
  if (client_queue_ == nullptr) return admission.add_member(host(), std::move(start));
  admission.add_client(host(), starts_urgently(socket_), std::move(start));
}

/// In plaintext, a client may shut down its side after the request, and still expect the response.
bool TlsStream::start(bool is_encrypted, bool is_late) {
  if (!socket_.is_open() || ((is_encrypted || is_late) && has_ended(socket_))) {
    if (is_late && refused_) refused_(tls::Failure::kBusy);
    asio::error_code ignored;
    socket_.close(ignored);
    open(State::kNew, asio::error::operation_aborted);
    return false;
  }
  if (!is_encrypted) {
    open(State::kPlain);
    return true;
  }
  session_ = std::make_unique<tls::Session>(*encryption_.credentials, now(), socket_.native_handle());
  under_way_.emplace(asio::use_service<Handshakes>(context()), [this] {
    asio::error_code ignored;
    under_way_.reset();
    socket_.close(ignored);
  });
  on_step();
  return true;
}

void TlsStream::on_step() {
  if (!socket_.is_open()) return open(State::kNew, asio::error::operation_aborted);
  std::error_code said;
  session_->shake_hands(said);
  const asio::error_code error = as_asio(said);
  if (!error) return open(State::kEncrypted);
  if (error != asio::error::would_block) return refuse(error);
  auto ready = [self = shared_from_this()](asio::error_code failure) {
    failure ? self->open(State::kNew, failure) : self->on_step();
  };
  socket_.async_wait(session_->wants_to_write() ? Wait::wait_write : Wait::wait_read,
                     in_turn(client_queue_, std::move(ready)));
}

void TlsStream::refuse(asio::error_code reason) {
  was_refused_ = true;
  if (refused_) refused_(reason);
  if (reason != tls::Failure::kPlaintext) return open(State::kRefused, reason);
  refusal_ = reason;
  open(State::kPlain);
}

void TlsStream::open(State state, asio::error_code error) {
  state_ = state;
  outcome_ = error;
  under_way_.reset();
  opening_.cancel();
}

void TlsStream::async_peek(std::size_t bytes, Seen seen) {
  if (!socket_.is_open()) {
    asio::post(socket_.get_executor(),
               [seen = std::move(seen)]() mutable { seen(asio::error::operation_aborted, {}); });
    return;
  }
  state_ == State::kEncrypted ? peek_encrypted(bytes, std::move(seen)) : peek_plain(bytes, std::move(seen));
}

void TlsStream::peek_plain(std::size_t bytes, Seen seen) {
  std::string there(bytes, '\0');
  const ssize_t count = ::recv(socket_.native_handle(), there.data(), bytes, MSG_PEEK);
  const bool may_come = count < 0 && (errno == EAGAIN || errno == EINTR);
  const asio::error_code error =
      count < 0 && !may_come ? asio::error_code(errno, asio::system_category()) : asio::error_code();
  there.resize(count > 0 ? static_cast<std::size_t>(count) : 0);
  if (there.size() == bytes || error || count == 0 || has_ended(socket_)) {
    wake_at(socket_, 1);
    asio::post(socket_.get_executor(), [error, there = std::move(there), seen = std::move(seen)]() mutable {
      seen(error, std::move(there));
    });
    return;
  }
  // What is there would wake it at once, for as long as the rest does not come.
  wake_at(socket_, bytes);
  await_more(bytes, std::move(seen));
}

/// A record may have a single byte, and OpenSSL looks no further than one: so they are taken out, and kept
/// for the first read.
void TlsStream::peek_encrypted(std::size_t bytes, Seen seen) {
  asio::error_code error;
  bool is_over = false;
  while (peeked_.size() < bytes && !is_over) {
    std::string more(bytes - peeked_.size(), '\0');
    std::error_code said;
    more.resize(session_->read(std::as_writable_bytes(std::span(more)), said));
    error = as_asio(said);
    is_over = more.empty();
    peeked_ += more;
  }
  if (error == asio::error::would_block) return await_more(bytes, std::move(seen));
  asio::post(socket_.get_executor(),
             [error, there = peeked_, seen = std::move(seen)]() mutable { seen(error, std::move(there)); });
}

void TlsStream::await_more(std::size_t bytes, Seen seen) {
  socket_.async_wait(Wait::wait_read, [self = shared_from_this(), bytes,
                                       seen = std::move(seen)](asio::error_code failure) mutable {
    failure ? seen(failure, {}) : self->async_peek(bytes, std::move(seen));
  });
}

void TlsStream::async_read_some(asio::mutable_buffer buffer, Moved moved) {
  if (refusal_) {
    asio::post(socket_.get_executor(), [reason = std::exchange(refusal_, {}),
                                        moved = std::move(moved)]() mutable { moved(reason, 0); });
    return;
  }
  switch (state_) {
    case State::kEncrypted:
      return read(buffer, std::move(moved));
    case State::kNew:
      return async_open(
          [self = shared_from_this(), buffer, moved = std::move(moved)](asio::error_code error) mutable {
            error ? moved(error, 0) : self->async_read_some(buffer, std::move(moved));
          });
    default:
      socket_.async_read_some(buffer, std::move(moved));
  }
}

void TlsStream::read(asio::mutable_buffer buffer, Moved moved) {
  if (peeked_.empty() && !session_->has_unread()) return await_readable(buffer, std::move(moved));
  auto has_more = [self = shared_from_this(), buffer, moved = std::move(moved)]() mutable {
    self->on_readable(buffer, std::move(moved));
  };
  asio::post(socket_.get_executor(), in_turn(client_queue_, std::move(has_more)));
}

void TlsStream::await_readable(asio::mutable_buffer buffer, Moved moved) {
  auto readable = [self = shared_from_this(), buffer,
                   moved = std::move(moved)](asio::error_code error) mutable {
    error ? moved(error, 0) : self->on_readable(buffer, std::move(moved));
  };
  socket_.async_wait(Wait::wait_read, in_turn(client_queue_, std::move(readable)));
}

void TlsStream::on_readable(asio::mutable_buffer buffer, Moved moved) {
  if (!socket_.is_open()) return moved(asio::error::operation_aborted, 0);
  if (!peeked_.empty()) {
    const std::size_t bytes = asio::buffer_copy(buffer, asio::buffer(peeked_));
    peeked_.erase(0, bytes);
    return moved({}, bytes);
  }
  std::error_code said;
  const std::size_t bytes =
      session_->read(std::span(static_cast<std::byte*>(buffer.data()), buffer.size()), said);
  asio::error_code error = as_asio(said);
  if (error == asio::error::would_block) return await_readable(buffer, std::move(moved));
  if (!error && bytes == 0) error = asio::error::eof;
  moved(error, bytes);
}

/// What was encrypted counts as written once all of it has left: until then the caller shows the same bytes
/// again, and the session has them.
std::size_t TlsStream::write_some(const Buffers& buffers, asio::error_code& error) {
  error.clear();
  if (writes_plain()) return socket_.write_some(buffers, error);
  if (state_ == State::kRefused) return asio::buffer_size(buffers);
  if (state_ != State::kEncrypted) {
    error = asio::error::would_block;
    return 0;
  }
  std::error_code said;
  if (unacknowledged_ == 0) {
    for (const asio::const_buffer& buffer : buffers) {
      if (session_->unsent() >= kMaxUnsentBytes) break;
      const std::size_t bytes = std::min(buffer.size(), kMaxUnsentBytes);
      session_->encrypt(std::span(static_cast<const std::byte*>(buffer.data()), bytes), said);
      if (error = as_asio(said); error) return 0;
      unacknowledged_ += bytes;
      if (bytes < buffer.size()) break;
    }
  }
  session_->flush(said);
  error = as_asio(said);
  return error ? 0 : std::exchange(unacknowledged_, 0);
}

void TlsStream::async_write_some(Buffers buffers, Moved moved) {
  if (writes_plain()) return socket_.async_write_some(buffers, std::move(moved));
  if (state_ == State::kNew || state_ == State::kOpening) {
    when_open([self = shared_from_this(), buffers = std::move(buffers),
               moved = std::move(moved)](asio::error_code error) mutable {
      if (self->state_ == State::kNew) return moved(error, 0);
      self->async_write_some(std::move(buffers), std::move(moved));
    });
    return;
  }
  socket_.async_wait(Wait::wait_write, [self = shared_from_this(), buffers = std::move(buffers),
                                        moved = std::move(moved)](asio::error_code error) mutable {
    if (!error && !self->socket_.is_open()) error = asio::error::operation_aborted;
    const std::size_t bytes = error ? 0 : self->write_some(buffers, error);
    if (error == asio::error::would_block)
      return self->async_write_some(std::move(buffers), std::move(moved));
    moved(error, bytes);
  });
}

void TlsStream::end() {
  if (state_ == State::kEncrypted && socket_.is_open()) session_->end();
  asio::error_code ignored;  // the connection may be gone already
  socket_.shutdown(asio::ip::tcp::socket::shutdown_send, ignored);
}

}  // namespace holdfast::net
