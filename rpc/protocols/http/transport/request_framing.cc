#include "rpc/protocols/http/transport/request_framing.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <string>
#include <utility>
#include "base/text.h"

namespace holdfast::rpc::http {

namespace {

bool is_space_or_tab(char letter) { return letter == ' ' || letter == '\t'; }

/// `line` is not empty, and has no line ending.
Result<void> check_header_line(std::string_view line, bool& has_host) {
  if (is_space_or_tab(line.front()))
    return fail(Errc::kInvalidArgument,
                "a header line starts with whitespace; write each header on one line");
  const std::size_t colon = line.find(':');
  if (colon == 0 || colon == std::string_view::npos) return {};  // KJ rejects these lines
  if (is_space_or_tab(line[colon - 1]))
    return fail(Errc::kInvalidArgument, "a header has whitespace before its colon; remove the whitespace");
  const auto is_named = [&](std::string_view name) {
    return colon == name.size() && equals_ignoring_case(line.substr(0, colon), name);
  };
  if (is_named("Host") && std::exchange(has_host, true))
    return fail(Errc::kInvalidArgument, "the request has two Host headers; send only one");
  // KJ treats an empty header as missing.
  if ((is_named("Content-Length") || is_named("Transfer-Encoding")) &&
      trimmed(line.substr(colon + 1)).empty())
    return fail(Errc::kInvalidArgument,
                std::string(line.substr(0, colon)) + " is empty; set it or remove it");
  return {};
}

}  // namespace

std::size_t HeadScanner::scan(std::string_view input) {
  for (std::size_t end = input.find('\n', scanned_bytes_); end != std::string_view::npos;
       end = input.find('\n', end + 1)) {
    const std::string_view before = input.substr(0, end);
    if (before.ends_with('\n') || before.ends_with("\n\r")) {
      scanned_bytes_ = 0;
      return end + 1;
    }
  }
  scanned_bytes_ = input.size();
  return 0;
}

Result<void> check_head(std::string_view head) {
  if (head.find('\0') != std::string_view::npos)
    return fail(Errc::kInvalidArgument, "the request line or a header contains a NUL byte");
  bool has_host = false;
  for (bool is_header = false; !head.empty(); is_header = true) {
    std::string_view line = head.substr(0, head.find('\n'));
    head.remove_prefix(std::min(head.size(), line.size() + 1));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.find('\r') != std::string_view::npos)
      return fail(Errc::kInvalidArgument, "the request has a CR without an LF; end each line with CRLF");
    if (!is_header || line.empty()) continue;
    if (Result<void> valid = check_header_line(line, has_host); !valid) return valid;
  }
  return {};
}

std::string_view request_target(std::string_view head) {
  const auto is_space = [](char c) { return c == ' ' || c == '\t' || c == '\r'; };
  const std::string_view line = head.substr(0, head.find('\n'));
  const auto* const start = std::find_if_not(std::ranges::find_if(line, is_space), line.end(), is_space);
  return {start, std::find_if(start, line.end(), is_space)};
}

Result<BodyFraming> BodyFraming::from_headers(std::optional<std::string_view> content_length,
                                              std::optional<std::string_view> transfer_encoding) {
  // A proxy may have used the other header, and would then disagree about where the next request starts.
  if (content_length && transfer_encoding) {
    return fail(Errc::kInvalidArgument, "both Content-Length and Transfer-Encoding are given");
  }
  BodyFraming body;
  if (content_length) {
    const std::string_view digits = trimmed(*content_length);
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), body.content_bytes_);
    if (error == std::errc::invalid_argument || end != digits.end()) {
      return fail(Errc::kInvalidArgument, "Content-Length must be one decimal number");
    }
    // The route rejects this body as too large.
    if (error == std::errc::result_out_of_range)
      body.content_bytes_ = std::numeric_limits<std::uint64_t>::max();
    if (body.content_bytes_ > 0) body.state_ = State::kContent;
  } else if (transfer_encoding) {
    if (!equals_ignoring_case(trimmed(*transfer_encoding), "chunked")) {
      return fail(Errc::kInvalidArgument, "the only supported Transfer-Encoding is chunked");
    }
    body.is_chunked_ = true;
    body.state_ = State::kChunkStart;
  }
  return body;
}

std::string_view BodyFraming::take(std::string_view& input, std::size_t max_bytes) {
  while (state_ != State::kContent) {
    if (input.empty() || is_complete() || is_malformed()) return {};
    state_ = read_framing(input.front());
    input.remove_prefix(1);
  }
  const std::string_view piece = input.substr(0, std::min<std::uint64_t>(max_bytes, content_bytes_));
  input.remove_prefix(piece.size());
  content_bytes_ -= piece.size();
  if (content_bytes_ == 0) state_ = is_chunked_ ? State::kChunkEnd : State::kComplete;
  return piece;
}

BodyFraming::State BodyFraming::read_framing(char byte) {
  const bool has_carriage_return = std::exchange(is_after_carriage_return_, byte == '\r');
  // Proxies disagree about whether an LF alone ends a line here, unlike in the head.
  if (byte == '\n') return has_carriage_return ? end_line() : State::kMalformed;
  if (has_carriage_return || (state_ == State::kChunkEnd && byte != '\r')) return State::kMalformed;
  if (byte == '\r' || state_ == State::kExtension) return state_;
  if (state_ == State::kTrailerStart || state_ == State::kTrailer) return State::kTrailer;
  return read_size(byte);
}

BodyFraming::State BodyFraming::read_size(char byte) {
  if (state_ != State::kChunkStart && byte == ';') return State::kExtension;
  if (state_ != State::kChunkStart && is_space_or_tab(byte)) return State::kAfterSize;
  if (state_ == State::kAfterSize) return State::kMalformed;
  unsigned digit = 0;
  if (std::from_chars(&byte, &byte + 1, digit, 16).ec != std::errc()) return State::kMalformed;
  if (content_bytes_ > std::numeric_limits<std::uint64_t>::max() / 16) return State::kMalformed;
  content_bytes_ = content_bytes_ * 16 + digit;
  return State::kChunkSize;
}

BodyFraming::State BodyFraming::end_line() const {
  switch (state_) {
    case State::kExtension:
    case State::kAfterSize:
    case State::kChunkSize:
      return content_bytes_ > 0 ? State::kContent : State::kTrailerStart;
    case State::kChunkEnd:
      return State::kChunkStart;
    case State::kTrailer:
      return State::kTrailerStart;
    case State::kTrailerStart:
      return State::kComplete;
    default:
      return State::kMalformed;
  }
}

}  // namespace holdfast::rpc::http
