#include "rpc/protocols/http/transport/websocket.h"

#include <kj/debug.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "net/input_deadline.h"
#include "rpc/protocols/http/transport/io_stream.h"
#include "rpc/protocols/http/transport/websocket_framing.h"

namespace holdfast::rpc::http {
namespace {

constexpr kj::Duration kFirstMessageTime = 60 * kj::SECONDS;

/// Sends each line as a text message. KJ's WebSocket can only send a message that is completely in memory, so
/// this class writes the frames: a line that is written in pieces is sent in fragments.
class LineMessages final : public kj::AsyncOutputStream {
 public:
  /// `is_one_write`: the first write contains the complete response.
  LineMessages(IoStream& stream, bool& is_in_message, bool is_one_write)
      : stream_(stream), is_in_message_(is_in_message), is_one_write_(is_one_write) {}

  kj::Promise<void> write(const void* buffer, std::size_t size) override {
    kj::Promise<void> room = kj::READY_NOW;
    for (std::string_view text(static_cast<const char*>(buffer), size); !text.empty();) {
      const std::string_view line = text.substr(0, text.find('\n'));
      room = write_frame(line, line.size() < text.size() || is_one_write_);
      text.remove_prefix(std::min(text.size(), line.size() + 1));
    }
    return room;
  }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override {
    std::string text;
    for (const auto piece : pieces) text.append(piece.asChars().begin(), piece.size());
    return write(text.data(), text.size());
  }
  kj::Promise<void> whenWriteDisconnected() override { return stream_.whenWriteDisconnected(); }

 private:
  kj::Promise<void> write_frame(std::string_view payload, bool is_final) {
    const Opcode opcode = std::exchange(is_in_message_, !is_final) ? Opcode::kContinuation : Opcode::kText;
    const std::string header = websocket_header(opcode, is_final, payload.size());
    const std::array pieces{kj::arrayPtr(header.data(), header.size()).asBytes(),
                            kj::arrayPtr(payload.data(), payload.size()).asBytes()};
    return stream_.write(kj::arrayPtr(pieces.data(), pieces.size()));  // copies the pieces
  }

  IoStream& stream_;
  bool& is_in_message_;
  const bool is_one_write_;
};

/// Presents an open WebSocket to a service as a request body and a response.
class WebSocketSession final : private kj::AsyncInputStream, private Response {
 public:
  WebSocketSession(Channel& channel, kj::Own<kj::WebSocket> socket, std::size_t max_message_bytes,
                   WebSocketBody body, WebSocketService service)
      : channel_(channel),
        stream_(*channel.http1_stream()),
        socket_(kj::mv(socket)),
        max_message_bytes_(max_message_bytes),
        body_(body),
        service_(kj::mv(service)) {}
  ~WebSocketSession() = default;
  KJ_DISALLOW_COPY(WebSocketSession);

  /// Done when the Close frame is queued. The connection then closes without waiting for the client's reply.
  kj::Promise<void> run() {
    auto interrupted = kj::newPromiseAndFulfiller<WebSocketClose>();
    interrupt_ = kj::mv(interrupted.fulfiller);
    return serve().exclusiveJoin(kj::mv(interrupted.promise)).then([this](const WebSocketClose& close) {
      stream_.write_now({websocket_close_frame(close)});
    });
  }

 private:
  kj::Promise<WebSocketClose> serve() {
    kj::Promise<void> ready = kj::READY_NOW;
    if (body_ == WebSocketBody::kFirstMessage) ready = receive().exclusiveJoin(limit_first_message());
    return ready.then([this] { return service_(*this, *this); }).then([this] {
      if (is_in_message_) stream_.write_now({websocket_header(Opcode::kContinuation, true, 0)});
      return channel_.is_stopping() ? going_away() : WebSocketClose{};
    });
  }

  static WebSocketClose going_away() {
    return {WebSocketClose::kGoingAway, "this member is stopping; connect to another member"};
  }

  /// Cancels the service and closes the WebSocket. The promise never resolves.
  kj::Promise<void> interrupt(WebSocketClose close) {
    interrupt_->fulfill(std::move(close));
    return kj::NEVER_DONE;
  }

  kj::Promise<void> limit_first_message() {
    auto stopped = channel_.when_closing().then([this]() -> kj::Promise<void> {
      if (channel_.is_stopping()) return interrupt(going_away());
      return kj::NEVER_DONE;  // receive() reports the disconnect
    });
    auto late = net::after_input_timeout(channel_.timer, kFirstMessageTime).then([this] {
      return interrupt({WebSocketClose::kPolicyViolation, "send the request within 60 s of the handshake"});
    });
    return stopped.exclusiveJoin(kj::mv(late));
  }

