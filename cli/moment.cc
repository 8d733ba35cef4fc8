#include "cli/moment.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <optional>
#include <ranges>
#include <sstream>
#include <utility>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/input_file.h"

namespace holdfast::cli {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::sys_seconds;

/// Clocks of two machines differ; a time further ahead is a slip.
constexpr std::chrono::minutes kClocksDiffer{5};
constexpr milliseconds kRestOfSecond{999};

struct Unit {
  std::string_view names;  ///< with a blank around each
  milliseconds length;
};
constexpr Unit kUnits[] = {{" ms millisecond milliseconds ", milliseconds(1)},
                           {" s sec secs second seconds ", seconds(1)},
                           {" m min mins minute minutes ", std::chrono::minutes(1)},
                           {" h hr hrs hour hours ", std::chrono::hours(1)},
                           {" d day days ", std::chrono::hours(24)},
                           {" w week weeks ", std::chrono::hours(7 * 24)}};

constexpr std::string_view kDigits = "0123456789";
constexpr std::string_view kUnitLetters = "abcdefghijklmnopqrstuvwxyz";

/// The text from the left to the right.
class TimeReader {
 public:
  explicit TimeReader(std::string_view text) : rest_(text) {}

  bool is_at_end() const { return rest_.empty(); }
  bool take(char expected) {
    if (rest_.empty() || rest_.front() != expected) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void take_blanks() {
    while (take(' ')) {
    }
  }
  std::string_view take_all_of(std::string_view characters) {
    const std::string_view found = rest_.substr(0, rest_.find_first_not_of(characters));
    rest_.remove_prefix(found.size());
    return found;
  }

 private:
  std::string_view rest_;
};

/// "2 hours ago", "1h 30m", "1.5h".
std::optional<milliseconds> read_age(std::string_view text) {
  TimeReader reader(text);
  milliseconds sum{0};
  bool has_any = false;
  while (true) {
    reader.take_blanks();
    const std::string_view digits = reader.take_all_of(kDigits);
    const bool has_fraction = !digits.empty() && reader.take('.');
    std::string fraction(has_fraction ? reader.take_all_of(kDigits) : "0");
    if (fraction.empty()) return std::nullopt;
    reader.take_blanks();
    const std::string_view word = reader.take_all_of(kUnitLetters);
    if (digits.empty() && (word == "ago" || word.empty()))
      return has_any && reader.is_at_end() ? std::optional(sum) : std::nullopt;
    const auto* const unit = std::find_if(std::begin(kUnits), std::end(kUnits), [&](const Unit& one) {
      return !word.empty() && one.names.find(" " + std::string(word) + " ") != std::string_view::npos;
    });
    constexpr std::size_t kMostDigits = 9;
    if (digits.empty() || digits.size() > kMostDigits || unit == std::end(kUnits)) return std::nullopt;
    std::int64_t count = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), count);
    fraction.resize(6, '0');
    sum += count * unit->length + std::stoi(fraction) * unit->length / 1'000'000;
    has_any = true;
  }
}

/// "@1767225600.412": as JSON output has times.
std::optional<Moment> read_unix_time(std::string_view text) {
  TimeReader reader(text);
  if (!reader.take('@')) return std::nullopt;
  const std::string_view digits = reader.take_all_of(kDigits);
  std::string fraction = reader.take('.') ? std::string(reader.take_all_of(kDigits)) : "999";
  fraction.resize(3, '0');
  constexpr std::size_t kMostDigits = 11;
  if (digits.empty() || digits.size() > kMostDigits || !reader.is_at_end()) return std::nullopt;
  std::int64_t count = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), count);
  return Moment(seconds(count) + milliseconds(std::stoi(fraction)));
}

/// Returns: nullopt unless the complete text has the format. A zone in the format is stored in `ahead`.
template <typename T>
std::optional<T> parse_exactly(const std::string& text, const std::string& format,
                               std::chrono::minutes* ahead = nullptr) {
  std::istringstream input(text);
  T value{};
  std::chrono::from_stream(input, format.c_str(), value, static_cast<std::string*>(nullptr), ahead);
  return input && input.peek() == EOF ? std::optional(value) : std::nullopt;
}

struct TimeOfDay {
  milliseconds since_midnight{0};
  std::optional<seconds> ahead = {};  ///< the zone's offset from UTC, if the text has a zone
};

/// The standard library also accepts "12:5", which could mean 12:50, and reads "12:60" as 13:00.
bool is_minute_or_second(std::string_view field) { return field.size() == 2 && field[0] <= '5'; }

