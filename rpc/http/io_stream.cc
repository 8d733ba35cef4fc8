#include "rpc/http/io_stream.h"

#include <kj/debug.h>

#include <algorithm>
#include <utility>

#include "base/limits.h"

namespace holdfast::rpc::http {
namespace {

constexpr std::size_t kReadAhead = 64 * limits::kKiB;
// Less than one piece of a watch event, so that a stalled watcher has only one piece in each buffer.
constexpr std::size_t kIoWriteAhead = 16 * limits::kKiB;
constexpr std::size_t kMaxBytesAfterClose = 64 * limits::kKiB;
// KJ's WebSocket recurses once for each fragment in the bytes of one read.
constexpr std::size_t kWebSocketReadBytes = 512;
constexpr std::string_view kVersion = "HTTP/1.x\r";

}  // namespace

IoStream::IoStream(net::Socket socket, Callback<void(const std::optional<Error>&)> ended)
    : ended_(std::move(ended)),
      incoming_([this](std::size_t taken) {
        request_bytes_ += taken;
        const std::size_t left = incoming_.size();
        if (left < kReadAhead && left + taken >= kReadAhead) stream_.set_reading(true);
      }),
      request_charge_(socket.accounts().requests),
      outgoing_charge_(socket.accounts().responses),
      stream_(std::move(socket), *this) {}

void IoStream::end_reading() { incoming_.end(); }

void IoStream::finish(Callback<void()> done) {
  finished_ = std::move(done);
  stream_.end();
}

void IoStream::write_now(std::string_view text) {
  outgoing_ += text;
  outgoing_charge_.set(outgoing_.capacity());
  stream_.write_soon();
}

void IoStream::release_request() {
  request_bytes_ = 0;
  update_request_charge();
}

void IoStream::update_request_charge() {
  request_charge_.set(request_bytes_ + incoming_.size() + (websocket_ ? websocket_->missing_bytes() : 0));
}

void IoStream::upgrade_to_websocket(std::size_t max_message_bytes) {
  websocket_ = std::make_unique<WebSocketFraming>(max_message_bytes);
}

kj::Promise<std::size_t> IoStream::tryRead(void* buffer, std::size_t least, std::size_t most) {
  if (websocket_) most = std::max(least, std::min(most, kWebSocketReadBytes));
  return incoming_.read(buffer, least, most);
}

kj::Promise<void> IoStream::write(const void* buffer, std::size_t size) {
  write_now({static_cast<const char*>(buffer), size});
  return when_room();
}

kj::Promise<void> IoStream::write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) {
  // Otherwise the line end after a large chunk would double the buffer.
  std::size_t bytes = outgoing_.size();
  for (const auto piece : pieces) bytes += piece.size();
  outgoing_.reserve(bytes);
  for (const auto piece : pieces) write_now({piece.asChars().begin(), piece.size()});
  return when_room();
}

kj::Promise<void> IoStream::when_room() {
  if (is_lost_) return KJ_EXCEPTION(DISCONNECTED, "the connection is lost");
  if (outgoing_.size() <= kIoWriteAhead) return kj::READY_NOW;
  auto waiting = kj::newPromiseAndFulfiller<void>();
  room_ = kj::mv(waiting.fulfiller);
  return kj::mv(waiting.promise);
}

void IoStream::received(std::string_view bytes) {
  ++reads_;
  if (incoming_.has_ended()) return;
  std::string framed;
  websocket_ ? websocket_->pass(bytes, framed) : framing_.pass(bytes, framed);
  if (!has_first_line_) note_first_line(framed);
  incoming_.add(framed);
  update_request_charge();
  if (incoming_.size() >= kReadAhead) stream_.set_reading(false);
  if (websocket_ && websocket_->has_pong()) stream_.write_soon();
  if (websocket_ && websocket_->violation()) end_reading();
}

void IoStream::note_first_line(std::string_view bytes) {
  const std::size_t end = bytes.find('\n');
  has_first_line_ = end != std::string_view::npos;
  first_line_end_ += bytes.substr(0, end);
  if (first_line_end_.size() > kVersion.size()) {
    first_line_end_.erase(0, first_line_end_.size() - kVersion.size());
  }
  if (has_first_line_ && first_line_end_.ends_with('\r')) first_line_end_.pop_back();
}

void IoStream::fill(std::string& out) {
  if (websocket_ && !finished_) outgoing_ += websocket_->take_pong();
  out.swap(outgoing_);
  if (outgoing_.capacity() >= net::BufferCharge::kUnitBytes) outgoing_.shrink_to_fit();
  outgoing_charge_.set(0);
  KJ_IF_MAYBE (room, room_) {
    (*room)->fulfill();
    room_ = nullptr;
  }
  // A large response keeps its connection until it is written, so that the response can still be evicted.
  if (finished_ && out.size() <= kMaxBytesAfterClose) std::exchange(finished_, {})();
}

void IoStream::ended(const std::optional<Error>& why) {
  if (why && !was_refused()) {
    is_lost_ = true;
    KJ_IF_MAYBE (room, room_) {
      (*room)->reject(KJ_EXCEPTION(DISCONNECTED, "the connection is lost"));
      room_ = nullptr;
    }
  }
  ended_(why);
  end_reading();
}

}  // namespace holdfast::rpc::http
