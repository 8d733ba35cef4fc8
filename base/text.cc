#include "base/text.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <limits>
#include <utility>

#include "base/unicode.h"

namespace holdfast {

namespace {

constexpr std::string_view kBase64Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::uint8_t kNoDigit = 64;

constexpr std::array<std::uint8_t, 256> kValues = [] {
  std::array<std::uint8_t, 256> values{};
  values.fill(kNoDigit);
  for (std::size_t i = 0; i < kBase64Digits.size(); ++i) {
    values[static_cast<std::uint8_t>(kBase64Digits[i])] = static_cast<std::uint8_t>(i);
  }
  values['-'] = values['+'];
  values['_'] = values['/'];
  return values;
}();

/// How many letters are missing, added, wrong or swapped. `name` is in lower case.
std::size_t edit_distance(std::string_view typed, std::string_view name) {
  const auto same = [&](std::size_t i, std::size_t j) {
    return std::tolower(static_cast<unsigned char>(typed[i - 1])) == name[j - 1];
  };
  std::vector table(typed.size() + 1, std::vector<std::size_t>(name.size() + 1));
  for (std::size_t i = 0; i <= typed.size(); ++i) {
    for (std::size_t j = 0; j <= name.size(); ++j) {
      std::size_t& least = table[i][j] = i + j;
      if (i == 0 || j == 0) continue;
      least =
          std::min({table[i - 1][j] + 1, table[i][j - 1] + 1, table[i - 1][j - 1] + (same(i, j) ? 0 : 1)});
      if (i > 1 && j > 1 && same(i, j - 1) && same(i - 1, j))
        least = std::min(least, table[i - 2][j - 2] + 1);
    }
  }
  return table.back().back();
}

}  // namespace

std::string abbreviated(std::string_view text, std::size_t max_bytes) {
  if (text.size() <= max_bytes) return std::string(text);
  std::size_t end = 0;
  for (std::size_t next = 0; next <= max_bytes;
       next += std::max<std::size_t>(character_length(text.substr(next)), 1)) {
    end = next;
  }
  return std::string(text.substr(0, end)) + "...";
}

std::string utf8_prefix(std::string_view bytes, std::size_t max_bytes) {
  std::string text;
  while (!bytes.empty()) {
    const std::size_t length = bytes.front() == 0 ? 0 : character_length(bytes);
    const std::string_view character = length == 0 ? std::string_view("?") : bytes.substr(0, length);
    if (text.size() + character.size() > max_bytes) break;
    text += character;
    bytes.remove_prefix(character.size());
  }
  return text;
}

std::string joined(const std::vector<std::string>& parts, std::string_view separator) {
  std::string text;
  for (const std::string& part : parts) {
    if (!text.empty()) text += separator;
    text += part;
  }
  return text;
}

bool equals_ignoring_case(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  return std::ranges::equal(a, b, {}, lower, lower);
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> parts;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(',', begin), text.size());
    parts.emplace_back(trimmed(text.substr(begin, end - begin)));
    begin = end + 1;
  }
  return parts;
}

std::optional<std::string> closest(std::string_view typed, const std::vector<std::string>& names) {
  const std::size_t most = typed.size() > 5 ? 2 : 1;
  std::optional<std::string> best;
  std::size_t least = most + 1;
  for (const std::string& name : names) {
    const bool begins_so = typed.size() > 2 && (name.starts_with(typed) || typed.starts_with(name));
    std::size_t distance = begins_so ? most : least;
    // The table of edit_distance() grows with the input, and a much longer word cannot be close.
    if (typed.size() <= name.size() + most) distance = std::min(distance, edit_distance(typed, name));
    if (distance >= least) continue;
    least = distance;
    best = name;
  }
  return best;
}

bool is_same_secret(std::string_view one, std::string_view other) {
  if (one.size() != other.size()) return false;
  const auto word_at = [](const char* bytes) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes, sizeof word);
    return word;
  };
  std::uint64_t differing = 0;
  std::size_t i = 0;
  for (; i + sizeof differing <= one.size(); i += sizeof differing)
    differing |= word_at(&one[i]) ^ word_at(&other[i]);
  for (; i < one.size(); ++i) differing |= static_cast<unsigned char>(one[i] ^ other[i]);
  return differing == 0;
}

std::string hex(std::uint64_t number, std::size_t digits) {
  std::string text;
  for (int shift = 60; shift >= 0; shift -= 4) {
    const std::uint64_t digit = number >> shift & 15U;
    const bool is_needed = static_cast<std::size_t>(shift / 4) < digits;
    if (is_needed || !text.empty() || digit != 0) text += "0123456789abcdef"[digit];
  }
  return text;
}

