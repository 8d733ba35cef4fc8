#include "bench/fleet/response.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/text.h"

namespace holdfast::bench::fleet {
namespace {

std::uint64_t leading_number(std::string_view text, int base = 10) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, base);
  return number;
}

}  // namespace

void Response::feed(std::string_view bytes) {
  while (!bytes.empty() && !is_complete()) {
    if (part_ == Part::kBody) {
      const std::size_t size = std::min(remaining_, bytes.size());
      body_ += bytes.substr(0, size);
      bytes.remove_prefix(size);
      remaining_ -= size;
      if (remaining_ == 0) part_ = is_chunked_ ? Part::kChunkSize : Part::kEnd;
      continue;
    }
    const bool ends_line = bytes.find('\n') != std::string_view::npos;
    line_ += take_until(bytes, "\n");
    if (ends_line) {
      read_line(trimmed(line_));
      line_.clear();
    }
  }
}

void Response::read_line(std::string_view line) {
  if (part_ == Part::kStatus) {
    take_until(line, " ");
    status_ = static_cast<int>(leading_number(line));
    part_ = Part::kHeaders;
  } else if (part_ == Part::kHeaders) {
    if (!line.empty()) return read_header(line);
    part_ = is_chunked_ ? Part::kChunkSize : remaining_ > 0 ? Part::kBody : Part::kEnd;
  } else if (part_ == Part::kChunkSize && !line.empty()) {
    remaining_ = leading_number(line, 16);
    part_ = remaining_ > 0 ? Part::kBody : Part::kTrailer;
  } else if (part_ == Part::kTrailer && line.empty()) {
    part_ = Part::kEnd;
  }
}

void Response::read_header(std::string_view line) {
  const std::string_view name = take_until(line, ": ");
  if (equals_ignoring_case(name, "Content-Length")) remaining_ = leading_number(line);
  if (equals_ignoring_case(name, "Transfer-Encoding")) is_chunked_ = true;
  if (equals_ignoring_case(name, "Connection")) closes_connection_ = equals_ignoring_case(line, "close");
  if (equals_ignoring_case(name, "Retry-After")) retry_after_ = std::chrono::seconds(leading_number(line));
}

std::string Response::take_events() {
  const std::size_t last = body_.rfind("\n\n");
  if (last == std::string::npos) return {};
  std::string events = std::exchange(body_, body_.substr(last + 2));
  events.resize(last + 2);
  return events;
}

std::string_view json_text(std::string_view json, std::string_view name) {
  take_until(json, std::string(1, '"').append(name).append("\":"));
  if (json.starts_with('[')) json.remove_prefix(1);
  if (json.starts_with('"')) json.remove_prefix(1);
  return json.substr(0, json.find_first_of("\",]}"));
}

std::uint64_t json_number(std::string_view json, std::string_view name) {
  return leading_number(json_text(json, name));
}

std::string_view take_until(std::string_view& text, std::string_view separator) {
  const std::string_view before = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), before.size() + separator.size()));
  return before;
}

}  // namespace holdfast::bench::fleet
