#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"

namespace holdfast::bench::fleet {

/// An HTTP/1.1 response, parsed as it arrives. The parser supports only the syntax that a member writes.
class Response {
 public:
  void feed(std::string_view bytes);
  /// Removes the complete server-sent events from the body, and returns them.
  std::string take_events();

  bool is_complete() const { return part_ == Part::kEnd; }
  bool is_ok() const { return is_complete() && status_ == 200; }
  /// Returns: 0 until the status line has arrived.
  int status() const { return status_; }
  bool closes_connection() const { return closes_connection_; }
  Duration retry_after() const { return retry_after_; }
  const std::string& body() const { return body_; }

 private:
  enum class Part { kStatus, kHeaders, kBody, kChunkSize, kTrailer, kEnd };

  void read_line(std::string_view line);
  void read_header(std::string_view line);

  Part part_ = Part::kStatus;
  int status_ = 0;
  bool is_chunked_ = false;
  bool closes_connection_ = false;
  Duration retry_after_{0};
  std::size_t remaining_ = 0;  // bytes of the body or of the current chunk
  std::string line_;
  std::string body_;
};

/// Returns: the first scalar after the first field with this name, at any depth and without quotes, or an
/// empty string. A real parser would take CPU time from the members.
/// Requires: compact JSON, and a value without commas, brackets or escapes.
std::string_view json_text(std::string_view json, std::string_view name);
/// Like json_text(), but returns 0 if the field is missing.
std::uint64_t json_number(std::string_view json, std::string_view name);

/// Removes the text up to and including the first separator, and returns the text before that separator.
std::string_view take_until(std::string_view& text, std::string_view separator);

}  // namespace holdfast::bench::fleet