void write_base64(std::string_view bytes, std::string& out) {
  std::size_t at = out.size();
  out.resize(at + (bytes.size() + 2) / 3 * 4, '=');
  const auto byte = [&](std::size_t i) { return std::uint32_t{static_cast<std::uint8_t>(bytes[i])}; };
  std::size_t i = 0;
  for (; i + 3 <= bytes.size(); i += 3) {
    const std::uint32_t bits = byte(i) << 16U | byte(i + 1) << 8U | byte(i + 2);
    out[at++] = kBase64Digits[bits >> 18U];
    out[at++] = kBase64Digits[bits >> 12U & 63U];
    out[at++] = kBase64Digits[bits >> 6U & 63U];
    out[at++] = kBase64Digits[bits & 63U];
  }
  if (i == bytes.size()) return;
  const bool has_two = i + 2 == bytes.size();
  const std::uint32_t bits = byte(i) << 16U | (has_two ? byte(i + 1) << 8U : 0);
  out[at++] = kBase64Digits[bits >> 18U];
  out[at++] = kBase64Digits[bits >> 12U & 63U];
  if (has_two) out[at] = kBase64Digits[bits >> 6U & 63U];
}

bool read_base64(std::string_view text, std::string& out) {
  if (text.find_first_of("\r\n") != std::string_view::npos) {
    std::string line(text);
    std::erase_if(line, [](char c) { return c == '\r' || c == '\n'; });
    return read_base64(line, out);
  }
  if (text.size() % 4 == 0 && text.ends_with('=')) text.remove_suffix(text.ends_with("==") ? 2 : 1);
  if (text.size() % 4 == 1) return false;
  out.reserve(out.size() + text.size() / 4 * 3 + 2);
  std::uint32_t bits = 0;
  std::uint32_t seen = 0;  // an impossible value shows in its seventh bit
  std::size_t digits = 0;
  for (const char digit : text) {
    const std::uint32_t value = kValues[static_cast<std::uint8_t>(digit)];
    seen |= value;
    bits = bits << 6U | (value & 63U);
    if (++digits % 4 != 0) continue;
    const char bytes[] = {static_cast<char>(bits >> 16U), static_cast<char>(bits >> 8U),
                          static_cast<char>(bits)};
    out.append(bytes, sizeof bytes);
  }
  if (digits % 4 >= 2) out += static_cast<char>(bits >> (digits % 4 == 2 ? 4U : 10U));
  if (digits % 4 == 3) out += static_cast<char>(bits >> 2U);
  return (seen & kNoDigit) == 0;
}

namespace {

constexpr std::int64_t kSecond = 1000;
/// The largest first.
constexpr std::pair<std::string_view, std::int64_t> kUnits[] = {
    {"d", 24 * 3600 * kSecond}, {"h", 3600 * kSecond}, {"m", 60 * kSecond}, {"s", kSecond}, {"ms", 1}};

/// Converts the digits after a decimal point without rounding.
/// Returns: nullopt unless the result is a whole number of milliseconds.
std::optional<std::int64_t> fraction_of_unit(std::string_view digits, std::int64_t unit) {
  if (digits.empty()) return std::nullopt;
  std::int64_t carry = 0;
  for (auto digit = digits.rbegin(); digit != digits.rend(); ++digit) {
    carry += (*digit - '0') * unit;
    if (carry % 10 != 0) return std::nullopt;
    carry /= 10;
  }
  return carry;
}

}  // namespace

std::optional<milliseconds> parse_duration(std::string_view text) {
  // Nothing overflows when it is turned into nanoseconds.
  constexpr std::int64_t kMost = std::numeric_limits<std::int64_t>::max() / 1'000'000;
  std::int64_t sum = 0;
  for (const auto& [name, factor] : kUnits) {
    std::int64_t count = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
    if (error != std::errc() || count < 0) break;
    std::string_view rest = text.substr(static_cast<std::size_t>(end - text.data()));
    std::optional<std::int64_t> fraction = 0;
    if (rest.starts_with('.') && !text.starts_with('-')) {
      const std::string_view digits = rest.substr(1, rest.find_first_not_of("0123456789", 1) - 1);
      fraction = fraction_of_unit(digits, factor);
      rest.remove_prefix(1 + digits.size());
    }
    if (rest.substr(0, rest.find_first_of("0123456789")) != name) continue;
    if (!fraction || *fraction > kMost - sum || count > (kMost - sum - *fraction) / factor) break;
    sum += count * factor + *fraction;
    text = rest.substr(name.size());
    if (text.empty()) return milliseconds(sum);
  }
  return std::nullopt;
}

std::optional<milliseconds> parse_duration_or_seconds(std::string_view text) {
  const bool is_number = text.find_first_not_of("0123456789.") == std::string_view::npos;
  return parse_duration(std::string(text) + (is_number ? "s" : ""));
}

std::string size_text(std::uint64_t bytes) {
  if (bytes < 1024) return std::to_string(bytes) + " B";
  const bool is_small = bytes < std::uint64_t{1} << 20;
  const std::uint64_t unit = is_small ? 1024 : std::uint64_t{1} << 20;
  const std::uint64_t tenth = bytes % unit * 10 / unit;
  const bool is_whole = bytes / unit >= 10 || tenth == 0;
  return std::to_string(bytes / unit) + (is_whole ? "" : "." + std::to_string(tenth)) +
         (is_small ? " KiB" : " MiB");
}

std::string duration_text(milliseconds duration) {
  for (const auto& [name, factor] : kUnits) {
    const bool is_exact = duration.count() != 0 && duration.count() % factor == 0;
    if (is_exact) return std::to_string(duration.count() / factor) + std::string(name);
  }
  return "0ms";
}

}  // namespace holdfast
