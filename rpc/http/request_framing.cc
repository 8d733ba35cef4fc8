#include "rpc/http/request_framing.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>

namespace holdfast::rpc::http {
namespace {

// Of a line: enough for the fields that tell a length.
constexpr std::size_t kNotedBytes = 256;
constexpr int kMostDigits = 15;  // of a chunk's size

bool is_space(char c) { return c == ' ' || c == '\t'; }
bool is_empty_line(std::string_view line) { return line.empty() || line == "\r"; }

std::string trimmed_lower(std::string_view text) {
  std::string result;
  for (const char c : text) {
    if (!is_space(c) && c != '\r') result += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return result;
}

int hex_digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  const int letter = std::tolower(static_cast<unsigned char>(c));
  return letter >= 'a' && letter <= 'f' ? letter - 'a' + 10 : -1;
}

}  // namespace

void RequestFraming::pass(std::string_view bytes, std::string& out) {
  while (!bytes.empty()) {
    std::size_t taken = 1;
    switch (at_) {
      case At::kStart:
        if (bytes[0] == '\r' || bytes[0] == '\n') break;
        at_ = At::kHead;
        request_lines_.emplace_back();
        is_in_request_line_ = true;
        [[fallthrough]];
      case At::kHead:
        taken = take_head(bytes, out);
        break;
      case At::kBody:
      case At::kChunk:
        taken = take_body(bytes, out);
        break;
      case At::kChunkSize:
      case At::kChunkExtension:
        taken = take_chunk_size(bytes[0], out);
        break;
      case At::kChunkEnd:
        out += bytes[0];
        if (bytes[0] == '\n') at_ = At::kChunkSize;
        if (bytes[0] != '\n' && bytes[0] != '\r') at_ = At::kUnknown;
        break;
      case At::kTrailers:
        taken = take_trailers(bytes, out);
        break;
      case At::kUnknown:
        out += bytes;
        return;
    }
    bytes.remove_prefix(taken);
  }
}

std::string_view RequestFraming::oldest_request_line() const {
  if (request_lines_.empty()) return {};
  return request_lines_.front();
}

std::string_view RequestFraming::oldest_target() const {
  std::string_view line = oldest_request_line();
  line.remove_prefix(std::min(line.size(), line.find_first_not_of(" \t", line.find_first_of(" \t"))));
  return line.substr(0, line.find_first_of(" \t\r"));
}

void RequestFraming::finish_request() {
  if (!request_lines_.empty()) request_lines_.pop_front();
}

std::string_view RequestFraming::take_line(std::string_view bytes, bool& is_whole) {
  const std::size_t end = bytes.find('\n');
  is_whole = end != std::string_view::npos;
  line_ += bytes.substr(0, std::min(end, kNotedBytes - line_.size()));
  return bytes.substr(0, is_whole ? end + 1 : end);
}

std::size_t RequestFraming::take_head(std::string_view bytes, std::string& out) {
  bool is_whole = false;
  const std::string_view piece = take_line(bytes, is_whole);
  out += piece;
  if (is_in_request_line_ && !request_lines_.empty()) request_lines_.back() = line_;
  if (is_whole) is_in_request_line_ = false;
  if (is_whole) is_empty_line(line_) ? end_head() : end_header_line();
  return piece.size();
}

/// A line that begins with a space belongs to the field before it.
void RequestFraming::end_header_line() {
  if (is_space(line_[0]) && !field_.empty()) {
    field_ += std::exchange(line_, {});
    return;
  }
  note_field();
  field_ = std::exchange(line_, {});
}

void RequestFraming::note_field() {
  const std::string field = trimmed_lower(field_);
  const std::string_view name = std::string_view(field).substr(0, field.find(':'));
  if (name != "transfer-encoding" && name != "content-length") return;
  const std::string_view value = std::string_view(field).substr(std::min(field.size(), name.size() + 1));
  if (is_chunked_ || left_ > 0) is_odd_ = true;
  if (name == "transfer-encoding") {
    is_chunked_ = true;
    if (value != "chunked") is_odd_ = true;
    return;
  }
  const auto read = std::from_chars(value.data(), value.data() + value.size(), left_);
  if (read.ec != std::errc() || read.ptr != value.data() + value.size()) is_odd_ = true;
}

void RequestFraming::end_head() {
  note_field();
  line_.clear();
  field_.clear();
  at_ = left_ > 0 ? At::kBody : At::kStart;
  if (std::exchange(is_chunked_, false)) at_ = At::kChunkSize;
  if (is_odd_) at_ = At::kUnknown;
}

/// Or a chunk.
std::size_t RequestFraming::take_body(std::string_view bytes, std::string& out) {
  const std::string_view piece = bytes.substr(0, left_);
  out += piece;
  left_ -= piece.size();
  if (left_ == 0) at_ = at_ == At::kBody ? At::kStart : At::kChunkEnd;
  return piece.size();
}

std::size_t RequestFraming::take_chunk_size(char c, std::string& out) {
  if (c == '\n' && digits_ > 0) {
    // KJ takes the request for whole at the end of the last chunk's line: that is written behind the
    // trailers.
    at_ = left_ > 0 ? At::kChunk : At::kTrailers;
    if (left_ > 0) out += "\r\n";
    digits_ = 0;
    return 1;
  }
  if (at_ == At::kChunkExtension) return 1;
  const int digit = hex_digit(c);
  if (digit >= 0 && ++digits_ <= kMostDigits) {
    out += c;
    left_ = left_ * 16 + static_cast<std::uint64_t>(digit);
    return 1;
  }
  at_ = digits_ > 0 && (c == ';' || c == '\r' || is_space(c)) ? At::kChunkExtension : At::kUnknown;
  if (at_ == At::kUnknown) out += c;
  return 1;
}

std::size_t RequestFraming::take_trailers(std::string_view bytes, std::string& out) {
  bool is_whole = false;
  const std::string_view piece = take_line(bytes, is_whole);
  if (is_whole && is_empty_line(std::exchange(line_, {}))) {
    out += "\r\n\r\n";
    at_ = At::kStart;
  }
  return piece.size();
}

}  // namespace holdfast::rpc::http
