#include "client/cpp/checks/check_rules.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text.h"
#include "base/unicode.h"

namespace holdfast::sdk {

namespace {

constexpr std::string_view kNotCheckedYet = "not checked yet";

/// `character`: one of UTF-8. C0, DEL and C1.
bool is_control_character(std::string_view character) {
  const auto first = static_cast<unsigned char>(character[0]);
  return first < 0x20 || first == 0x7f || (first == 0xc2 && static_cast<unsigned char>(character[1]) < 0xa0);
}

/// Of "HTTP/1.1 200 OK": "200 OK". Empty if it is no status line.
std::string_view status_in(std::string_view line) {
  const std::size_t blank = line.find(' ');
  if (blank == std::string_view::npos) return {};
  const std::string_view status = trimmed(line.substr(blank));
  const bool has_code = std::min(status.find_first_not_of("0123456789"), status.size()) == 3;
  return has_code && (status.size() == 3 || status[3] == ' ') ? status : std::string_view();
}

}  // namespace

client::HealthCheck with_defaults(client::HealthCheck check) {
  if (check.interval == milliseconds(0)) check.interval = std::chrono::seconds(5);
  if (check.timeout == milliseconds(0)) check.timeout = std::chrono::seconds(2);
  if (check.failures == 0) check.failures = 3;
  if (check.successes == 0) check.successes = 2;
  return check;
}

client::Instance before_first_check(client::Instance instance) {
  using Kind = client::HealthCheck::Kind;
  if (instance.check.kind == Kind::kNone) return instance;
  instance.health = client::Health::kCritical;
  instance.note = instance.check.kind == Kind::kTtl ? "not marked yet" : kNotCheckedYet;
  return instance;
}

bool awaits_first_check(const client::Instance& instance) {
  return instance.health == client::Health::kCritical && instance.note == kNotCheckedYet;
}

bool Damping::confirms(client::Health found) {
  const bool fails = found == client::Health::kCritical;
  if (std::exchange(is_failing_, fails) != fails) in_a_row_ = 0;
  const std::uint32_t needed = fails ? failures_ : successes_;
  in_a_row_ = std::min(in_a_row_ + 1, needed);
  return in_a_row_ == needed;
}

Duration pause_while_starting(Duration age, Duration interval) {
  return std::min(interval, std::max<Duration>(milliseconds(100), age / 10));
}

std::string note_of(std::string_view output) {
  std::string_view line = trimmed(without_byte_order_mark(output));
  line = line.substr(0, line.find_first_of("\r\n"));
  std::string note;
  while (!line.empty()) {
    const std::size_t length = character_length(line);
    std::string_view character = length == 0 ? "?" : line.substr(0, length);
    if (is_control_character(character)) character = " ";
    if (note.size() + character.size() > kMaxNoteBytes) break;
    note += character;
    line.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return std::string(trimmed(note));
}

std::optional<client::CheckResult> judge_http_answer(std::string_view answer) {
  using client::Health;
  constexpr std::string_view kProtocol = "HTTP/";
  const client::CheckResult not_http{Health::kCritical, "the response is not HTTP"};
  while (true) {
    if (!kProtocol.starts_with(answer.substr(0, kProtocol.size()))) return not_http;
    const std::size_t line_end = answer.find('\n');
    if (line_end == std::string_view::npos) return std::nullopt;
    const std::string_view status = status_in(answer.substr(0, line_end));
    if (status.empty()) return not_http;
    if (status[0] != '1' || status.starts_with("101")) {
      const Health otherwise = status.starts_with("429") ? Health::kWarning : Health::kCritical;
      return client::CheckResult{status[0] == '2' ? Health::kPassing : otherwise,
                                 "HTTP " + std::string(status)};
    }
    // An interim answer, such as 103 Early Hints: the final one follows its headers.
    const std::size_t end = answer.find("\r\n\r\n");
    if (end == std::string_view::npos) return std::nullopt;
    answer.remove_prefix(end + 4);
  }
}

bool is_link_local(std::string_view address) {
  using namespace std::string_view_literals;
  if (address.size() == 4) return address.starts_with("\xa9\xfe");
  // Mapped, compatible, and translated by NAT64. Ref: RFC 4291 section 2.5.5, RFC 6052 section 2.1
  for (const std::string_view prefix :
       {"\0\0\0\0\0\0\0\0\0\0\xff\xff"sv, "\0\0\0\0\0\0\0\0\0\0\0\0"sv, "\0\x64\xff\x9b\0\0\0\0\0\0\0\0"sv}) {
    if (address.starts_with(prefix)) return is_link_local(address.substr(prefix.size()));
  }
  return address[0] == '\xfe' && (static_cast<unsigned char>(address[1]) & 0xc0) == 0x80;
}

}  // namespace holdfast::sdk
