#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "base/time.h"

namespace holdfast::rpc {

/// Builds one line of the audit log: a JSON object in valid UTF-8, of bounded size for any input. Field names
/// are not escaped.
class AuditLine {
 public:
  /// A longer string is truncated.
  static constexpr std::size_t kMaxTextBytes = 1024;
  /// Lists accept no more items once the line has this size.
  static constexpr std::size_t kFullBytes = 32 * 1024;

  /// Builds the line in `buffer`, which only grows and must outlive this object.
  AuditLine(std::string& buffer, WallTime time);

  void text(std::string_view name, std::string_view value);
  void number(std::string_view name, std::uint64_t value);
  void boolean(std::string_view name, bool value);
  /// `text_of` converts an item to a string. An empty list is omitted.
  template <typename Items, typename TextOf>
  void list(std::string_view name, const Items& items, const TextOf& text_of) {
    if (items.empty()) return;
    begin_field(name);
    append("[");
    for (const auto& item : items) {
      if (size_ >= kFullBytes) {
        is_truncated_ = true;
        break;
      }
      if (buffer_[size_ - 1] != '[') append(",");
      append_string(text_of(item));
    }
    append("]");
  }
  /// Returns: the complete line, including its newline. Valid until the buffer is used again.
  std::string_view finish();

 private:
  /// Inlined, this takes a fraction of the instructions of std::string::append().
  [[gnu::always_inline]] void append(std::string_view bytes) {
    if (size_ + bytes.size() > buffer_.size()) buffer_.resize(2 * (size_ + bytes.size()));
    std::memcpy(buffer_.data() + size_, bytes.data(), bytes.size());
    size_ += bytes.size();
  }
  void append_timestamp(WallTime time);
  void begin_field(std::string_view name);
  void append_string(std::string_view value);

  std::string& buffer_;
  std::size_t size_ = 0;  // of the line, at the start of buffer_
  bool is_truncated_ = false;
};

}  // namespace holdfast::rpc
