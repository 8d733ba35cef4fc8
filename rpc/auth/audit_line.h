#pragma once

#include <cstddef>
#include <cstdint>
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

  /// Replaces the contents of `out`, which must outlive this object.
  AuditLine(std::string& out, WallTime time);

  void text(std::string_view name, std::string_view value);
  void number(std::string_view name, std::uint64_t value);
  void boolean(std::string_view name, bool value);
  /// `text_of` converts an item to a string. An empty list is omitted.
  template <typename Items, typename TextOf>
  void list(std::string_view name, const Items& items, const TextOf& text_of) {
    if (items.empty()) return;
    begin_field(name);
    out_ += '[';
    for (const auto& item : items) {
      if (out_.size() >= kFullBytes) {
        is_truncated_ = true;
        break;
      }
      if (out_.back() != '[') out_ += ',';
      append_string(text_of(item));
    }
    out_ += ']';
  }
  /// Returns: the complete line, including its newline.
  std::string_view finish();

 private:
  void begin_field(std::string_view name);
  void append_string(std::string_view value);

  std::string& out_;
  bool is_truncated_ = false;
};

}  // namespace holdfast::rpc
