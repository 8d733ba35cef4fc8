#include "rpc/auth/audit_line.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>

#include "base/json_string.h"
#include "base/text.h"

namespace holdfast::rpc {

AuditLine::AuditLine(std::string& buffer, WallTime time) : buffer_(buffer) {
  append(R"({"time":")");
  append_timestamp(time);
  append("\"");
}

void AuditLine::text(std::string_view name, std::string_view value) {
  begin_field(name);
  append_string(value);
}

void AuditLine::number(std::string_view name, std::uint64_t value) {
  begin_field(name);
  std::array<char, 20> digits{};
  append({digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr});
}

void AuditLine::boolean(std::string_view name, bool value) {
  begin_field(name);
  append(value ? "true" : "false");
}

std::string_view AuditLine::finish() {
  if (is_truncated_) boolean("truncated", true);
  append("}\n");
  return {buffer_.data(), size_};
}

/// RFC 3339 in UTC, with milliseconds. Much faster than strftime().
void AuditLine::append_timestamp(WallTime time) {
  using namespace std::chrono;
  const auto day = floor<days>(time);
  const year_month_day date{sys_days(day)};
  const hh_mm_ss clock(time - day);
  append("0000-00-00T00:00:00.000Z");
  char* const text = buffer_.data() + size_ - 24;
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

void AuditLine::begin_field(std::string_view name) {
  append(",\"");
  append(name);
  append("\":");
}

void AuditLine::append_string(std::string_view value) {
  std::string shortened;
  if (value.size() > kMaxTextBytes) {
    is_truncated_ = true;
    shortened = abbreviated(value, kMaxTextBytes);
    value = shortened;
  }
  // The string is escaped at the end of the buffer and then moved to the end of the line, to avoid an
  // allocation.
  const std::size_t buffer_end = buffer_.size();
  write_json_string(value, buffer_, JsonStyle::kAuditLog);
  const std::size_t length = buffer_.size() - buffer_end;
  std::memmove(buffer_.data() + size_, buffer_.data() + buffer_end, length);
  size_ += length;
  buffer_.resize(std::max(buffer_end, size_));
}

}  // namespace holdfast::rpc