/// Returns: std::chrono's format for "+02:00", "+0200", "+02" or no zone, and nullopt for other text.
std::optional<std::string> zone_format(std::string_view zone) {
  if (zone.empty()) return "";
  if (zone.size() < 3 || zone.find_first_of("+-") != 0) return std::nullopt;
  const bool has_colon = zone.substr(3).starts_with(':');
  if (zone.size() > 3 && !is_minute_or_second(zone.substr(has_colon ? 4 : 3))) return std::nullopt;
  return has_colon ? "%Ez" : "%z";
}

/// Reads "3:00", "12:00:03" or "12:00:03.5". A zone can follow, as an offset or as "z", "utc" or "gmt".
std::optional<TimeOfDay> read_time_of_day(std::string_view text) {
  TimeReader reader(text);
  const std::string clock(reader.take_all_of("0123456789:"));
  const std::string fraction = reader.take('.') ? "." + std::string(reader.take_all_of(kDigits)) : "";
  std::string zone(trimmed(text.substr(clock.size() + fraction.size())));
  if (zone == "z" || zone == "utc" || zone == "gmt") zone = "+00";
  const std::optional<std::string> zone_part = zone_format(zone);
  if (!zone_part || fraction == ".") return std::nullopt;
  for (const auto field : std::views::split(clock, ':') | std::views::drop(1)) {
    if (!is_minute_or_second(std::string_view(field))) return std::nullopt;
  }

  const bool has_seconds = std::ranges::count(clock, ':') == 2;
  std::chrono::minutes ahead{0};
  const auto time = parse_exactly<milliseconds>(clock + fraction.substr(0, 4) + zone,
                                                (has_seconds ? "%T" : "%R") + *zone_part, &ahead);
  if (!time || *time >= std::chrono::days(1) || abs(ahead) >= std::chrono::hours(15)) return std::nullopt;
  const milliseconds rest = has_seconds && fraction.empty() ? kRestOfSecond : milliseconds(0);
  return TimeOfDay{*time + rest, zone.empty() ? std::nullopt : std::optional(ahead)};
}

bool is_time_of_day(std::string_view text) { return text.find(':') <= 2; }

/// Reads a date, a time, or both. The date can be "today" or "yesterday". A time without a date is
/// `days_ahead` days from today.
std::optional<Moment> read_calendar(std::string_view text, Moment now, const LocalOffset& offset,
                                    int days_ahead) {
  auto day = std::chrono::floor<std::chrono::days>(now + offset(std::chrono::floor<seconds>(now)));
  if (is_time_of_day(text)) {
    day += std::chrono::days(days_ahead);
  } else if (const auto word = text.substr(0, text.find_first_not_of(kUnitLetters)); !word.empty()) {
    if (word != "today" && word != "yesterday") return std::nullopt;
    if (word == "yesterday") day -= std::chrono::days(1);
    text = trimmed(text.substr(word.size()));
  } else {
    // The standard library would also accept 01-05-26, as a date in the year 1.
    constexpr std::size_t kDateLength = std::string_view("2026-05-01").size();
    const std::string written(text.substr(0, text.find_first_of("t ")));
    const auto date = parse_exactly<std::chrono::sys_days>(written, "%F");
    if (!date || written.size() != kDateLength) return std::nullopt;
    day = *date;
    text.remove_prefix(std::min(kDateLength + 1, text.size()));
  }
  const auto time = text.empty() ? TimeOfDay() : read_time_of_day(text);
  if (!time) return std::nullopt;
  const Moment shown = day + time->since_midnight;
  return shown - (time->ahead ? *time->ahead : offset(std::chrono::floor<seconds>(shown)));
}

/// Without blanks at its ends, in lower case; only "M" stays, which elsewhere means months.
std::string normalized(std::string_view text) {
  const std::size_t begin = std::min(text.find_first_not_of(" \t\r\n"), text.size());
  std::string result(text.substr(begin, text.find_last_not_of(" \t\r\n") + 1 - begin));
  const bool ends_in_months = result.ends_with('M');
  std::transform(result.begin(), result.end(), result.begin(), [](char letter) {
    return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
  });
  if (ends_in_months) result.back() = 'M';
  return result;
}

/// Requires: `read` is normalized.
client::Result<Moment> read_moment(const std::string& read, Moment now, const LocalOffset& offset,
                                   int days_ahead) {
  if (read == "now") return now;
  const std::optional<milliseconds> age = read_age(read);
  std::optional<Moment> moment = age ? now - *age : read_unix_time(read);
  if (!moment) moment = read_calendar(read, now, offset, days_ahead);
  if (!moment) {
    return invalid(
        "is not a valid time; use a form such as '2 hours ago', 10m, 12:00, yesterday, '2026-05-01 12:00' or "
        "2026-05-01T12:00:00Z");
  }
  // The library's times are in nanoseconds, which overflow 292 years from 1970.
  constexpr std::chrono::years kRange{290};
  return std::clamp(*moment, Moment(-kRange), Moment(kRange));
}

}  // namespace

