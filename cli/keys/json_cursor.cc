#include "cli/keys/json_cursor.h"

#include <algorithm>
#include <charconv>

#include "cli/input_file.h"

namespace holdfast::cli {
namespace {

constexpr int kMaxJsonDepth = 64;

}  // namespace

JsonCursor::Type JsonCursor::peek() {
  const char first = next();
  return first == '{'   ? Type::kObject
         : first == '[' ? Type::kArray
         : first == '"' ? Type::kString
                        : Type::kOther;
}

client::Result<void> JsonCursor::read_object(
    const std::function<client::Result<void>(const std::string&)>& field) {
  return read_items('}', [&]() -> client::Result<void> {
    if (peek() != Type::kString) return syntax_error("expected a field name in double quotes");
    const auto name = read_string();
    if (!name) return tl::unexpected(name.error());
    if (!take(':')) return syntax_error("expected : after the field name");
    return field(*name);
  });
}

client::Result<void> JsonCursor::read_array(const std::function<client::Result<void>()>& element) {
  return read_items(']', element);
}

client::Result<void> JsonCursor::read_items(char closer, const std::function<client::Result<void>()>& item) {
  if (++depth_ > kMaxJsonDepth) {
    return syntax_error("nested more than " + std::to_string(kMaxJsonDepth) + " levels deep");
  }
  ++at_;
  for (bool is_first = true; !take(closer); is_first = false) {
    if (!is_first && !take(',')) return syntax_error(std::string("expected , or ") + closer);
    if (auto done = item(); !done) return done;
  }
  --depth_;
  return {};
}

client::Result<std::string> JsonCursor::read_string() {
  std::size_t end = ++at_;
  while (end < text_.size() && text_[end] != '"') end += text_[end] == '\\' ? 2 : 1;
  if (end >= text_.size()) return syntax_error("the closing \" is missing");
  std::string text;
  text.reserve(end - at_);
  while (at_ < end) {
    if (static_cast<unsigned char>(text_[at_]) < 0x20) {
      return syntax_error(
          "a string contains a line break or another control character; use an escape such as \\n");
    }
    if (text_[at_] != '\\') {
      text += text_[at_++];
    } else if (!append_escape(text)) {
      return syntax_error("a string contains an invalid escape; write \\\\ for a backslash");
    }
  }
  ++at_;
  return text;
}

bool JsonCursor::append_escape(std::string& text) {
  constexpr std::string_view kNames = "\"\\/bfnrt";
  constexpr std::string_view kCharacters = "\"\\/\b\f\n\r\t";
  if (const std::size_t index = kNames.find(text_[at_ + 1]); index != std::string_view::npos) {
    text += kCharacters[index];
    at_ += 2;
    return true;
  }
  const std::size_t length = append_unicode_escape(text, text_.substr(at_));
  at_ += length;
  return length != 0;
}

client::Result<std::string_view> JsonCursor::skip() {
  const Type type = peek();
  const std::size_t begin = at_;
  const auto text = [this, begin](const auto&...) { return text_.substr(begin, at_ - begin); };
  const auto skip_value = [this](const auto&...) { return skip().map([](std::string_view) {}); };
  if (type == Type::kObject) return read_object(skip_value).map(text);
  if (type == Type::kArray) return read_array(skip_value).map(text);
  if (type == Type::kString) return read_string().map(text);
  if (skip_number()) return text();
  for (const std::string_view literal : {"true", "false", "null"}) {
    if (!text_.substr(at_).starts_with(literal)) continue;
    at_ += literal.size();
    return literal;
  }
  return syntax_error("expected a string in double quotes, a number, an object or an array");
}

bool JsonCursor::skip_number() {
  const std::string_view rest = text_.substr(at_);
  const std::size_t first = rest.starts_with('-') ? 1 : 0;
  if (first == rest.size() || rest[first] < '0' || rest[first] > '9') return false;
  double ignored = 0;
  const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), ignored);
  if (error != std::errc()) return false;
  at_ += static_cast<std::size_t>(end - rest.data());
  return true;
}

client::Result<void> JsonCursor::finish() {
  next();
  if (at_ < text_.size()) return syntax_error("unexpected text after the end of the value");
  return {};
}

char JsonCursor::next() {
  while (at_ < text_.size()) {
    const char first = text_[at_];
    if (first == ' ' || first == '\n' || first == '\t' || first == '\r') {
      ++at_;
    } else if (first == '/' && text_.substr(at_).starts_with("//")) {
      at_ = std::min(text_.find('\n', at_), text_.size());
    } else if (first == '/' && text_.substr(at_).starts_with("/*")) {
      const std::size_t end = text_.find("*/", at_ + 2);
      if (end == std::string_view::npos) return first;
      at_ = end + 2;
    } else {
      return first;
    }
  }
  return '\0';
}

bool JsonCursor::take(char expected) {
  if (next() != expected) return false;
  ++at_;
  return true;
}

tl::unexpected<client::Error> JsonCursor::syntax_error(const std::string& what) const {
  const auto line = static_cast<std::size_t>(1 + std::ranges::count(text_.substr(0, at_), '\n'));
  return invalid("is not valid JSON: " + error_at(line, what).message);
}

}  // namespace holdfast::cli
