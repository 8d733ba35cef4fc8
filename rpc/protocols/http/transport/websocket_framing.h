#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast::rpc::http {

/// Ref: RFC 6455, 5.2
enum class Opcode : std::uint8_t {
  kContinuation = 0,
  kText = 1,
  kBinary = 2,
  kClose = 8,
  kPing = 9,
  kPong = 10,
};

/// The content of a Close frame. Ref: RFC 6455, 7.4.1
struct WebSocketClose {
  static constexpr std::uint16_t kNormal = 1000;
  static constexpr std::uint16_t kGoingAway = 1001;
  static constexpr std::uint16_t kProtocolError = 1002;
  static constexpr std::uint16_t kNoCode = 1005;  ///< never sent
  static constexpr std::uint16_t kPolicyViolation = 1008;
  static constexpr std::uint16_t kTooLarge = 1009;

  std::uint16_t code = kNormal;
  std::string reason = {};
};

constexpr std::size_t kMaxControlFrameBytes = 125;

/// The header of a frame that a server sends.
std::string websocket_header(Opcode opcode, bool is_final, std::uint64_t payload_bytes);
/// A complete Close frame. A reason that does not fit is truncated.
std::string websocket_close_frame(const WebSocketClose& close);

/// Checks a client's frames before KJ's WebSocket parses them. KJ keeps any number of empty fragments, and
/// queues a pong for every ping even if the client does not read. This filter therefore limits the fragments
/// of a message, and removes pings and pongs from the input.
class WebSocketFraming {
 public:
  explicit WebSocketFraming(std::size_t max_message_bytes) : max_message_bytes_(max_message_bytes) {}

  /// Appends to `out` the bytes that KJ may read. Appends nothing from the first invalid frame on.
  void pass(std::string_view bytes, std::string& out);

  /// Set after an invalid frame.
  const std::optional<WebSocketClose>& violation() const { return violation_; }
  /// The part of the current frame that has not arrived. KJ allocates it when it reads the frame's header.
  std::size_t missing_bytes() const { return missing_bytes_; }

  /// Only the most recent ping gets a pong. Ref: RFC 6455, 5.5.3
  bool has_pong() const { return !pong_.empty(); }
  std::string take_pong() { return std::exchange(pong_, {}); }

 private:
  bool has_header() const;
  Opcode opcode() const;
  bool is_for_kj() const { return opcode() != Opcode::kPing && opcode() != Opcode::kPong; }
  std::optional<WebSocketClose> check_frame(std::uint64_t payload_bytes) const;
  void start_frame(std::string& out);
  void end_frame();

  const std::size_t max_message_bytes_;
  std::optional<WebSocketClose> violation_;
  std::string pong_;  // a complete frame

  // The current message, without the frame whose header is being checked.
  std::size_t message_bytes_ = 0;
  std::size_t fragments_ = 0;

  // The current frame.
  std::string header_;
  std::size_t missing_bytes_ = 0;
  std::string ping_;  // the masked payload
};

}  // namespace holdfast::rpc::http