  /// Replaces `message_` with the next message.
  kj::Promise<void> receive() {
    message_ = nullptr;
    stream_.release_request();
    // WebSocketFraming enforces the exact limit.
    const std::size_t limit = max_message_bytes_ + kMaxControlFrameBytes + 1;
    return kj::evalNow([this, limit] { return socket_->receive(limit); })
        .then([this](kj::WebSocket::Message message) { return received(kj::mv(message)); },
              [this](const kj::Exception&) {
                return interrupt(stream_.websocket_violation().value_or(
                    WebSocketClose{WebSocketClose::kProtocolError, "the input ended without a Close frame"}));
              });
  }

  kj::Promise<void> received(kj::WebSocket::Message message) {
    if (message.is<kj::WebSocket::Close>()) {
      const std::uint16_t code = message.get<kj::WebSocket::Close>().code;
      return interrupt({code == WebSocketClose::kNoCode ? WebSocketClose::kNormal : code});
    }
    if (message.is<kj::String>()) {
      kj::String& text = message.get<kj::String>();
      const kj::ArrayPtr<kj::byte> bytes = text.asArray().asBytes();
      message_ = bytes.attach(kj::mv(text));
    } else {
      message_ = kj::mv(message.get<kj::Array<kj::byte>>());
    }
    bytes_read_ = 0;
    has_message_ = true;
    return kj::READY_NOW;
  }

  /// Keeps reading after the request, in order to see the client's Close frame.
  kj::Promise<void> discard_messages() {
    return receive().then([this] { return discard_messages(); });
  }

  // --- kj::AsyncInputStream
  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t least, std::size_t most) override {
    if (has_body_ended_) return std::size_t{0};
    if (!has_message_) {
      return receive().then([this, buffer, least, most] { return tryRead(buffer, least, most); });
    }
    auto* const out = static_cast<kj::byte*>(buffer);
    std::size_t bytes = std::min(most, message_.size() - bytes_read_);
    std::copy_n(message_.begin() + bytes_read_, bytes, out);
    bytes_read_ += bytes;
    if (bytes < most) {
      out[bytes++] = '\n';
      has_message_ = false;
      has_body_ended_ = body_ == WebSocketBody::kFirstMessage;
      if (has_body_ended_) discarding_ = discard_messages().eagerlyEvaluate(nullptr);
    }
    if (bytes >= least) return bytes;
    return tryRead(out + bytes, least - bytes, most - bytes).then([bytes](std::size_t more) {
      return bytes + more;
    });
  }

  // --- Response
  kj::Own<kj::AsyncOutputStream> send(unsigned /*status*/, kj::StringPtr /*text*/,
                                      const kj::HttpHeaders& /*headers*/,
                                      kj::Maybe<std::uint64_t> length) override {
    return kj::heap<LineMessages>(stream_, is_in_message_, length != nullptr);
  }
  kj::Own<kj::WebSocket> acceptWebSocket(const kj::HttpHeaders& /*headers*/) override {
    KJ_UNIMPLEMENTED("the connection is already a WebSocket");
  }

  Channel& channel_;
  IoStream& stream_;
  kj::Own<kj::WebSocket> socket_;
  const std::size_t max_message_bytes_;
  const WebSocketBody body_;
  WebSocketService service_;
  kj::Own<kj::PromiseFulfiller<WebSocketClose>> interrupt_;

  kj::Array<kj::byte> message_;  // charged by the IoStream until the next receive()
  std::size_t bytes_read_ = 0;   // of message_
  bool has_message_ = false;     // the service has not yet read the newline after message_
  bool has_body_ended_ = false;
  bool is_in_message_ = false;  // the last frame sent was not final
  kj::Promise<void> discarding_ = nullptr;
};

}  // namespace

bool is_websocket_handshake(Channel& channel, const HttpRequest& request) {
  return request.verb == kj::HttpMethod::GET && channel.is_http1() && request.headers.isWebSocket();
}

std::string_view websocket_handshake_problem(Channel& channel, const HttpRequest& request) {
  if (find_header(request.headers, "Sec-WebSocket-Version") != "13") {
    return "the WebSocket handshake must set Sec-WebSocket-Version to 13";
  }
  if (!find_header(request.headers, "Sec-WebSocket-Key")) {
    return "the WebSocket handshake must set Sec-WebSocket-Key";
  }
  if (request.body.tryGetLength().orDefault(1) != 0 || !channel.http1_stream()->can_upgrade()) {
    return "data followed the WebSocket handshake; wait for the response before you send a message";
  }
  return {};
}

kj::Promise<void> serve_websocket(Channel& channel, Response& response, const kj::HttpHeaders& headers,
                                  std::size_t max_message_bytes, WebSocketBody body,
                                  WebSocketService service) {
  channel.http1_stream()->upgrade_to_websocket(max_message_bytes);
  auto session = kj::heap<WebSocketSession>(channel, response.acceptWebSocket(headers), max_message_bytes,
                                            body, kj::mv(service));
  auto done = session->run();
  return done.attach(kj::mv(session));
}

}  // namespace holdfast::rpc::http