seconds local_offset(sys_seconds shown) {
  const std::time_t count = shown.time_since_epoch().count();
  std::tm fields{};
  gmtime_r(&count, &fields);
  fields.tm_isdst = -1;
  return seconds(count - std::mktime(&fields));
}

client::Result<Moment> parse_moment(std::string_view text, Moment now, const LocalOffset& offset) {
  auto moment = read_moment(normalized(text), now, offset, 0);
  if (moment && *moment > now + kClocksDiffer) return invalid("is in the future");
  return moment;
}

client::Result<Moment> parse_start(std::string_view text, Moment now, const LocalOffset& offset) {
  const std::string read = normalized(text);
  auto moment = is_time_of_day(read) ? read_moment(read, now, offset, 0) : parse_moment(text, now, offset);
  if (moment && std::chrono::floor<seconds>(*moment) > now) moment = read_moment(read, now, offset, -1);
  const bool is_exact = read == "now" || read_age(read) || read.find('.') != std::string::npos;
  if (!moment || is_exact) return moment;
  return Moment(std::chrono::floor<seconds>(*moment));
}

client::Result<Moment> parse_end(std::string_view text, Moment now, const LocalOffset& offset,
                                 std::optional<Moment> start) {
  const std::string read = normalized(text);
  if (!start) return read_moment(read, now, offset, 0);
  for (const int days_ahead : {-1, 0}) {
    auto moment = read_moment(read, now, offset, days_ahead);
    if (!moment || *moment >= *start) return moment;
  }
  return read_moment(read, now, offset, 1);
}

std::string moment_text(Moment moment) {
  const std::time_t count = std::chrono::floor<seconds>(moment).time_since_epoch().count();
  std::tm fields{};
  localtime_r(&count, &fields);
  std::array<char, 40> text{};
  const char* const format = fields.tm_gmtoff == 0 ? "%Y-%m-%d %H:%M:%S UTC" : "%Y-%m-%d %H:%M:%S %z";
  return std::string(text.data(), std::strftime(text.data(), text.size(), format, &fields));
}

namespace {

Moment read_time(const std::string& name, const std::string& text, const auto& parse) {
  const auto now = std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
  const auto moment = parse(text, now, local_offset);
  if (!moment) throw CLI::ValidationError(name, "'" + abbreviated(text) + "' " + moment.error().message);
  return *moment;
}

PointInTime read_point(const std::string& name, const std::string& text) {
  const bool is_number = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
  if (!is_number) return {0, read_time(name, text, parse_moment)};
  const std::uint64_t revision = parse_number(name, text);
  if (revision == 0) throw CLI::ValidationError(name, "the first revision is 1");
  return {revision};
}

}  // namespace

CLI::Option* add_time(CLI::App& app, const std::string& name, std::optional<Moment>& target,
                      const std::string& description) {
  return app
      .add_option_function<std::string>(
          name, [&target, name](const std::string& text) { target = read_time(name, text, parse_moment); },
          description)
      ->type_name("TIME");
}

CLI::Option* add_start_time(CLI::App& app, const std::string& name, std::optional<Moment>& target,
                            const std::string& description) {
  return app
      .add_option_function<std::string>(
          name, [&target, name](const std::string& text) { target = read_time(name, text, parse_start); },
          description)
      ->type_name("TIME");
}

CLI::Option* add_end_time(CLI::App& app, const std::string& name, std::optional<Moment>& target,
                          const std::string& description, const CLI::Option& start_option,
                          const std::optional<Moment>& start) {
  const auto parse = [&start_option, &start](std::string_view text, Moment now, const LocalOffset& offset) {
    const bool follows_start = start && is_time_of_day(normalized(start_option.results().back()));
    return parse_end(text, now, offset, follows_start ? start : std::nullopt);
  };
  const auto read = [&target, name, parse](const std::string& text) {
    target = read_time(name, text, parse);
  };
  return app.add_option_function<std::string>(name, read, description)->type_name("TIME");
}

CLI::Option* add_point_in_time(CLI::App& app, const std::string& name, PointInTime& target,
                               const std::string& description) {
  return app
      .add_option_function<std::string>(
          name, [&target, name](const std::string& text) { target = read_point(name, text); }, description)
      ->type_name("REVISION|TIME");
}

client::Result<std::uint64_t> revision_of(client::Client& client, const PointInTime& point) {
  if (!point.time) return point.revision;
  return client.revision_at(*point.time);
}

}  // namespace holdfast::cli
