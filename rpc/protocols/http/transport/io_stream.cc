#include "rpc/protocols/http/transport/io_stream.h"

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

}  // namespace

IoStream::IoStream(net::Socket socket, Reader& reader)
    : reader_(reader),
      incoming_([this](std::size_t taken) {
        request_bytes_ += taken;
        const std::size_t left = incoming_.size();
        if (left < kReadAhead && left + taken >= kReadAhead) stream_.set_reading(true);
      }),
      request_charge_(socket.accounts().requests),
      outgoing_charge_(socket.accounts().responses),
      stream_(std::move(socket), *this) {}

void IoStream::finish(Callback<void()> done) {
  consume(incoming_.size());
  incoming_.end();
  release_request();
  finished_ = std::move(done);
  stream_.write_soon();
}

void IoStream::write_now(std::initializer_list<std::string_view> texts) {
  for (const std::string_view text : texts) outgoing_ += text;
  outgoing_charge_.set(outgoing_.capacity());
  stream_.write_soon();
}

void IoStream::write_between(std::string_view prefix, kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces,
                             std::string_view suffix) {
  // Otherwise the suffix after a large piece would double the buffer.
  std::size_t bytes = outgoing_.size() + prefix.size() + suffix.size();
  for (const auto piece : pieces) bytes += piece.size();
  outgoing_.reserve(bytes);
  outgoing_ += prefix;
  for (const auto piece : pieces) outgoing_.append(piece.asChars().begin(), piece.size());
  write_now({suffix});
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
  write_now({std::string_view(static_cast<const char*>(buffer), size)});
  return when_room();
}

kj::Promise<void> IoStream::write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) {
  write_between("", pieces, "");
  return when_room();
}

bool IoStream::has_room() const { return !is_lost_ && outgoing_.size() <= kIoWriteAhead; }

kj::Promise<void> IoStream::when_room() {
  if (is_lost_) return KJ_EXCEPTION(DISCONNECTED, "the connection is lost");
  if (has_room()) return kj::READY_NOW;
  auto waiting = kj::newPromiseAndFulfiller<void>();
  room_ = kj::mv(waiting.fulfiller);
  return kj::mv(waiting.promise);
}

void IoStream::received(std::string_view bytes) {
  ++reads_;
  if (incoming_.has_ended()) return;
  if (websocket_) {
    std::string frames;
    websocket_->pass(bytes, frames);
    incoming_.add(frames);
    if (websocket_->has_pong()) stream_.write_soon();
    if (websocket_->violation()) incoming_.end();
  } else {
    incoming_.add(bytes);
  }
  update_request_charge();
  if (incoming_.size() >= kReadAhead) stream_.set_reading(false);
  reader_.input_changed();
}

void IoStream::fill(std::string& out) {
  if (websocket_ && !finished_) outgoing_ += websocket_->take_pong();
  out.swap(outgoing_);
  until_written_ = kj::mv(until_filled_);
  if (out.empty()) until_written_ = nullptr;
  if (outgoing_.capacity() >= net::BufferCharge::kUnitBytes) outgoing_.shrink_to_fit();
  outgoing_charge_.set(0);
  KJ_IF_MAYBE (room, room_) {
    (*room)->fulfill();
    room_ = nullptr;
  }
  // A large response keeps its connection until it is written, so that the response can still be evicted.
  // After end(), the output would outlive an evicted or lost connection, and no budget would cover it.
  if (!finished_ || out.size() > kMaxBytesAfterClose) return;
  stream_.end();
  std::exchange(finished_, {})();
}

void IoStream::ended(const std::optional<Error>& why) {
  if (why && !was_refused()) {
    is_lost_ = true;
    KJ_IF_MAYBE (room, room_) {
      (*room)->reject(KJ_EXCEPTION(DISCONNECTED, "the connection is lost"));
      room_ = nullptr;
    }
  }
  incoming_.end();
  reader_.input_ended(why);
}

}  // namespace holdfast::rpc::http
