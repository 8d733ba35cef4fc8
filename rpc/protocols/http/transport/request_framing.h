#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include "base/result.h"

namespace holdfast::rpc::http {

/// The limit on a request line and its headers together.
constexpr std::size_t kMaxHeadBytes = std::size_t{128} << 10U;

/// Finds the empty line that ends a request's head. Takes linear time even if the head arrives byte by byte.
class HeadScanner {
 public:
  /// Returns: the size of the head including the empty line, or 0 if the head is incomplete.
  /// Requires: `input` starts with the request line, and extends the previous input if that was incomplete.
  std::size_t scan(std::string_view input);

 private:
  std::size_t scanned_bytes_ = 0;
};

/// Rejects what KJ tolerates in a complete head, but a proxy may have read differently.
/// Ref: RFC 9112, 2.2, 3.2 and 5. Errors: kInvalidArgument.
Result<void> check_head(std::string_view head);

/// "/path" of "GET /path HTTP/1.1". Also accepts an incomplete or malformed head.
std::string_view request_target(std::string_view head);

/// Extracts a request's body from the input of a connection. Ref: RFC 9112, 6 and 7.1
class BodyFraming {
 public:
  /// An empty body.
  BodyFraming() = default;
  /// Errors: kInvalidArgument if the headers do not define exactly one length.
  static Result<BodyFraming> from_headers(std::optional<std::string_view> content_length,
                                          std::optional<std::string_view> transfer_encoding);

  /// Removes the next piece of the body from `input`, together with the framing before the piece.
  /// Returns: up to `max_bytes` of content. Empty if more input is needed, or the body is complete or
  /// malformed.
  std::string_view take(std::string_view& input, std::size_t max_bytes);

  bool is_complete() const { return state_ == State::kComplete; }
  bool is_malformed() const { return state_ == State::kMalformed; }
  /// The content that has not been taken. Unknown for a chunked body.
  std::optional<std::uint64_t> remaining_bytes() const {
    return is_chunked_ ? std::nullopt : std::optional(content_bytes_);
  }

 private:
  // A size line:    kChunkStart -> kChunkSize -> [kAfterSize] -> [kExtension]
  // A chunk:        size line -> kContent -> kChunkEnd -> kChunkStart
  // The last chunk: size line -> kTrailerStart <-> kTrailer
  enum class State : std::uint8_t {
    kChunkStart,
    kChunkSize,
    kAfterSize,
    kExtension,
    kContent,
    kChunkEnd,
    kTrailerStart,
    kTrailer,
    kComplete,
    kMalformed,
  };

  // Each returns the next state.
  State read_framing(char byte);
  State read_size(char byte);
  State end_line() const;

  std::uint64_t content_bytes_ = 0;  // that remain of the body or of the current chunk
  State state_ = State::kComplete;
  bool is_chunked_ = false;
  bool is_after_carriage_return_ = false;
};

}  // namespace holdfast::rpc::http
