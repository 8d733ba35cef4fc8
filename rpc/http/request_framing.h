#pragma once

#include <cstdint>
#include <list>
#include <string>
#include <string_view>

namespace holdfast::rpc::http {

/// Follows the requests of a connection in HTTP/1.1, and takes out what KJ's parser does not know though
/// RFC 9112 allows it: empty lines before a request, extensions of chunks, and trailers. What is malformed is
/// left to that parser to refuse, with all that follows.
class RequestFraming {
 public:
  /// Appends to `out` what of `bytes` KJ may read.
  void pass(std::string_view bytes, std::string& out);

  /// The start of the target of the oldest unfinished request, for errors that occur before KJ has parsed the
  /// request. Empty if no such request has arrived.
  std::string_view oldest_target() const;
  /// The start of the first line of the same request.
  std::string_view oldest_request_line() const;
  void finish_request();
  /// Exactly one request is unfinished, it has arrived completely, and nothing has arrived after it.
  bool is_after_only_request() const { return at_ == At::kStart && request_lines_.size() == 1; }

 private:
  enum class At { kStart, kHead, kBody, kChunkSize, kChunkExtension, kChunk, kChunkEnd, kTrailers, kUnknown };

  /// Returns: `bytes` up to the end of the present line, or all if that is not there.
  std::string_view take_line(std::string_view bytes, bool& is_whole);
  // Each takes the beginning of `bytes`, which is not empty. Returns: how much.
  std::size_t take_head(std::string_view bytes, std::string& out);
  std::size_t take_body(std::string_view bytes, std::string& out);
  std::size_t take_chunk_size(char c, std::string& out);
  std::size_t take_trailers(std::string_view bytes, std::string& out);

  void end_header_line();
  void note_field();
  void end_head();

  At at_ = At::kStart;
  std::list<std::string> request_lines_;  // of unfinished requests; the connection's read-ahead bounds them
  bool is_in_request_line_ = false;
  std::string line_;   // the beginning of the present one
  std::string field_;  // the one before it, with its further lines
  bool is_chunked_ = false;
  bool is_odd_ = false;     // its length is told in a way that KJ refuses
  std::uint64_t left_ = 0;  // bytes of the body, or of the chunk
  int digits_ = 0;          // of the chunk's size
};

}  // namespace holdfast::rpc::http
