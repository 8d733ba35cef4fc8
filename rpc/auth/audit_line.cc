#include "rpc/auth/audit_line.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>

#include "base/text.h"

namespace holdfast::rpc {

namespace {

/// RFC 3339 in UTC, with milliseconds. Much faster than strftime().
void append_timestamp(std::string& out, WallTime time) {
  using namespace std::chrono;
  const auto day = floor<days>(time);
  const year_month_day date{sys_days(day)};
  const hh_mm_ss clock(time - day);
  out += "0000-00-00T00:00:00.000Z";
  char* const text = &out.back() - 23;
  const auto set = [text](std::size_t last_digit, std::size_t digits, std::int64_t number) {
    for (std::size_t i = 0; i < digits; ++i, number /= 10)
      text[last_digit - i] = static_cast<char>('0' + number % 10);
  };
  set(3, 4, static_cast<int>(date.year()));
  set(6, 2, static_cast<unsigned>(date.month()));
  set(9, 2, static_cast<unsigned>(date.day()));
  set(12, 2, clock.hours().count());
  set(15, 2, clock.minutes().count());
  set(18, 2, clock.seconds().count());
  set(22, 3, clock.subseconds().count());
}

bool needs_no_escape(char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; }

/// Appends the first character of `text` as JSON. Returns: the number of bytes consumed.
std::size_t append_escaped(std::string& out, std::string_view text) {
  const std::size_t length = character_length(text);
  const auto first = static_cast<unsigned char>(text.front());
  // JSON has no notation for bytes, so an invalid byte becomes the text \xNN. A backslash before an x is
  // written the same way, so that a name cannot imitate another name.
  if (length == 0 || text.starts_with("\\x")) {
    out += "\\\\x" + hex(first, 2);
    return 1;
  }
  const std::string_view character = text.substr(0, length);
  const auto last = static_cast<unsigned char>(character.back());
  if (first == '"' || first == '\\') {
    out += '\\';
    out += character;
  } else if (length == 1 || (first == 0xc2 && last < 0xa0)) {  // control characters
    out += "\\u" + hex(last, 4);
  } else if (character == "\u2028" || character == "\u2029") {  // some readers split lines there
    out += character == "\u2028" ? "\\u2028" : "\\u2029";
  } else {
    out += character;
  }
  return length;
}

}  // namespace

AuditLine::AuditLine(std::string& out, WallTime time) : out_(out) {
  out_ = R"({"time":")";
  append_timestamp(out_, time);
  out_ += '"';
}

void AuditLine::text(std::string_view name, std::string_view value) {
  begin_field(name);
  append_string(value);
}

void AuditLine::number(std::string_view name, std::uint64_t value) {
  begin_field(name);
  std::array<char, 20> digits{};
  out_.append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr);
}

void AuditLine::boolean(std::string_view name, bool value) {
  begin_field(name);
  out_ += value ? "true" : "false";
}

std::string_view AuditLine::finish() {
  if (is_truncated_) boolean("truncated", true);
  out_ += "}\n";
  return out_;
}

void AuditLine::begin_field(std::string_view name) {
  out_ += ",\"";
  out_ += name;
  out_ += "\":";
}

void AuditLine::append_string(std::string_view value) {
  std::string shortened;
  if (value.size() > kMaxTextBytes) {
    is_truncated_ = true;
    shortened = abbreviated(value, kMaxTextBytes);
    value = shortened;
  }
  out_ += '"';
  while (!value.empty()) {
    const auto plain = static_cast<std::size_t>(
        std::find_if(value.begin(), value.end(), [](char c) { return !needs_no_escape(c); }) - value.begin());
    out_.append(value.data(), plain);
    value.remove_prefix(plain);
    if (!value.empty()) value.remove_prefix(append_escaped(out_, value));
  }
  out_ += '"';
}

}  // namespace holdfast::rpc
