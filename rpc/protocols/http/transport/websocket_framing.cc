#include "rpc/protocols/http/transport/websocket_framing.h"

namespace holdfast::rpc::http {
namespace {

constexpr std::size_t kMaxFragments = 4096;

// The first byte of a frame.
constexpr unsigned kFinalBit = 0x80;
constexpr unsigned kReservedBits = 0x70;
constexpr unsigned kOpcodeBits = 0x0f;
// The second byte. Two values of the length mean that a longer length follows.
constexpr unsigned kMaskedBit = 0x80;
constexpr unsigned kLengthBits = 0x7f;
constexpr unsigned kLengthIn2Bytes = 126;
constexpr unsigned kLengthIn8Bytes = 127;

constexpr std::size_t kMaskBytes = 4;

unsigned octet(std::string_view header, std::size_t index) {
  return static_cast<unsigned char>(header[index]);
}

std::size_t extended_length_bytes(unsigned length) {
  if (length == kLengthIn8Bytes) return 8;
  return length == kLengthIn2Bytes ? 2 : 0;
}

std::uint64_t payload_length(std::string_view header) {
  const unsigned length = octet(header, 1) & kLengthBits;
  if (length < kLengthIn2Bytes) return length;
  std::uint64_t extended = 0;
  for (std::size_t i = 0; i < extended_length_bytes(length); ++i) {
    extended = extended << 8U | octet(header, 2 + i);
  }
  return extended;
}

void append_in_network_order(std::uint64_t number, std::size_t bytes, std::string& out) {
  while (bytes-- > 0) out += static_cast<char>(number >> (8 * bytes));
}

bool is_data_frame(Opcode opcode) { return opcode <= Opcode::kBinary; }
bool is_control_frame(Opcode opcode) { return opcode >= Opcode::kClose && opcode <= Opcode::kPong; }

}  // namespace

std::string websocket_header(Opcode opcode, bool is_final, std::uint64_t payload_bytes) {
  unsigned length = payload_bytes > UINT16_MAX ? kLengthIn8Bytes : kLengthIn2Bytes;
  if (payload_bytes < kLengthIn2Bytes) length = static_cast<unsigned>(payload_bytes);
  std::string header;
  header += static_cast<char>(static_cast<unsigned>(opcode) | (is_final ? kFinalBit : 0));
  header += static_cast<char>(length);
  append_in_network_order(payload_bytes, extended_length_bytes(length), header);
  return header;
}

std::string websocket_close_frame(const WebSocketClose& close) {
  std::string payload;
  append_in_network_order(close.code, sizeof close.code, payload);
  payload.append(close.reason, 0, kMaxControlFrameBytes - payload.size());
  return websocket_header(Opcode::kClose, true, payload.size()) + payload;
}

void WebSocketFraming::pass(std::string_view bytes, std::string& out) {
  while (!bytes.empty() && !violation_) {
    if (missing_bytes_ > 0) {
      const std::string_view payload = bytes.substr(0, missing_bytes_);
      if (is_for_kj()) out += payload;
      if (opcode() == Opcode::kPing) ping_ += payload;
      missing_bytes_ -= payload.size();
      bytes.remove_prefix(payload.size());
    } else {
      header_ += bytes.front();
      bytes.remove_prefix(1);
      if (!has_header()) continue;
      start_frame(out);
    }
    if (missing_bytes_ == 0 && !violation_) end_frame();
  }
}

bool WebSocketFraming::has_header() const {
  if (header_.size() < 2) return false;
  const unsigned second = octet(header_, 1);
  const std::size_t mask_bytes = (second & kMaskedBit) != 0 ? kMaskBytes : 0;
  return header_.size() == 2 + extended_length_bytes(second & kLengthBits) + mask_bytes;
}

Opcode WebSocketFraming::opcode() const { return static_cast<Opcode>(octet(header_, 0) & kOpcodeBits); }

std::optional<WebSocketClose> WebSocketFraming::check_frame(std::uint64_t payload_bytes) const {
  const auto invalid = [](const char* why) { return WebSocketClose{WebSocketClose::kProtocolError, why}; };
  if ((octet(header_, 1) & kMaskedBit) == 0) return invalid("a client must mask its frames");
  if ((octet(header_, 0) & kReservedBits) != 0) return invalid("WebSocket extensions are not supported");
  if (is_control_frame(opcode())) {
    if ((octet(header_, 0) & kFinalBit) != 0 && payload_bytes <= kMaxControlFrameBytes) return std::nullopt;
    return invalid("a control frame must be unfragmented and at most 125 bytes long");
  }
  if (!is_data_frame(opcode())) return invalid("unknown opcode");
  if ((opcode() == Opcode::kContinuation) != (fragments_ > 0)) return invalid("fragments are out of order");
  if (payload_bytes > max_message_bytes_ - message_bytes_) {
    return WebSocketClose{WebSocketClose::kTooLarge, "the message exceeds the limit of " +
                                                         std::to_string(max_message_bytes_) +
                                                         " bytes; send smaller requests"};
  }
  if (fragments_ == kMaxFragments) {
    return WebSocketClose{WebSocketClose::kTooLarge, "the message exceeds the limit of " +
                                                         std::to_string(kMaxFragments) +
                                                         " fragments; send larger fragments"};
  }
  return std::nullopt;
}

void WebSocketFraming::start_frame(std::string& out) {
  const std::uint64_t payload_bytes = payload_length(header_);
  violation_ = check_frame(payload_bytes);
  if (violation_) return;
  missing_bytes_ = payload_bytes;
  if (is_for_kj()) out += header_;
  if (!is_data_frame(opcode())) return;
  const bool is_final = (octet(header_, 0) & kFinalBit) != 0;
  message_bytes_ = is_final ? 0 : message_bytes_ + payload_bytes;
  fragments_ = is_final ? 0 : fragments_ + 1;
}

void WebSocketFraming::end_frame() {
  if (opcode() == Opcode::kPing) {
    const std::string_view mask = std::string_view(header_).substr(header_.size() - kMaskBytes);
    pong_ = websocket_header(Opcode::kPong, true, ping_.size());
    for (std::size_t i = 0; i < ping_.size(); ++i) {
      pong_ += static_cast<char>(octet(ping_, i) ^ octet(mask, i % kMaskBytes));
    }
    ping_.clear();
  }
  header_.clear();
}

}  // namespace holdfast::rpc::http
